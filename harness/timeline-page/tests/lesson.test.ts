// Tests the player of the lessons in a real browser. They run only if CHROMIUM names a Chromium program.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { after, afterEach, before, describe, test } from "node:test";
import { inflateSync } from "node:zlib";
import { type Browser, type Page, chromium } from "playwright-core";
import type { Contents, Lesson } from "../src/lesson/contents.ts";
import { barriers, hiddenParts, illegible } from "./legibility.ts";

const program = process.env["CHROMIUM"];
const skip = program ? false : "CHROMIUM is not set; no page was opened";

const LAPTOP = { width: 1366, height: 768 }, PHONE = { width: 390, height: 844 };
const PLAYER = resolve("../../docs/lessons/player.html"), HTML = readFileSync(PLAYER, "utf8");

function part<T extends Contents | Lesson>(name: string): T {
  const packed = new RegExp(`data-lesson="${name}"[^>]*>([^<]*)`).exec(HTML)![1]!;
  return JSON.parse(inflateSync(Buffer.from(packed, "base64")).toString()) as T;
}

const { path, chapters, scenes } = part<Contents>(""), ALL = chapters.flatMap(({ lessons }) => lessons);
// Playing all lessons at both sizes takes minutes, so only `make check ONLY=site` does that.
const PLAYED = process.env["SITE"] ? ALL : chapters.map(({ lessons }) => lessons.at(-1)!);
const plain = (text: string): string => text.replaceAll("`", "");

