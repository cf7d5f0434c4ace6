// Tests the view of a failure in a real browser. They run only if CHROMIUM names a Chromium program.
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { gunzipSync } from "node:zlib";
import { type Browser, type Page, chromium } from "playwright-core";
import { crowded } from "./counterexamples.ts";
import { barriers, controls, hiddenLogs, illegible } from "./legibility.ts";
import { HOSTILE, Script, lostShard, pageOf, replication, votedTwice } from "./script.ts";

const program = process.env["CHROMIUM"];
const skip = program ? false : "CHROMIUM is not set; no page was opened";

const LAPTOP = { width: 1366, height: 768 }, PHONE = { width: 360, height: 740 };
const stored = (path: string) => gunzipSync(readFileSync(path)).toString();
/** `staff/mutants/picture_logs record` records these logs again. */
const SERVICES = readdirSync("tests/logs/services").map(name => name.split(".")[0]!);
const service = (name: string) => stored(`tests/logs/services/${name}.ndjson.gz`);
const mistake = (name: string) => stored(`tests/logs/cases/${name}.ndjson.gz`);
const recorded = () => stored("../../docs/runs/counterexample.ndjson.gz");

describe("the view of a failure", { skip }, () => {
  let browser: Browser, folder: string, page: Page, complaints: string[] = [], opened = 0;
  before(async () => {
    folder = mkdtempSync(join(tmpdir(), "scene-"));
    browser = await chromium.launch({ executablePath: program! });
    page = await browser.newPage();
    page.on("console", message => complaints.push(message.text())).on("pageerror", error => complaints.push(error.message));
  });
  after(async () => {
    await browser.close();
    rmSync(folder, { recursive: true });
  });

  async function open(html: string, { viewport = LAPTOP, query = "", dark = false, still = true } = {}) {
    const file = join(folder, `${opened++}.html`);
    writeFileSync(file, html);
    complaints = [];
    await page.setViewportSize(viewport);
    await page.emulateMedia({ colorScheme: dark ? "dark" : "light", reducedMotion: still ? "reduce" : "no-preference" });
    await page.goto(`file://${file}${query}`);
    await page.waitForSelector(".stage :is(.node, .disc)");
  }
  const ofCounterexample = (log: string) => pageOf(votedTwice().text, log);
  const text = (selector: string) => page.locator(selector).innerText();

  /** Checks the frame at which the page opens, and then the first ones. */
  async function checkFrames(name: string, count: number) {
    for (const key of ["Home", ...Array<string>(count - 1).fill("ArrowRight"), "End"]) {
      assert.deepEqual(await illegible(page), [], `${name}, ${await text(".count")}`);
      await page.keyboard.press(key);
    }
    assert.deepEqual(complaints, [], name);
  }

  test("a counterexample opens on its wrong move, with the sentences of its log and few controls", async () => {
    const log = recorded(), lines = log.trim().split("\n").map(line => JSON.parse(line));
    await open(ofCounterexample(log));
    const { sentence, server } = lines.find(line => line.kind === "diagnosis"), moves = lines.filter(line => line.kind === "move");
    assert.equal((await text("h1")).toLowerCase(), sentence.toLowerCase());
    const shown = (await page.locator("[role=option]").allTextContents()).map(row => row.toLowerCase());
    assert.equal(shown[0], `1–3${moves[0].group.text}`.toLowerCase());
    assert.equal(await text("[role=option][aria-selected=true] .label"), `${moves.length}`);
    assert.match(await text(".node.faulty"), new RegExp(`server ${server}`));
    assert.equal(await page.locator(".listing .marked").count(), 1);
    assert.ok(await controls(page) <= 8);
  });

  test("the explanation stays while one steps, and code and changes follow the move", async () => {
    await open(ofCounterexample(crowded(3).text));
    assert.equal(await controls(page), 8);
    const headline = await text("#head");
    assert.match(await text(".aside"), /next_index\[1\]\s+901 → 1000.*on_reply/s);
    await page.getByRole("button", { name: "from the start" }).click();
    assert.equal(await page.locator(".token").count(), 2, "both requests wait");
    await page.keyboard.press("Enter");
    assert.equal(await text(".count"), "move 2 of 4");
    assert.equal(await text("#head"), headline);
    assert.match(await text(".aside"), /update nextIndex and matchIndex.*handle_append.*let ran = 1;.*printed\s+0\.\d+.* S1 </s);
    assert.match(await text(".message"), /AppendEntries.*after index 900 \(term 40\): 100 entries.*accepted.*conflict_index: 1000/s);
    assert.equal(await page.locator(".faulty, .note.wrong").count(), 0);
    await page.reload();
    assert.equal(await text(".count"), "move 2 of 4");
  });

  test("the button gives the command for the moves so far, unless a shell would interpret it", async () => {
    await open(ofCounterexample(crowded(3).text), { query: "#frame=2" });
    await page.getByRole("button", { name: "Make your own moves" }).click();
    assert.equal(await text(".command code"), 'cargo lab play --moves "servers 3; pause; timeout 1; timeout 2"');
    await open(ofCounterexample(crowded(3, 'servers 3"; $(reboot)').text));
    assert.equal(await page.locator(".offer").count(), 0);
  });

  test("the student's text stays text, and the log can link only to a page beside this one", async () => {
    await open(ofCounterexample(crowded(3).text));
    assert.ok((await text(".marked")).includes(HOSTILE.slice(0, 30)));
    assert.deepEqual(await page.evaluate(() => [document.scripts.length, document.images.length]), [3, 0]);
    assert.equal(await page.getAttribute("#subline a", "href"), "../a.html?lang=en");
    for (const address of ["javascript:alert(1)//a.html", "//example.test/a.html", "/a.html"]) {
      await open(ofCounterexample(crowded(3).text.replace("../a.html", address)));
      assert.equal(await page.locator("#subline a").count(), 0, address);
    }
  });

  test("the wrong move has its lines if the report names only a function", async () => {
    const lines = crowded(3).text.trim().split("\n").map(line => JSON.parse(line));
    Object.assign(lines.find(line => line.kind === "code"), { move: 4, server: 0 });
    for (const [named, hasLines] of [[121, false], [120, true]] as const) {
      lines.find(line => line.kind === "failure").places[0].line = named;
      await open(ofCounterexample(lines.map(line => JSON.stringify(line)).join("\n")));
      assert.equal(/on_reply.*let ran = 1/s.test(await text(".aside")), hasLines);
    }
  });

  test("the second tab has the failed test, or the name of its own file", async () => {
    await open(ofCounterexample(recorded()));
    await page.getByRole("tab", { name: "Timeline" }).click();
    assert.match(await text("#tools .run"), /^lab_2c::/);
    assert.equal(await page.isVisible("#filters"), false);
    await open(ofCounterexample(recorded()).replace(/id="data">[^<]*/, 'id="data" data-file="a-seed-1.test.html">'));
    await page.getByRole("tab", { name: "Timeline" }).click();
    assert.equal(await text(".elsewhere a"), "a-seed-1.test.html");
  });

  test("each tab has the headline of its own run", async () => {
    await open(ofCounterexample(crowded(3).text));
    await page.getByRole("tab", { name: "Timeline" }).click();
    await page.waitForSelector("#tools");
    assert.match(await text("#head"), /^Server 3 voted twice in term 2.*at most one candidate/s);
    await page.getByRole("tab", { name: "Counterexample" }).click();
    assert.match(await text("h1"), /^Server 0 has next_index/);
  });

  test("a message that has not arrived has an arrow and a card", async () => {
    await open(ofCounterexample(mistake("deposed-leader")));
    assert.equal(await page.locator("[data-message]").count(), 2);
    assert.match((await page.locator(".message").allInnerTexts()).join(), /S0 → S1, not delivered yet\s+AppendEntries\s+term 2/);
  });

  test("an inferred value has a mark and a legend, and a screen reader gets a word for it", async () => {
    for (const [query, word, legend] of [["?lang=en", "(inferred)", "?: inferred from messages"], ["?lang=zh", "（推断）", "?：由消息推断"]] as const) {
      await open(ofCounterexample(mistake("deposed-leader-hidden")), { query });
      const styles = (selector: string) => page.locator(selector).evaluateAll(all => all.map(element => getComputedStyle(element, "::after").content));
      assert.deepEqual(await styles("#node-1 .inferred"), Array(4).fill(`"?" / "${query.endsWith("en") ? " " : ""}${word}"`));
      assert.ok((await page.locator("#node-1").ariaSnapshot()).includes(word));
      assert.equal(await text(".stage > .legend"), legend);
      assert.deepEqual([await page.locator(".cell.striped").count(), await page.locator(".cell:not(.striped)").count()], [1, 0]);
    }
    await open(ofCounterexample(recorded()));
    assert.equal(await page.locator(".inferred, .striped, .stage > .legend").count(), 0, "these servers show all their variables");
  });

  test("no text overlaps on the pages of students' mistakes, and axe finds no barrier", async () => {
    for (const [position, name] of readdirSync("tests/logs/cases").entries()) {
      await open(pageOf(stored(`tests/logs/cases/${name}`)), { viewport: position % 2 === 0 ? LAPTOP : PHONE, dark: position % 3 === 0 });
      assert.deepEqual([await illegible(page), await barriers(page), complaints], [[], [], []], name);
    }
  });

  test("the advice on `inspect` stands beside the failure, and leaves the headline alone", async () => {
    const advice = '{"kind":"diagnosis","t":1e6,"n":999,"advice":{"text":"add `role`"}}\n{"kind":"failure","t":1e6,"n":999,"text":"too slow"}\n';
    await open(pageOf(replication().text.replace(/.*\n$/, advice)));
    assert.equal(await text("h1"), "Too slow");
    assert.match(await text(".aside"), /^Your variables\s+Add role/);
  });

  test("in Chinese, the rule and the advice on `inspect` are Chinese", async () => {
    for (const kind of ["absent", "unreadable", "left-out", "contradiction", "placeholder"]) {
      const advice = { kind, reason: "why", lines: ["votes: 1,"], text: "in English" }, rule = { rule: "a", says: "in English", says_zh: "只投一票。" };
      const lines = [{ kind: "diagnosis", advice }, { kind: "failure", text: "slow", ...rule }].map(line => JSON.stringify({ t: 1e6, n: 999, ...line }));
      await open(pageOf(replication().text.replace(/.*\n$/, `${lines.join("\n")}\n`)), { query: "?lang=zh" });
      assert.match(await text("#subline"), /^规则：只投一票。/);
      assert.match(await text(".aside"), /你的变量\s+\p{Script=Han}/u, kind);
      assert.doesNotMatch(await text("body"), /in English/i, kind);
    }
  });

  test("a counterexample links the usual causes, if its log says where the manual is", async () => {
    const log = (manual: string) => ofCounterexample(crowded(3).text.replace('"version":1', `$&,"manual":"${manual}"`));
    for (const [language, folder] of [["en", "docs"], ["zh", "docs/zh"]]) {
      await open(log("../../docs"), { query: `?lang=${language}` });
      assert.equal(await page.getAttribute(".aside a", "href"), `../../${folder}/rules/commit-rule.md?lang=${language}`);
    }
    for (const manual of ["", "//example.test"]) {
      await open(log(manual));
      assert.equal(await page.locator(".aside a").count(), 0, manual);
    }
  });

  test("a card without room in the ring leaves the logs on the screen", async () => {
    for (let servers = 3; servers <= 7; servers++) {
      await open(ofCounterexample(crowded(servers).text), { query: "#frame=2" });
      assert.deepEqual([await hiddenLogs(page), await page.locator(".message").count()], [[], 1], `${servers} servers`);
    }
    assert.match(await text(".spare"), /server 0 → server 1\s+AppendEntries/);
  });

  test("a card has a wrong prev_log_term also at index 0", async () => {
    await open(ofCounterexample(crowded(3).text.replaceAll('"prev_log_index":900', '"prev_log_index":0')), { query: "#frame=2" });
    assert.match(await text(".message"), /after index 0 \(term 40\)/);
  });

  test("without variables, a candidate has the votes that have reached it in its term, marked as inferred", async () => {
    const script = new Script(5);
    const ask = (to: number, term: number, vote_granted: boolean) => {
      const request = script.send(0, to, "RequestVote", { term, last_log_index: 0, last_log_term: 0 });
      return script.deliver(request).reply(request, { term, vote_granted });
    };
    const replies = [ask(1, 1, true), ask(2, 2, true), ask(3, 2, false)];
    ask(4, 2, true);
    script.state(0, { role: "candidate", term: 2, voted_for: 0 });
    replies.forEach(reply => script.deliver(reply));
    await open(pageOf(script.wait(5000).line("failure", { text: "no leader" }).end(false).text));
    assert.deepEqual(await page.locator("#node-0 :is(.votes, .vote) .inferred").allTextContents(), ["2 votes", "voted for 0"]);
  });

  test("only a wrong action is called one: a failure may show on another server", async () => {
    await open(pageOf(replication().text.replace(/.*\n$/, '{"kind":"failure","t":1e6,"n":999,"text":"too slow. Skip a term","servers":[1]}\n')));
    assert.equal(await text("h1"), "Too slow");
    assert.equal(await text(".note.wrong"), "✖ the bug shows here");
  });

  test("a service opens on its clerks, its groups and the request that went wrong", async () => {
    await open(pageOf(stored("../../docs/runs/installed-twice.ndjson.gz")));
    assert.match((await page.locator(".stage b").allTextContents()).join(), /clerk A,group 2,configuration store/);
    assert.match(await text(".team.faulty"), /group 2/);
    assert.match(await text(".history"), /put\(k2, k2 v3, version 2\).*get\(k2\).*allowed: "k2 v3" with version 3/s);
    assert.ok(await controls(page) <= 8);
  });

  test("a sharded counterexample shows one append in two logs, the shard between them, and the allowed answer", async () => {
    await open(ofCounterexample(service("4b-requests-stay")));
    const logs = await page.locator(".log").allInnerTexts();
    assert.match(logs.join("|"), /^group 100.*A: append\(k, x\).*\|group 10\d.*shard 7 from group 100.*A: append\(k, x\)/s);
    assert.match(await text(".history .wrong"), /get\(k\).*"xx".*allowed: "x"/s);
    assert.match(await text(".aside"), /In between, group 101 got a shard.*Rule: The table of executed requests/s);
    await page.locator("[role=option]", { hasText: "the first sign of the failure" }).click();
    assert.match(await text(".holding.owned"), /key k, in shard 7.*"x" → "xx"/s);
    assert.doesNotMatch(await text("body"), /clerk \d|RequestId/);
    await page.getByRole("button", { name: "Raw messages" }).click();
    assert.match(await text("#raw"), /RequestId/);
    assert.deepEqual([await illegible(page), await barriers(page)], [[], []]);
    await page.keyboard.press("Escape");
    await page.keyboard.press("Home");
    assert.deepEqual(await page.locator(".team b").allTextContents(), ["group 100", "controller"], "the other groups have not started");
    assert.match(await text("#client-A"), /append\(k, x\).*reply lost/s);
    await page.getByRole("button", { name: "Make your own moves" }).click();
    assert.match(await text(".command code"), /^cargo lab play --moves "lab 4B; .*append A k x and drop link"$/);
  });

  test("a leader that is cut off has a log of its own, until its entry is replaced", async () => {
    await open(ofCounterexample(service("3a-waiter")));
    assert.match(await text(".slot:has(s)"), /E: get\(k\).*had D: put\(k, w\)/s);
    await page.keyboard.press("ArrowLeft");
    assert.match(await text(".replica.cut"), /leader.*cut off/s);
    assert.equal(await page.locator(".log").count(), 2);
    assert.match(await text(".slot.open"), /put\(k, w\)/);
  });

  test("a snapshot shows on the entries that it covers", async () => {
    await open(ofCounterexample(service("3b-snapshot")));
    assert.match(await text(".slot.covered >> nth=0"), /(put|append)\(k, x\)/);
    await page.locator("[role=option]", { hasText: "the first sign of the failure" }).click();
    assert.match(await text(".replicas"), /restart/);
  });

  test("the shard controller shows its configurations, and its log has the changes", async () => {
    await open(ofCounterexample(service("4a-leave")));
    assert.match(await text(".configurations tr >> nth=-1"), /^\d(\s+(10\d|–)){10}$/);
    assert.match(await text(".history"), /join\(100, 101\).*has returned.*leave\(101\)/s);
    assert.match(await text(".logs"), /[A-H]: leave\(10\d\)/);
  });

  test("the headline's move opens the page and has the mark, and each move has its effects, which are called inferred", async () => {
    const lines = service("3a-waiter").trim().split("\n").map(line => JSON.parse(line));
    for (const line of lines.filter(line => line.kind === "move")) {
      Object.assign(line, { decisive: line.number === 2, effects: [{ text: `clerk 1 sees ${line.number} ${HOSTILE}`, zh: "效果" }] });
    }
    await open(ofCounterexample(lines.map(line => JSON.stringify(line)).join("\n")));
    assert.notEqual(await text("[role=option].wrong[aria-selected=true] .label"), "2");
    assert.match(await text(".events .basis"), /inferred/);
    await page.locator("[role=option]:not(.wrong)", { hasText: "the first sign of the failure" }).click();
    assert.match(await text("[role=option][aria-selected=true] small >> nth=0"), /^Clerk B sees 2 </);
    assert.equal(await page.locator(".faulty").count(), 0, "the report's server belongs to a later move");
    await checkFrames("with effects", 2);
  });

  for (const [screen, viewport] of Object.entries({ laptop: LAPTOP, phone: PHONE })) {
    test(`no text overlaps or is cut on a ${screen}, with 3 to 9 servers and long logs`, async () => {
      for (let servers = 3; servers <= 9; servers++) {
        await open(ofCounterexample(crowded(servers).text), { viewport, query: servers % 2 === 0 ? "?lang=zh" : "" });
        await checkFrames(`${servers} servers`, 2);
      }
    });

    test(`nor in the failures of earlier releases on a ${screen}`, async () => {
      const logs = readdirSync("tests/logs").filter(name => name.endsWith(".gz") && !name.startsWith("passed")).map(name => [name, stored(`tests/logs/${name}`)]);
      for (const [name, log] of [...logs, ["a lost shard", lostShard().text], ["the counterexample", recorded()]]) {
        await open(pageOf(log!), { viewport });
        await checkFrames(name!, 4);
      }
    });

    for (const query of ["?lang=en", "?lang=zh"]) {
      test(`no frame of a service has an overlap on a ${screen}, and axe finds no barrier, with ${query}`, async () => {
        for (const name of SERVICES) {
          await open(pageOf(service(name)), { viewport, query, dark: query.endsWith("zh") });
          assert.deepEqual(await barriers(page), [], name);
          await checkFrames(name, await page.locator("[role=option]").count() + 1);
        }
      });
    }
  }

  test("axe finds no barrier, in light and dark, and in Chinese", async () => {
    await open(ofCounterexample(crowded(5).text));
    assert.deepEqual(await barriers(page), []);
    await page.getByRole("tab", { name: "Timeline" }).click();
    await page.waitForSelector("#rows .row");
    assert.deepEqual([await barriers(page), await illegible(page)], [[], []]);
    await open(ofCounterexample(recorded()), { dark: true, query: "?lang=zh" });
    assert.deepEqual(await barriers(page), []);
    assert.match(await text("[role=option] >> nth=0"), /服务器/);
    await open(pageOf(stored("../../docs/runs/installed-twice.ndjson.gz")), { dark: true, viewport: PHONE });
    assert.deepEqual(await barriers(page), []);
  });

  test("both checks detect what they look for", async () => {
    const spoil = async (selector: string, style: Record<string, string>) => {
      await open(ofCounterexample(crowded(3).text));
      await page.locator(selector).first().evaluate((element, style) => Object.assign(element.style, style), style);
    };
    await spoil(".server .match:has(mark)", { marginLeft: "-90px" });
    assert.match((await illegible(page)).join(), /overlaps/);
    await spoil("h1", { whiteSpace: "nowrap", overflow: "hidden", width: "99px" });
    assert.match((await illegible(page)).join(), /is cut/);
    await spoil("h1", { color: "#eee" });
    assert.match((await barriers(page)).join(), /color-contrast/);
  });

  test("a message travels, unless the reader wants less motion", async () => {
    for (const still of [false, true]) {
      await open(ofCounterexample(crowded(3).text), { query: "#frame=1", still });
      const moving = await page.evaluate(() => {
        document.getElementById("frame-next")!.click();
        return document.getAnimations().length;
      });
      assert.equal(moving, still ? 0 : 1);
    }
  });
});
