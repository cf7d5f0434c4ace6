// Tests the website in a real browser. They run only if CHROMIUM names a Chromium program, and SITE the site's folder.
import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { resolve } from "node:path";
import { after, afterEach, before, describe, test } from "node:test";
import { type Browser, type Frame, type Page, chromium } from "playwright-core";
import { hiddenParts } from "./legibility.ts";

const program = process.env["CHROMIUM"], site = process.env["SITE"];
const skip = program && site ? false : "`make check ONLY=site` runs these tests";

const LAPTOP = { width: 1366, height: 768 }, PHONE = { width: 390, height: 844 };

describe("the book", { skip }, () => {
  let browser: Browser, page: Page;
  const complaints: string[] = [];
  before(async () => {
    browser = await chromium.launch({ executablePath: program! });
    // An emulated colour scheme would also hold in the frame, whatever the book's theme is.
    page = await browser.newPage({ colorScheme: null, reducedMotion: "reduce" });
    page.on("pageerror", error => complaints.push(error.message));
  });
  afterEach(async () => {
    await page.evaluate(() => localStorage.clear());
    assert.deepEqual(complaints.splice(0), []);
  });
  after(() => browser.close());

  async function open(address: string, viewport = LAPTOP): Promise<void> {
    await page.setViewportSize(viewport);
    await page.goto(`file://${resolve(site!)}/${address}`);
  }

  async function player(): Promise<Frame> {
    const frame = (await (await page.waitForSelector(".first-screen iframe")).contentFrame())!;
    await frame.waitForSelector(".scene");
    return frame;
  }

  const showsWholeFrame = () => page.locator(".first-screen iframe").evaluate(frame => {
    const { left, right, top, bottom } = frame.getBoundingClientRect();
    return document.elementFromPoint(left + 5, top + 5) === frame && document.elementFromPoint(right - 5, bottom - 5) === frame;
  });

  const toEnd = (frame: Frame) => frame.locator(".footer .primary:visible").press("End");

  async function answer(frame: Frame): Promise<void> {
    await frame.locator(".question .choice").first().click();
    await frame.waitForSelector("#tab-corrected");
  }

  /** Returns the sentence above the results, and their excerpts. */
  async function search(edition: string, query: string): Promise<[string, string[]]> {
    await open(`${edition}index.html?search=${query}`);
    const header = await page.locator("#mdbook-searchresults-header", { hasText: query }).innerText();
    return [header, await page.locator("#mdbook-searchresults li").allInnerTexts()];
  }

  test("the search finds Chinese words, and answers in Chinese", async () => {
    for (const word of ["选举", "快照", "日志", "分片", "RequestVote"]) {
      const [header, results] = await search("zh/", word);
      assert.equal(header, `“${word}”的 ${results.length} 条结果：`);
      assert.ok(results.length >= 10 && results[0]!.includes(word), `${word}: ${results[0]}`);
    }
    assert.notDeepEqual((await search("zh/", "快照日志索引"))[1], []);
    assert.match((await search("zh/", "怎么安装"))[1][0]!, /安装/);
    assert.match((await search("zh/", "快照熊猫"))[1][0]!, /快照/);
    assert.deepEqual(await search("zh/", "熊猫"), ["没有找到“熊猫”。", []]);
    assert.match((await search("", "elections"))[0], /^\d+ search results/);
  });

  test("the page follows its player to the next lesson, and keeps its position in both editions", async () => {
    await open("lessons/one-vote.html");
    await toEnd(await player());
    await answer(await player());
    await (await player()).click("#tab-corrected");
    await page.waitForURL(/#corrected=\d+$/);
    await page.reload();
    assert.ok(await (await player()).isVisible(".box.outcome"));
    await page.getByRole("link", { name: "中文" }).click();
    await page.waitForURL(/zh\/lessons\/one-vote\.html#corrected/);
    await (await player()).getByRole("button", { name: "下一课" }).click();
    await page.waitForURL(/zh\/lessons\/majority\.html$/);
    assert.equal(await (await player()).title(), await page.locator("main h1").innerText());
  });

  test("the player follows the book's theme", async () => {
    await open("lessons/one-vote.html");
    await page.click("#mdbook-theme-toggle");
    for (const [theme, paper] of [["navy", "rgb(21, 23, 27)"], ["light", "rgb(255, 255, 255)"]]) {
      await page.click(`#mdbook-theme-${theme}`);
      await (await player()).waitForFunction(colour => getComputedStyle(document.body).backgroundColor === colour, paper);
    }
  });

  for (const [name, viewport, edition] of [["a laptop in English", LAPTOP, ""], ["a phone in Chinese", PHONE, "zh/"]] as const) {
    test(`the first screen of each lesson has its whole cluster at the question, the answer and the harm, on ${name}`, async () => {
      const faults: string[] = [];
      for (const lesson of readdirSync("../../docs/lessons/sources").map(file => file.replace(".toml", ""))) {
        await open(`${edition}lessons/${lesson}.html`, viewport);
        const frame = await player();
        for (const [moment, reach] of Object.entries({ question: toEnd, answer, harm: toEnd })) {
          await reach(frame);
          const found = await hiddenParts(frame);
          if (!await showsWholeFrame()) found.push("a corner of the frame is hidden");
          faults.push(...found.map(fault => `${lesson}, ${moment}: ${fault}`));
        }
      }
      assert.deepEqual(faults, []);
    });
  }

  test("a tap enlarges a wide drawing on a phone, and the next one shrinks it", async () => {
    await open("log-replication.html", PHONE);
    const drawing = page.locator(".drawing.wide").first(), sizes: number[] = [];
    for (let tap = 0; tap < 2; tap++) {
      await drawing.click();
      sizes.push(await drawing.evaluate(block => parseFloat(getComputedStyle(block).fontSize)));
    }
    assert.ok(sizes[0]! >= 12 && sizes[1]! < 9, sizes.join());
  });

  test("no text block needs sideways scrolling on a phone", async () => {
    const hasBlocks = (file: string) => /(?<!print)\.html$/.test(file) && readFileSync(`${site}/${file}`, "utf8").includes("language-text");
    const pages = readdirSync(site!, { recursive: true, encoding: "utf8" }).filter(hasBlocks), wide: string[] = [];
    assert.ok(pages.includes("zh/election.html"));
    for (const file of pages) {
      await open(file, PHONE);
      const isWide = await page.locator(".language-text").evaluateAll(all => all.some(block => block.scrollWidth > block.clientWidth));
      if (isWide) wide.push(file);
    }
    assert.deepEqual(wide, []);
  });
});
