// Tests the timeline in a real browser. They run only if CHROMIUM names a Chromium program, which they start headless.
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { gunzipSync } from "node:zlib";
import { type Browser, type Page, chromium } from "playwright-core";
import type { Timeline } from "../src/hooks.ts";
import { parse } from "../src/log.ts";
import { HOSTILE, Script, large, longLogs, lostShard, pageOf, replication, votedTwice } from "./script.ts";

const program = process.env["CHROMIUM"];
const skip = program ? false : "CHROMIUM is not set; no page was opened";
declare const window: { timeline: Timeline; owned?: boolean };

describe("in a browser", { skip }, () => {
  let browser: Browser, folder: string;
  before(async () => {
    folder = mkdtempSync(join(tmpdir(), "timeline-"));
    browser = await chromium.launch({ executablePath: program!, args: ["--no-sandbox"] });
  });
  after(async () => {
    await browser.close();
    rmSync(folder, { recursive: true });
  });

  interface Open { page: Page; complaints: string[]; requests: string[]; close(): Promise<void> }
  async function open(log: string, hash = "", dark = false): Promise<Open> {
    const file = join(folder, "page.html");
    writeFileSync(file, pageOf(log));
    const page = await browser.newPage({ viewport: { width: 1300, height: 850 }, colorScheme: dark ? "dark" : "light" });
    const complaints: string[] = [], requests: string[] = [];
    page.on("console", message => complaints.push(message.text()));
    page.on("pageerror", error => complaints.push(error.message));
    page.on("request", request => requests.push(request.url()));
    await page.goto(`file://${file}${hash}`);
    await page.waitForSelector("#view > *");
    if (await page.isVisible(".scene")) await page.click("#tab-timeline");
    await page.waitForFunction(() => window.timeline !== undefined);
    return { page, complaints, requests, close: () => page.close() };
  }
  const seen = (page: Page) => page.evaluate(() => {
    const { steps, messages, shown, cursor, view, servers, drawn, rows, selected } = window.timeline;
    return { steps, messages, shown, cursor, view, servers, drawn, rows, selected };
  });
  /** Waits for the next frame, in which the page draws all changes. */
  const settled = (page: Page) => page.evaluate(() => new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done))));
  const unfold = (page: Page, name: "Filters" | "About this run") => page.getByRole("button", { name }).click();
  async function press(page: Page, ...keys: string[]) {
    for (const key of keys) await page.keyboard.press(key);
    await settled(page);
    return seen(page);
  }

  test("a failure opens at the first wrong action, with the student's own values and all seven logs in view", async () => {
    const { page, complaints, close } = await open(longLogs().text);
    await page.setViewportSize({ width: 1366, height: 768 });
    assert.equal((await press(page)).cursor.t, 1000);
    assert.equal(await page.locator(".striped, .inferred:not(mark > :first-child)").count(), 0, "only the values before the first reading");
    assert.match(await page.locator("#progress").innerText(), /server 2\s+901\s+900/);
    assert.equal(await page.textContent("[data-server='5'] .snapshot small"), "up to 390");
    assert.equal(await page.locator("img").count(), 0);
    assert.ok(await page.locator(".grid").evaluate(it => it.getBoundingClientRect().bottom <= innerHeight && it.scrollWidth <= it.clientWidth));
    await press(page, "Home");
    assert.match((await page.textContent(".source"))!, /inferred from messages$/);
    assert.deepEqual(complaints, []);
    await close();
  });

  test("a run is drawn with lanes, arrows and cells, without any network request", async () => {
    const { page, complaints, requests, close } = await open(replication().text);
    const first = await seen(page);
    assert.equal(first.drawn.lanes, 3);
    assert.equal(first.drawn.arrows.length, first.messages);
    assert.equal(first.drawn.arrows.filter(a => a.fate === "dropped").length, 1);
    assert.equal(first.drawn.cells, 0);
    const last = await press(page, "End");
    assert.equal(last.drawn.cells, 9);
    assert.equal(last.drawn.pointers, 2);
    assert.deepEqual(complaints, []);
    assert.equal(requests.length, 1, requests.join("\n"));
    await close();
  });

  test("keys step through a failure even if the browser refuses to change the address", async () => {
    const { page, complaints, close } = await open(votedTwice().text);
    await page.locator("[role=tab]").first().click();
    await page.evaluate(() => {
        history.replaceState = () => { throw new DOMException("too often", "SecurityError"); };
    });
    await page.keyboard.press("End");
    const last = await page.textContent(".footer .count");
    await page.keyboard.press("Home");
    assert.notEqual(await page.textContent(".footer .count"), last);
    assert.deepEqual(complaints, []);
    await close();
  });

  test("keys step through events, and state follows", async () => {
    const { page, close } = await open(replication().text);
    const start = await seen(page);
    const next = await press(page, "ArrowRight");
    assert.ok(next.cursor.step > start.cursor.step);
    assert.deepEqual((await press(page, "ArrowLeft")).cursor, start.cursor);
    const elected = await press(page, "l", "l", "l", "l");
    assert.deepEqual(elected.servers.map(s => s.role), ["leader", "follower", "follower"]);
    await press(page, "End");
    const commits = (await seen(page)).servers.map(s => s.commit);
    assert.deepEqual(commits, [3, 3, 3]);
    await press(page, "?");
    assert.equal(await page.locator("dialog[open]").count(), 1);
    await close();
  });

  test("filters take messages away, by button and by key", async () => {
    const { page, close } = await open(replication().text);
    const all = await seen(page);
    await unfold(page, "Filters");
    await page.getByRole("button", { name: "heartbeats" }).click();
    await settled(page);
    const fewer = await seen(page);
    assert.ok(fewer.shown < all.shown && fewer.drawn.arrows.length === fewer.shown);
    await page.getByRole("button", { name: "delivered" }).click();
    await settled(page);
    assert.deepEqual((await seen(page)).drawn.arrows.map(a => a.fate), ["dropped"]);
    await page.getByRole("button", { name: "delivered" }).click();
    const one = await press(page, "2");
    assert.ok(one.shown < fewer.shown && one.shown > 0);
    await close();
  });

  test("hovering a message tells all of it, and what came of it", async () => {
    const { page, close } = await open(replication().text);
    const arrow = (await seen(page)).drawn.arrows.find(a => a.type === "AppendEntries")!;
    const canvas = (await page.locator("#timeline").boundingBox())!;
    await page.mouse.move(canvas.x + arrow.x, canvas.y + arrow.y);
    const tip = await page.locator("#tip").innerText();
    for (const word of ["leader_id", "prev_log_index", "prev_log_term", "entries", "leader_commit", "success", "next_index[1]", "match_index[1] 0 \u2192 1", "commit_index 0 \u2192 1"]) {
      assert.ok(tip.includes(word), `${word} in\n${tip}`);
    }
    await page.mouse.click(canvas.x + arrow.x, canvas.y + arrow.y);
    assert.equal((await seen(page)).selected, arrow.id);
    const sent = (await seen(page)).cursor.step;
    const arrived = await press(page, "c");
    assert.notEqual(arrived.cursor.step, sent);
    await close();
  });

  test("an event has its lines and its command, and a lost entry is not up to date", async () => {
    const script = new Script(2, { debug: "cargo lab debug a_2B 17@1f2e3d4c" });
    script.state(0, { role: "leader", term: 1, last: 1 }).also("progress", { server: 0, follower: 1, next: 2, match: 1 });
    const request = script.send(0, 1, "AppendEntries", { term: 1, prev_log_index: 1, place: "raft/src/<b>.rs:7" });
    script.deliver(request).line("save", { server: 1, state_bytes: 9, place: "raft/src/disk.rs:3" }).n--;
    script.reply(request, { term: 1, success: false });
    script.also("lacks", { server: 1, index: 1 }).also("failure", { text: "lost", evidence: [script.n] });
    const { n } = script, { page, close } = await open(script.end(false).text);
    const [detail, progress] = await Promise.all(["#detail", "#progress"].map(id => page.locator(id).innerText()));
    for (const words of [`a_2B 17@1f2e3d4c --print --at ${n}`, "called at raft/src/<b>.rs:7", "saved before the reply at raft/src/disk.rs:3"]) {
      assert.ok(detail!.includes(words), `${words} in\n${detail}`);
    }
    assert.ok(progress!.includes("may lack entry 1") && progress!.includes("inferred") && !progress!.includes("none unconfirmed"), progress);
    await close();
  });

  test("a failure opens at its moment, with the rule and what shows it", async () => {
    const script = votedTwice();
    const { page, complaints, close } = await open(script.text);
    const { cursor } = await seen(page);
    assert.equal(cursor.n, JSON.parse(script.lines.find(line => line.includes('"failure"'))!).n);
    const head = (await page.locator("#head").innerText()).toLowerCase();
    await unfold(page, "About this run");
    assert.ok(head.includes("server 3 voted twice in term 2") && head.includes("a server votes for at most one candidate"), head);
    assert.equal(await page.locator("#evidence button").count(), 2);
    assert.match(await page.locator("#evidence").innerText(), /the first vote\s+2 event .* vote granted/);
    assert.equal((await seen(page)).servers[3]!.voted_for, 4);
    await page.locator("#evidence button").first().click();
    assert.ok((await seen(page)).cursor.step < cursor.step);
    assert.equal((await press(page, "f")).cursor.step, cursor.step);
    // The page opens at the failure, after its evidence. "e" jumps to the first piece of evidence, and "E" back to the failure.
    assert.ok((await press(page, "e")).cursor.step < cursor.step);
    assert.equal((await press(page, "E")).cursor.step, cursor.step);
    assert.deepEqual(complaints, []);
    await close();
  });

  test("a failure that no event shows tells where it was, who hangs, and what came before", async () => {
    const script = replication();
    script.lines.pop();
    script.line("failure", { text: "index out of bounds", place: "raft/src/raft.rs:7:9", thread: "rpc-1", stuck: ["thread 'ticker': waits\n  tick"], servers: [1], evidence: [],
      clear: true, places: [{ at: "raft/src/log.rs:3:5", function: "get", did: "wrote <b>", call: { occasion: "server 1" } }] }).end(false);
    const { page, complaints, close } = await open(script.text);
    await unfold(page, "About this run");
    const head = await page.locator("#about").innerText(), detail = await page.locator("#detail").innerText();
    for (const part of ["at raft/src/raft.rs:7:9, in thread rpc-1", "thread 'ticker': waits\n  tick", "raft/src/log.rs:3:5 get wrote <b> (server 1)"]) assert.ok(head.includes(part), head);
    for (const part of ["before it, heartbeats left out", "server 1 applies `300` at index 3", "the last message that reached server 1"]) assert.ok(detail.includes(part), detail);
    const { cursor } = await seen(page);
    await page.locator("#detail button").first().click();
    assert.ok((await seen(page)).cursor.step < cursor.step);
    assert.deepEqual(complaints, []);
    await close();
  });

  test("an impossible history opens at its last operation, with the answer to it", async () => {
    const script = replication();
    script.lines.pop();
    script.line("op", { id: 900, client: "clerk 0", op: "put", key: "k", value: "new" });
    const put = script.send("clerk 0", 0, "execute");
    script.wait(900).deliver(put).wait(900).deliver(script.reply(put)).line("op-end", { id: 900, value: null });
    script.wait(5000).line("op", { id: 901, client: "clerk 1", op: "get", key: "k" });
    const get = script.send("clerk 1", 2, "execute");
    script.wait(900).deliver(get).wait(900).deliver(script.reply(get)).line("op-end", { id: 901, value: "old" });
    const end = script.n;
    script.wait(1_000_000).line("failure", { text: "impossible", servers: [], evidence: [], core: [900, 901] }).end(false);
    const { page, complaints, close } = await open(script.text);
    assert.equal((await seen(page)).cursor.n, end);
    assert.equal(await page.locator("#evidence button").count(), 2);
    const detail = await page.locator("#detail").innerText();
    assert.ok(detail.includes("the RPC that the report points to") && detail.includes("S2 \u2192 clerk B"), detail);
    assert.deepEqual(complaints, []);
    await close();
  });

  test("what the code under test says stays text", async () => {
    const { page, complaints, close } = await open(votedTwice().text);
    const marks = await page.evaluate(() => ({
      scripts: document.scripts.length, images: document.images.length, title: document.title, text: document.body.innerText,
    }));
    assert.deepEqual([marks.scripts, marks.images, marks.title], [2, 0, "a run"]);
    assert.ok(marks.text.includes(HOSTILE.slice(0, 40)), "it is shown as it is");
    assert.deepEqual(complaints, []);
    // Even if the text became markup, the content security policy would not let it run.
    await page.evaluate(() => {
      const script = document.createElement("script");
      script.textContent = "window.owned = true";
      document.body.append(script);
    });
    assert.equal(await page.evaluate(() => window.owned), undefined);
    assert.match(complaints.join(), /Content Security Policy/);
    await close();
  });

  test("the list searches, and brings the cursor along", async () => {
    const { page, close } = await open(votedTwice().text);
    const { rows } = await seen(page);
    await page.getByPlaceholder("search").fill("here it is");
    const found = (await seen(page)).rows;
    assert.ok(found.total === 1 && rows.total > 1);
    await page.locator("#rows .row").first().click();
    assert.equal((await seen(page)).cursor.t, 175520);
    await close();
  });

  test("a link leads to the same place", async () => {
    const one = await open(votedTwice().text);
    await press(one.page, "e", "E", "E", "+", "4");
    await one.page.getByLabel("search the lines").fill("no such line");
    await one.page.getByLabel("whose log lines").selectOption("2");
    await one.page.waitForFunction(() => location.hash.includes("among=3") && location.hash.includes("of=2"));
    const hash = await one.page.evaluate(() => location.hash), there = await seen(one.page);
    await one.close();
    const two = await open(votedTwice().text, hash), here = await seen(two.page);
    assert.deepEqual([here.cursor, here.shown], [there.cursor, there.shown]);
    assert.ok(Math.abs(here.view.from - there.view.from) < 5 && Math.abs(here.view.to - there.view.to) < 5);
    assert.equal(await two.page.getByLabel("search the lines").inputValue(), "no such line");
    assert.equal(await two.page.getByLabel("whose log lines").inputValue(), "2");
    assert.equal(await two.page.locator("#rows .row").count(), 0);
    // A second link opens in the same page. It has no filter, so the filter of the first one must disappear.
    // The link used to be lost if the page's timer restored the old address before the event arrived.
    await two.page.evaluate(n => {
      const old = location.hash;
      location.hash = `#n=${n}`;
      history.replaceState(null, "", old);
    }, there.cursor.n);
    await two.page.waitForFunction(() => window.timeline.shown === window.timeline.messages);
    await two.close();
  });

  async function click(page: Page, name: string) {
    await page.getByRole("button", { name, exact: true }).click();
    return press(page);
  }

  // The page used to open at the heartbeats that came 30 seconds after the cause.
  test("a hang opens at its cause, with the content of the calls and the repeats folded", async () => {
    const { page, complaints, close } = await open(lostShard({ noise: 100 }).text);
    const { drawn, shown } = await seen(page);
    assert.deepEqual(drawn.captions.toSorted(), [
      "#1 Freeze { shard: 3, num: 2 } \u2192 Gone", '#2 get "k3" 290 times \u2192 WrongGroup',
    ]);
    assert.deepEqual(drawn.activities, ["owned by group 1", "owned by group 2"]);
    assert.match(await page.locator("#trail").innerText(), /shard 3.*Freeze.*Gone.*WrongGroup +290 times/s);
    assert.match(await page.locator("#detail").innerText(), /Freeze \{ shard: 3, num: 2 \}.*Gone/s);
    assert.doesNotMatch(await page.locator("body").innerText(), /term|AppendEntries|follower/);
    await click(page, "#2");
    assert.match(await page.locator("#detail").innerText(), /290 times.*WrongGroup/s);
    await unfold(page, "Filters");
    assert.equal((await click(page, "repeats")).shown, shown + 2 * 289);
    assert.equal((await click(page, "unlisted RPCs")).shown, shown + 2 * 389);
    assert.deepEqual(complaints, []);
    await close();
  });

  test("groups and Raft unfold, and a link keeps that", async () => {
    const { page, close } = await open(lostShard().text);
    const { drawn } = await seen(page);
    await page.locator("#timeline").click({ position: { x: 30, y: drawn.groups[1]!.y + 8 } });
    assert.equal((await press(page)).drawn.lanes, drawn.lanes + 1);
    await unfold(page, "Filters");
    assert.equal((await click(page, "group 2")).drawn.lanes, drawn.lanes);
    const unfolded = await click(page, "Raft");
    const named = async () => (await page.locator("#progress").innerText()).match(/(leader|server) \d/g);
    assert.deepEqual(await named(), ["leader 3", "server 4"]);
    await page.getByLabel("whose logs").selectOption("logs of group 1");
    await settled(page);
    assert.deepEqual(await named(), ["leader 1", "server 2"]);
    await page.waitForFunction(() => location.hash.endsWith("folded=repeats+unrelated"));
    const other = await open(lostShard().text, new URL(page.url()).hash), linked = await seen(other.page);
    assert.deepEqual([linked.shown, linked.drawn.lanes], [unfolded.shown, drawn.lanes + 2]);
    await Promise.all([close(), other.close()]);
  });

  test("if Raft is at fault, its logs are shown, and the fields that a student has added", async () => {
    const { page, close } = await open(lostShard({ focus: { raft: true, event: 6 } }).text);
    assert.ok(await page.locator("#logs").isVisible());
    assert.match(await page.locator("#detail").innerText(), /mine: 7/);
    await close();
  });

  test("one plain server hears nothing of Raft, and names and contents stay text", async () => {
    const s = new Script(1, { cast: [{ name: HOSTILE, group: HOSTILE, raft: false }] });
    s.line("activity", { lane: HOSTILE, name: HOSTILE });
    const calls = [s.call("clerk 0", 0, "put", HOSTILE, "\u952e &amp;")];
    s.line("failure", { text: "wrong", focus: { subject: HOSTILE, calls } }).end(false);
    const { page, complaints, close } = await open(s.text);
    await press(page, "?");
    const text = await page.locator("body").innerText();
    assert.doesNotMatch(text, /leader|follower|\bterm|Raft|\u202e/);
    assert.match(await page.locator("#trail td").innerText(), /^put <\/script>.*\u952e &amp;$/);
    assert.deepEqual(await page.evaluate(() => [document.scripts.length, document.images.length]), [2, 0]);
    assert.deepEqual(complaints, []);
    await close();
  });

  test("a damaged page says so", async () => {
    const file = join(folder, "damaged.html");
    writeFileSync(file, pageOf(replication().text).replace(/(id="data">)..../, "$1AAAA"));
    const page = await browser.newPage();
    await page.goto(`file://${file}`);
    await page.getByText("This page cannot be shown").waitFor();
    await page.close();
  });

  test("dark pages are dark, and paper is white", async () => {
    const { page, close } = await open(replication().text, "", true);
    const ground = () => page.evaluate(() => [...document.querySelector("canvas")!.getContext("2d")!.getImageData(3, 3, 1, 1).data.slice(0, 3)]);
    assert.ok((await ground()).every(c => c < 60));
    await page.evaluate(() => { dispatchEvent(new Event("beforeprint")); });
    assert.ok((await ground()).every(c => c > 200));
    await close();
  });

  // Earlier releases wrote the logs in tests/logs. Do not record them again: stored logs must still open.
  test("logs of earlier releases open, at the failure or before the first message", async () => {
    for (const name of readdirSync("tests/logs").filter(name => name.endsWith(".gz"))) {
      const log = gunzipSync(readFileSync(join("tests/logs", name))).toString();
      const { page, complaints, close } = await open(log);
      const state = await seen(page);
      assert.ok(state.messages > 0 && state.drawn.arrows.length > 0, name);
      const failure = log.split("\n").find(line => line.startsWith('{"kind":"failure"'));
      assert.equal(failure === undefined, name.startsWith("passed"), name);
      if (failure !== undefined) {
        const { focus, n } = JSON.parse(failure);
        assert.equal(state.cursor.n, focus?.event ?? n, name);
      } else {
        const { lines } = parse(log), sent = lines.find(line => line.kind === "send")!;
        assert.equal(state.cursor.n, lines.findLast(line => line.n < sent.n)!.n, name);
      }
      assert.deepEqual(complaints, [], name);
      await close();
    }
  });

  test("the first view of a real failure has the calls that did the damage", async () => {
    for (const [name, damage] of [
      ["installed-twice", /version: 2.*late copy.*install\w* \{ shard: 0, num: 3/is],
      ["counted-twice", /(worker \d \u2192 coordinator\s+finished \{ is_map: true, id: 0.*){2}/is],
    ] as const) {
      const { page, close } = await open(gunzipSync(readFileSync(`tests/logs/${name}.ndjson.gz`)).toString());
      await settled(page);
      const texts = await page.locator("#trail tr").evaluateAll((rows: HTMLElement[]) => rows.filter(row => {
        const { x, y, height } = row.getBoundingClientRect();
        return row.contains(document.elementFromPoint(x + 5, y + height / 2));
      }).map(row => row.innerText));
      assert.match(texts.join("\n"), damage);
      await close();
    }
  });

  test("the key m leads through a case of 2015", async () => {
    const { page, complaints, close } = await open(gunzipSync(readFileSync("tests/logs/passed-2015.ndjson.gz")).toString());
    const table = async () => (await page.locator("#members tr").allInnerTexts()).slice(1);
    assert.deepEqual(await table(), ["{0, 1, 2, 3}\t3 out of 4\tS0, S1, S2, S3, S4 (not a member)"]);
    const refused = await press(page, "m", "m", "m");
    assert.match(await page.locator("#detail").innerText(), /server 1 refuses to remove server 0: NotReady/);
    assert.deepEqual(await table(), ["{0, 1, 2, 3, 4}\t3 out of 5\tS0, S4", "{0, 1, 2, 3}\t3 out of 4\tS1, S2, S3"]);
    assert.match(await page.locator("#progress").innerText(), /leader 1 .*needs 3 out of 4 .*not a member.*leader 0 .*needs 3 out of 5/s);
    assert.equal(refused.rows.visible.filter(row => row.includes("refuses")).length, 1);
    assert.deepEqual((await press(page, "M", "M")).servers.map(server => server.members?.length), [5, 4, 4, 4, 4]);
    assert.deepEqual(complaints, []);
    await close();
  });

  test("a run with fixed members does not speak of them", async () => {
    const { page, close } = await open(replication().text);
    await press(page, "End", "?");
    assert.doesNotMatch(await page.locator("body").innerText(), /member|majority/);
    await close();
  });

  test("as much as a log may hold opens and moves", async t => {
    const script = large(60_000), text = script.text;
    const began = performance.now();
    const { page, complaints, close } = await open(text);
    const opened = performance.now() - began;
    const times = await page.evaluate(async () => {
      const canvas = document.getElementById("timeline")!, out: number[] = [];
      for (let i = 0; i < 60; i++) {
        const key = i < 12 ? "-" : i < 30 ? "]" : i < 45 ? "+" : "ArrowRight";
        dispatchEvent(new KeyboardEvent("keydown", { key }));
        await new Promise(done => requestAnimationFrame(done));
        out.push(Number(canvas.dataset["paintMs"]));
      }
      return out.sort((a, b) => a - b);
    });
    t.diagnostic(`${script.n} events in ${(pageOf(text).length / 1e6).toFixed(1)} MB: opened in ${(opened / 1000).toFixed(2)} s; a frame takes ${times[30]} ms, at most ${times.at(-1)} ms`);
    assert.ok((await seen(page)).messages > 10_000);
    assert.deepEqual(complaints, []);
    await close();
  });
});