describe("the player of the lessons", { skip }, () => {
  let browser: Browser, page: Page;
  const complaints: string[] = [];
  before(async () => {
    browser = await chromium.launch({ executablePath: program! });
    page = await browser.newPage();
    page.on("console", message => complaints.push(message.text())).on("pageerror", error => complaints.push(error.message));
  });
  afterEach(async () => {
    await page.evaluate(() => localStorage.clear());
    assert.deepEqual(complaints.splice(0), []);
  });
  after(() => browser.close());

  async function open(lesson: string, { viewport = LAPTOP, language = "en", hash = "", dark = false, still = true } = {}) {
    await page.setViewportSize(viewport);
    await page.emulateMedia({ colorScheme: dark ? "dark" : "light", reducedMotion: still ? "reduce" : "no-preference" });
    // An address that differs only in its hash would not load the page again.
    if (hash !== "") await page.goto("about:blank");
    await page.goto(`file://${PLAYER}?lesson=${lesson}&lang=${language}${hash}`);
    await page.waitForSelector(".scene, .door");
  }
  const text = (selector: string) => page.locator(selector).innerText();

  /** Goes to the question, and takes the choice at this position. */
  async function answer(position: number) {
    await page.keyboard.press("End");
    await page.locator(".question .choice").nth(position).press("Enter");
    await page.waitForSelector("#tab-corrected");
  }

  /** Whether the reader sees the whole element without scrolling, with nothing on top of it. */
  const isOnScreen = (selector: string) => page.locator(selector).evaluate(element => {
    const { left, right, top, bottom } = element.getBoundingClientRect();
    return [top + 2, bottom - 2].every(y => element.contains(document.elementFromPoint((left + right) / 2, y)));
  });

  test("no key, button or address passes an open question, and the rule appears with the answer", async () => {
    const { rule, explanation, harm, decisive } = part<Lesson>("late-append");
    const secrets = async () => {
      const all = await page.locator("#head, main").allTextContents();
      return [rule, explanation, harm].filter(secret => all.join().includes(plain(secret.text)));
    };
    for (const hash of ["", "#flawed=9", "#corrected=9"]) {
      await open("late-append", { hash });
      for (const key of ["End", "ArrowRight"]) await page.keyboard.press(key);
      await page.getByRole("button", { name: "Predict first" }).click();
      assert.match(await text(".count"), new RegExp(`^move ${decisive - 1} of`), hash);
      assert.ok(await page.locator(".question").evaluate(question => question === document.activeElement));
      assert.deepEqual([await secrets(), await page.locator("[role=option].wrong, #tab-corrected").count()], [[], 0]);
    }
    await answer(0);
    assert.deepEqual(await secrets(), [rule, explanation]);
    assert.equal(await page.locator(".cell.removed").count(), 1);
    await page.keyboard.press("End");
    await page.getByRole("button", { name: "with the rule" }).click();
    await page.waitForSelector("#corrected");
    assert.equal(await page.locator(".cell.removed").count(), 0);
  });

  test("the question, the reader's choice and the right answer stay to the end, also in the other language", async () => {
    const { question, choices, right } = part<Lesson>("figure-8"), mistaken = (right + 1) % choices.length;
    const rows = () => page.locator(".answer :is(.asked, .choice > span)").allTextContents();
    const expected = [question.text, `✗ Your choice${choices[mistaken]!.text}`, `✓ The right answer${choices[right]!.text}`].map(plain);
    await open("figure-8");
    await answer(mistaken);
    assert.deepEqual(await rows(), expected);
    await page.keyboard.press("End");
    assert.deepEqual(await rows(), expected);
    await page.click("#language");
    await page.getByText("你的选择").waitFor();
    assert.equal((await rows())[1], plain(`✗ 你的选择${choices[mistaken]!.zh}`));

    await open("figure-8");
    await answer(right);
    assert.deepEqual((await rows()).slice(1), [plain(`✓ Your choice, and the right answer${choices[right]!.text}`)]);
    await open("figure-8");
    await page.keyboard.press("End");
    await page.getByRole("button", { name: "without a guess" }).click();
    assert.deepEqual(await rows(), [expected[0], expected[2]]);
  });

  test("a phone keeps the picture in view while the explanation scrolls", async () => {
    await open("figure-8", { viewport: PHONE });
    await answer(0);
    assert.ok(!await isOnScreen(".box.rule"));
    await page.locator(".box.rule").scrollIntoViewIfNeeded();
    assert.deepEqual([await isOnScreen(".box.rule"), await isOnScreen("#flawed-next"), await hiddenParts(page)], [true, true, []]);
    await page.locator(".board").evaluate(board => { board.style.height = "100px"; });
    assert.notDeepEqual(await hiddenParts(page), []);
  });

  test("a phone shows the logs of the group that goes wrong", async () => {
    for (const lesson of ["late-shard", "delete-after-commit", "silent-group"]) {
      await open(lesson, { viewport: PHONE });
      await answer(0);
      const group = await page.locator(".team.faulty").getAttribute("aria-label"), rows = `.log:has(b:text-is("${group}"))`;
      assert.ok(await isOnScreen(`${rows} >> nth=0`) && await isOnScreen(`${rows} >> nth=-1`), lesson);
    }
  });

  test("a reload and the other language keep the tab and the move", async () => {
    await open("figure-8");
    await answer(0);
    for (const tab of ["corrected", "flawed"]) {
      await page.click(`#tab-${tab}`);
      const position = () => page.locator(`#${tab} [aria-selected=true]`).getAttribute("id"), expected = await position();
      await page.reload();
      assert.equal(await position(), expected);
      await Promise.all([page.waitForEvent("load"), page.click("#language")]);
      assert.equal(await position(), expected);
    }
  });

  test("a double click skips neither the harm nor the run with the rule", async () => {
    await open("one-vote");
    await answer(0);
    await page.dblclick("#flawed-next");
    assert.ok(await page.isVisible(".box.harm"));
    await page.dblclick("#flawed-next", { delay: 100, position: { x: 10, y: 10 } });
    assert.ok(await page.isVisible(".box.outcome"));
    assert.match(page.url(), /lesson=one-vote/);
  });

  test("a look at the answer is no answer, and does not erase one", async () => {
    const tallyAfterLook = async () => {
      await open("one-vote");
      await page.keyboard.press("End");
      await page.getByRole("button", { name: "without a guess" }).click();
      await open("");
      return page.locator("h2 .tally").first().innerText();
    };
    assert.match(await tallyAfterLook(), /^0 of/);
    await open("one-vote");
    await answer(0);
    assert.match(await tallyAfterLook(), /^1 of/);
  });

  test("the lessons of the path begin with the words that they need", async () => {
    const needed = {
      "one-vote": ["RequestVote", "votedFor", "index", "nextIndex", "matchIndex", "figures and sections"],
      "commit-index": ["commitIndex", "apply", "state machine"],
      "repeated-requests": ["clerk", "state machine", "put, append, get"],
    };
    for (const [lesson, words] of Object.entries(needed)) {
      await open(lesson);
      const explained = await page.locator(".glossary dt:visible").allTextContents();
      assert.deepEqual([...words, "shard"].filter(word => !explained.includes(word)), ["shard"], lesson);
    }
  });

  for (const [name, viewport, language] of [["a phone in English", PHONE, "en"], ["a laptop in Chinese", LAPTOP, "zh"]] as const) {
    test(`each lesson shows its whole cluster with the question, the answer, the harm and the outcome, on ${name}`, async () => {
      const faults: string[] = [];
      for (const lesson of PLAYED) {
        const check = async (box: string) => {
          const found = [...await illegible(page), ...await hiddenParts(page)];
          if (!await isOnScreen(box)) found.push("it is not on the screen");
          if ((await text("body")).includes("`")) found.push("there is a backtick");
          faults.push(...found.map(fault => `${lesson}, ${box}: ${fault}`));
        };
        await open(lesson, { viewport, language });
        await page.keyboard.press("End");
        await check(".question .asked");
        if (!await isOnScreen(".question .choice:last-child")) faults.push(`${lesson}: its last choice is not on the screen`);
        await answer(part<Lesson>(lesson).right === 0 ? 1 : 0);
        await check(".answer .right");
        await page.keyboard.press("End");
        await check(".box.harm");
        await page.locator("#flawed-next").press("Enter");
        await page.waitForSelector("#corrected-next");
        await page.keyboard.press("End");
        await check(".box.outcome");
      }
      assert.deepEqual(faults, []);
    });
  }

  test("the lesson of a service shows no result before its move", async () => {
    await open("stale-reads");
    await page.keyboard.press("End");
    assert.doesNotMatch(await text(".history"), /put\(k, new\).*"old"/s);
    await answer(0);
    await page.keyboard.press("End");
    assert.match(await text(".history"), /put\(k, new\).*get\(k\).*"old"/s);
  });

  test("the door and a lesson have no barriers", async () => {
    for (const [lesson, options] of [["late-append", {}], ["stale-reads", { viewport: PHONE, language: "zh", dark: true }]] as const) {
      await open(lesson, options);
      await page.keyboard.press("End");
      assert.deepEqual(await barriers(page), [], `the question of ${lesson}`);
      await answer(part<Lesson>(lesson).right === 0 ? 1 : 0);
      assert.deepEqual(await barriers(page), [], `the answer of ${lesson}`);
      await open("", options);
      for (const summary of await page.locator("summary").all()) await summary.click();
      assert.deepEqual([await barriers(page), await illegible(page)], [[], []], "the door");
    }
  });

  test("the door leads along its path, and counts the answers", async () => {
    await open("");
    assert.equal(await page.locator(".door a:visible").count(), path.length);
    assert.equal(await page.locator(".path a > .sketch").count(), path.length);
    assert.equal(await page.locator(".chapters a").count(), HTML.match(/ data-lesson="[^"]/g)!.length);
    await page.getByRole("link", { name: "Start here" }).click();
    await page.waitForSelector(".scene");
    await answer(0);
    await page.click("#tab-corrected");
    await page.keyboard.press("End");
    await page.getByRole("button", { name: "Next lesson" }).click();
    await page.getByText(`Lesson 2 of ${path.length}`).waitFor();
    assert.match(page.url(), new RegExp(`lesson=${path[1]}&`));
    await page.getByRole("link", { name: "All lessons" }).click();
    await page.waitForSelector(".door");
    assert.deepEqual((await page.locator(".path .state").allTextContents()).slice(0, 3), ["✓ Answered", "Go on here →", ""]);
    assert.deepEqual(await page.locator("h2 .tally").allTextContents(), [`1 of ${path.length} answered`, `1 of ${ALL.length} answered`]);
  });

  test("the introduction elects a leader and commits a command, in legible pictures", async () => {
    for (const options of [{}, { viewport: PHONE, language: "zh" }]) {
      await open("", options);
      const counts: string[] = [];
      for (const { title } of scenes) {
        assert.deepEqual(await illegible(page), [], title.text);
        const marks = [".is-candidate", ".is-leader", ".stored", ".final"].map(mark => page.locator(`.film ${mark}`).count());
        counts.push((await Promise.all(marks)).join(""));
        await page.keyboard.press("ArrowRight");
      }
      assert.deepEqual(counts, ["0000", "1000", "1000", "0100", "0100", "0110", "0120", "0121", "0133"]);
    }
  });

  test("the introduction plays by itself, unless the reader pauses it or wants less motion", async () => {
    const animations = () => page.evaluate(() => document.getAnimations().length);
    await open("");
    assert.equal(await animations(), 0);
    await open("", { still: false });
    await page.evaluate(() => document.getAnimations().forEach(animation => animation.finish()));
    await page.getByRole("heading", { name: scenes[1]!.title.text }).waitFor();
    await page.getByRole("button", { name: "Pause" }).click();
    await page.waitForSelector(".flying", { state: "detached" });
    assert.equal(await animations(), 0);
    const flying = await page.evaluate(() => {
      document.getElementById("introduction-next")!.click();
      return document.querySelectorAll(".flying").length;
    });
    assert.equal(flying, 1);
  });
});
