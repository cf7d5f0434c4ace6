// Tests `cargo lab play` in a real browser. They run only if CHROMIUM and CARGO_LAB name those programs.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, readdirSync, rmSync, rmdirSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { tmpdir } from "node:os";
import { after, before, describe, test } from "node:test";
import { type Browser, type Page, type Route, chromium } from "playwright-core";
import { barriers, hiddenLogs, illegible } from "./legibility.ts";
import { type Move, type Player, ROOT, SOLUTIONS, click, idle, press, start, type, waiting } from "./player.ts";

const [browserProgram, program] = [process.env["CHROMIUM"], process.env["CARGO_LAB"] ?? ""];
const skip = browserProgram && program ? false : "CHROMIUM or CARGO_LAB is not set; nothing was played";

describe("cargo lab play", { skip }, () => {
  let browser: Browser;
  before(async () => { browser = await chromium.launch({ executablePath: browserProgram! }); });
  after(() => browser.close());

  async function playing(options: string[], body: (page: Page, player: Player) => Promise<void>) {
    const player = await start(browser, program, ...options);
    try {
      await body(player.page, player);
      assert.deepEqual(player.complaints, []);
    } finally { await player.close(); }
  }
  const row = (server: number) => `[data-server="${server}"]`;
  const run = (...words: string[]) => spawnSync(program, words, { cwd: ROOT, encoding: "utf8" });
  const events = (log: string) => log.split("\n").filter(line => /"kind":"(send|deliver|drop|crash|apply)"/.test(line));
  const eventsOf = async (address: string) => events((await (await fetch(address + "view")).json() as { log: string }).log);

  for (const [name, moves] of Object.entries(SOLUTIONS)) for (const make of [click, press]) {
    test(`the exercise ${name} can be done by ${make.name}`, () => playing(["--exercise", name], async page => {
      assert.equal(await page.locator("#milestones .done").count(), 0);
      await make(page, ...moves.slice(0, -1));
      assert.ok(await page.locator("#milestones .done").count() > 0);
      assert.notEqual(await page.textContent("h1"), "Goal reached");
      assert.ok(await page.locator("#milestones li:not(.done)").count() > 0);
      await make(page, moves.at(-1)!);
      assert.equal(await page.textContent("h1"), "Goal reached");
      assert.equal(await page.locator("#milestones li:not(.done)").count(), 0);
    }));
  }

  test("an ordinary election and a commit reach no goal", async () => {
    for (const name of ["split-vote", "lost-entry", "figure-8"]) await playing(["--exercise", name], async page => {
      await press(page, ["t", 0], ["s"], ["c", 0], ["S"], ["k", 0], ["S"], ["k", 0], ["S"]);
      assert.ok(await page.locator(".entry.committed").count() >= 3);
      assert.notEqual(await page.textContent("h1"), "Goal reached");
    });
  });

  test("a move leaves the past as it was, and an undo returns to it", () => playing([], async (page, { address }) => {
    let before = await eventsOf(address);
    for (const line of ["timeout 2", "duplicate 1", "discard 2", "delay 1", "sleep 30ms", "start 2 x", "next", "crash 1", "sleep 900ms", "restart 1", "start 2 y"]) {
      await type(page, line);
      assert.equal(await page.textContent("#notice"), "");
      const now = await eventsOf(address);
      assert.deepEqual(now.slice(0, before.length), before, line);
      await press(page, ["u"]);
      assert.deepEqual(await eventsOf(address), before, line);
      await press(page, ["r"]);
      before = now;
    }
    assert.equal(await page.locator("#messages i").count(), 2, "the copy and the delayed message have stayed while time passed");
    await page.click("#move-1");
    await idle(page);
    assert.equal(await page.locator("#messages button").count(), 4);
  }));

  test("a move that does not apply changes nothing, and a broken rule appears with its report", () => playing([], async page => {
    await press(page, ["c", 3]);
    assert.match((await page.textContent("#notice"))!, /server 3 refuses/);
    assert.equal(await page.locator("#move li").count(), 1);
    await type(page, "timeout 0", "sleep 20ms", "start 0 <img/src=x>", "sleep 20ms", "expect nowhere <img/src=x>");
    assert.match((await page.textContent("h1"))!, /^expect nowhere <img\/src=x> does not hold: server 0 applied <img\/src=x> at index 1 /);
    assert.equal(await page.locator("img").count(), 0);
    await press(page, ["u"]);
    assert.match((await page.getAttribute(".entry", "title"))!, /<img\/src=x>/);
    assert.match((await page.textContent("h1"))!, /does not hold/, "an undo keeps the explanation");
    await press(page, ["s"]);
    assert.equal(await page.textContent("h1"), "Your Raft is paused", "another move ends it");
  }));

  test("the grid shows the check of the chosen message, and next_index as it goes back", () => playing(["--exercise", "figure-7"], async page => {
    const terms = (server: number) => page.locator(`${row(server)} .entry`).evaluateAll(cells => cells.map(cell => cell.dataset["term"]).join(""));
    const logs = await Promise.all([0, 1, 2, 3, 4, 5, 6].map(terms));
    assert.deepEqual(logs, ["1114455666", "111445566", "1114", "11144556666", "111445566677", "1114444", "11122233333"]);
    assert.ok(await page.locator(".grid").evaluate(grid => grid.scrollWidth <= grid.clientWidth));
    await page.click("[data-words^='append 0 -> 6']");
    assert.match((await page.textContent(".caption"))!, /term 6 at index 10.*Server 6 has term 3/);
    await page.keyboard.press("d");
    await idle(page);
    assert.match((await page.textContent(".chosen .own"))!, /conflict/);
    await press(page, ["d"]);
    assert.match((await page.textContent(`${row(6)} .next mark`))!, /^11\u2192\d$/);
    await press(page, ["s"]);
    assert.deepEqual([await page.locator(`${row(6)} .fresh`).count(), await page.locator(`${row(6)} .removed`).count()], [7, 1]);
  }));

  test("a message's card leaves all logs on the screen", async () => {
    const cases: [string[], Move[]][] = [[["--exercise", "figure-7"], [["d", "append 0 -> 6"], ["d"], ["d"]]], [[], [["t", 0], ["d", "vote 0 -> 2"], ["d"]]]];
    for (const [options, moves] of cases) await playing(options, async page => {
      const top = async () => (await page.locator(".grid").boundingBox())!.y, before = await top();
      for (const move of moves) {
        await press(page, move);
        assert.deepEqual([await hiddenLogs(page), await top()], [[], before]);
      }
      assert.equal(await page.locator(".message").count(), 1);
      assert.deepEqual([await illegible(page), await barriers(page)], [[], []]);
    });
  });

  test("the setup of an exercise is one row, which opens to sentences", () => playing(["--exercise", "figure-7"], async page => {
    await press(page, ["d"], ["d"]);
    assert.deepEqual(await page.locator("#move .label").allTextContents(), ["1\u201360", "61", "62"]);
    await page.click("#move-1");
    await idle(page);
    assert.equal(await page.textContent("#move [aria-selected=true] .label"), "61");
    await page.click("#setup");
    assert.equal(await page.locator("#move li").count(), 63);
    assert.doesNotMatch(await page.innerText("#move"), /->|\bcalm\b|join all/i);
    await page.click("#setup");
    await press(page, ["u"], ["u"]);
    assert.equal(await page.textContent("#move [aria-selected=true] .label"), "59", "an undo into the setup opens it");
    await press(page, ["s"]);
    assert.deepEqual(await page.locator("#move .label").allTextContents(), ["1\u201359", "60"]);
  }));

  test("a reached goal offers the next exercise", () => playing(["--exercise", "split-vote"], async page => {
    assert.equal(await page.locator("#exercise-offer").count(), 0);
    await press(page, ...SOLUTIONS["split-vote"]!);
    await page.getByRole("button", { name: "Next exercise" }).click();
    assert.equal(await page.innerText(".command code"), "cargo lab play --exercise lost-entry");
  }));

  test("a lesson that passes has its verdict as the headline, and its later moves in words", () => playing(["--lesson", "figure-8"], async page => {
    for (const keys of [[], ["u"], ["b"]]) {
      await press(page, ...keys.map((key): Move => [key]));
      assert.match(await page.innerText("#head"), /^Your Raft keeps the rule of this lesson\s+A leader commits/);
      assert.match(await page.innerText("#move [aria-selected=true] ~ li >> nth=-1"), /Server \d/);
      assert.doesNotMatch(await page.innerText("#move"), /exchange/i);
    }
    const signs = await page.locator(".token").allTextContents(), legend = await page.locator(".stage > .legend").allTextContents();
    assert.ok(signs.length > 4);
    assert.deepEqual(signs.filter(sign => !legend.some(line => line.startsWith(`${sign}: `))), []);
    await press(page, ["s"]);
    assert.equal(await page.textContent("h1"), "Your Raft is paused", "these are no longer the lesson's moves");
  }));

  test("a server shows its vote, and a rejection has a colour and a sign of its own", () => playing(["--servers", "4"], async page => {
    await press(page, ["t", 0], ["t", 1], ["d", "vote 0 -> 2"], ["d"], ["d", "vote 0 -> 3"], ["d", "vote 1 -> 2"]);
    assert.deepEqual(await page.locator(".node .votes").allTextContents(), ["2 votes", "1 vote"]);
    assert.deepEqual(await page.locator(".node .vote").allTextContents(), [0, 1, 0, 0].map(server => `voted for ${server}`));
    assert.match(await page.innerText(".message .rejection"), /\u2717 vote denied/);
    const colour = (title: string) => page.locator(`.token[title^="${title}"]`).evaluate(token => getComputedStyle(token).borderColor);
    assert.notEqual(await colour("vote denied"), await colour("vote granted"));
    await press(page, ["d"]);
    assert.match(await page.innerText(".message"), /in reply to: RequestVote/);
  }));

  test("one button heals a partition and the cut links, and a side is named only if there is one", () => playing([], async page => {
    const label = async () => {
      await page.click("#node-3");
      const text = await page.innerText("#menu [data-key=p]");
      await page.keyboard.press("Escape");
      return text;
    };
    assert.match(await label(), /^Begin a partition/);
    for (const faults of [["partition 0 1 | 2 3 4"], ["cut-link 0 2"], ["cut 2", "cut-link 0 1", "crash 4"]]) {
      assert.equal(await page.getAttribute("#all-j", "aria-disabled"), "true");
      await type(page, ...faults);
      await click(page, ["j"]);
      assert.equal(await page.locator(".note.side, .link.cut").count(), 0, faults.join());
    }
    await press(page, ["k", 4], ["p", 0]);
    assert.match(await label(), /^Move it to the other side/);
  }));

  test("a move that takes long shows that it is under way", () => playing([], async page => {
    const request = new Promise<Route>(held => void page.route("**/view", held, { times: 1 }));
    assert.equal(await page.isVisible("#pending"), false);
    await page.keyboard.press("s");
    await page.waitForSelector("#pending");
    await (await request).continue();
    await page.waitForSelector("#pending", { state: "hidden" });
  }));

  test("a failed run says how to go on, and its recording is not called incomplete", () => playing(["--servers", "3"], async page => {
    await type(page, "timeout 0", "sleep 20ms", "expect not leads 0");
    // The page parses only the new lines of a log. The same run in a later second differs only in its first line.
    await page.route("**/view", async route => {
      const view = await (await route.fetch()).json() as { log: string };
      await route.fulfill({ json: { ...view, log: view.log.replace('"written":', "$&1") } });
    }, { times: 1 });
    await type(page, "goto 3");
    assert.doesNotMatch(await page.innerText(".aside"), /incomplete/);
    assert.match(await page.innerText(".footer"), /Undo a move to go on/);
    await press(page, ["u"]);
    assert.doesNotMatch(await page.innerText(".footer"), /Undo a move/);
  }));

  test("each outcome of figure 8 misses the goal of the other", async () => {
    for (const [name, other] of [["figure-8d", "figure-8e"], ["figure-8e", "figure-8d"]]) await playing(["--exercise", name!], async page => {
      await press(page, ...SOLUTIONS[other!]!, ["c", 4], ["S"]);
      assert.match((await page.textContent("h1"))!, /^Reach figure 8/);
    });
  });

  test("a timer runs only with its server's clock, and a candidate shows its votes", () => playing([], async page => {
    const left = async () => parseInt((await page.getAttribute("#node-4", "title"))!), first = await left();
    await press(page, ["s"], ["t", 0], ["d", "vote 0 -> 1"], ["d"]);
    assert.ok(Math.abs(first - 50 - await left()) <= 1);
    assert.match((await page.textContent(".differences"))!, /votes1 \u2192 2/);
  }));

  test("a discard acts within its move, and only on its own copy", () => playing(["--servers", "3"], async page => {
    await type(page, "timeout 0", "duplicate vote 0 -> 1", "discard vote 0 -> 1 nth 2", "delay vote 0 -> 2", "sleep 0ms", "deliver vote 0 -> 1 in 1",
      "delay vote-reply 1 -> 0", "sleep 30ms");
    assert.equal(await page.textContent("#node-0 .role"), "candidate");
    await type(page, "deliver vote-reply 1 -> 0", "sleep 20ms", "start 0 x", "discard append 0 -> 1 holds x");
    assert.equal((await waiting(page)).filter(words => words.startsWith("append 0 -> 1")).length, 1, "the leader has sent it again");
  }));

  test("the button restarts a server on its side of a partition", () => playing([], async page => {
    await type(page, "partition 2 3 4 | 0 1");
    const sides = () => page.locator(".note.side").allTextContents(), before = await sides();
    await click(page, ["k", 1], ["k", 0], ["k", 3], ["k", 1], ["k", 3], ["k", 0]);
    assert.deepEqual(await sides(), before);
  }));

  test("the empty screen suggests a move, a click on a message delivers it, and one on a link cuts it", () => playing(["--servers", "3"], async page => {
    await page.click("#first-move");
    await idle(page);
    assert.match((await page.textContent("#move-1"))!, /Server 0 times out, and asks for votes in term 1/);
    await page.getByRole("button", { name: "RequestVote, server 0 \u2192 server 1" }).click();
    await page.getByRole("button", { name: "Deliver it" }).click();
    await idle(page);
    assert.deepEqual((await waiting(page)).map(words => words.split(" in ")[0]), ["vote 0 -> 2", "vote-reply 1 -> 0"]);
    // The middle of this link has the token of its message.
    const link = (await page.locator("#link-0-2 .wire").boundingBox())!;
    await page.mouse.click(link.x + link.width * 0.75, link.y + link.height * 0.75);
    await idle(page);
    await press(page, ["s"], ["c", 0], ["S"]);
    assert.equal(await page.locator(`${row(1)} .entry`).count(), 1);
    assert.equal(await page.locator(".link.cut").count(), 1);
    await page.click("#node-2");
    await page.getByRole("button", { name: "servers 2 and 0", pressed: true }).click();
    await idle(page);
    assert.equal(await page.locator(".link.cut").count(), 0);
  }));

  test("a cut link lets no message pass until it is repaired", () => playing(["--servers", "3"], async page => {
    await type(page, "timeout 0", "sleep 20ms", "cut-link 2 0", "start 0 x", "sleep 150ms");
    const entries = () => Promise.all([1, 2].map(server => page.locator(`${row(server)} .entry`).count()));
    assert.deepEqual(await entries(), [1, 0]);
    await type(page, "join-link 0 2", "sleep 150ms");
    assert.deepEqual(await entries(), [1, 1]);
  }));

  test("nine servers with snapshots and many messages stay legible", () => playing(["--snapshots", "--servers", "9"], async page => {
    assert.deepEqual([await illegible(page), await barriers(page)], [[], []]);
    await type(page, "timeout 0", "sleep 20ms", "cut 2", "start 0 a b c d e f g h i j k l", "sleep 250ms", "timeout 0", "timeout 4", "timeout 7", "next");
    assert.equal(await page.textContent(`${row(0)} .snapshot small`), "up to 9");
    assert.deepEqual([await illegible(page), await barriers(page)], [[], []]);
    await page.setViewportSize({ width: 360, height: 740 });
    await page.waitForFunction(() => [...document.querySelectorAll(".node")].every(node => node.getBoundingClientRect().right <= innerWidth));
    assert.deepEqual(await illegible(page), []);
  }));

  test("a failing scenario opens as a counterexample, and one button continues from any move", async () => {
    const moves = "servers 3; pause; timeout 0; deliver vote 0 -> 1; deliver vote-reply 1 -> 0; start 0 x; expect not leads 0";
    // Without a terminal the command would only run a scenario, so the moves come from the prompt of a first page.
    await playing(["--servers", "3"], async page => {
      await type(page, ...moves.split("; ").slice(2));
      await page.reload();
      await page.getByRole("button", { name: "from the start" }).click();
      assert.equal(await page.textContent(".count"), "move 1\u20133 of 5");
      await page.click("#resume");
      await idle(page);
      assert.equal(await page.getAttribute("#move", "aria-activedescendant"), "move-3");
      assert.match((await page.textContent("h1"))!, /does not hold/);
      await page.keyboard.press("+");
      await page.waitForSelector("#timeline");
      await page.keyboard.press("r");
      await page.waitForSelector("#move-4[aria-selected=true]");
    });
  });

  test("in a counterexample, a key acts after the move in view, and a build ends the old verdict", () => playing(["--servers", "3"], async page => {
    const fail = () => type(page, "timeout 0", "sleep 20ms", "start 0 x", "expect not leads 0");
    await fail();
    await press(page, ["u"]);
    assert.match(await page.innerText("#head"), /does not hold.*after you redo/s);
    await press(page, ["b"]);
    assert.equal(await page.textContent("h1"), "Your Raft is paused");
    await press(page, ["r"]);
    await page.reload();
    await page.getByRole("button", { name: "from the start" }).click();
    await page.keyboard.press("n");
    await page.waitForSelector("#move-2[aria-selected=true]");
    assert.match(await page.innerText("#move li >> nth=-1"), /^2\s+Server \d grants/);
    await page.getByRole("tab", { name: "Timeline" }).click();
    assert.doesNotMatch((await page.textContent("#about"))!, /cargo lab play/);
  }));

  test("only the whole, unchanged counterexample passes", async () => {
    const folder = mkdtempSync(`${tmpdir()}/play-`), file = `${folder}/found.txt`;
    writeFileSync(file, "# the same failure in 2 moves:\nservers 3\nseed 1\ncounterexample\npause\ntimeout 0\nnext\n");
    await playing([file], async page => {
      const passes = async () => /The counterexample passes/.test(await page.innerText("#notice"));
      assert.ok(await passes());
      await press(page, ["u"]);
      assert.ok(!await passes());
      await press(page, ["b"]);
      assert.ok(await passes(), "a build judges all its moves");
      await press(page, ["s"], ["u"], ["r"]);
      assert.ok(!await passes());
    }).finally(() => rmSync(folder, { recursive: true }));
  });

  test("a timer that runs down and a leader whose clock has stood still are not described as mistakes", () => playing(["--servers", "3"], async page => {
    await type(page, "timeout 0", "timeout 1", "deliver vote 0 -> 1", "deliver vote-reply 1 -> 0");
    assert.match(await page.innerText("#move-3"), /rejects 0's RequestVote for term 1$/);
    await type(page, "goto 1", "sleep 50ms", "cut 0", "timeout 1", "sleep 50ms");
    assert.match(await page.innerText("#move-5"), /50 ms\s+Server 1 wins term 2$/);
  }));

  test("a message that is delivered to a server which is cut off is not said to arrive", () => playing(["--servers", "3"], async page => {
    await type(page, "timeout 0", "cut 1", "deliver vote 0 -> 1", "duplicate vote 0 -> 2", "deliver vote 0 -> 2 nth 2");
    assert.match(await page.innerText("#move-3"), /does not reach server 1$/);
    assert.match(await page.innerText("#move-5"), /Server 2 grants/);
  }));

  test("a dropped message is said to stay away, or to end its RPC, only if it was the RPC's last chance", () =>
    playing([], async page => {
      const sentence = async (...lines: string[]): Promise<string> => {
        await type(page, "goto 1", ...lines);
        return page.innerText("#move [aria-selected=true]");
      };
      const [copy, deliver, discard] = ["duplicate vote 0 -> 1", "deliver vote 0 -> 1", "discard vote 0 -> 1"];
      const discardReply = "discard vote-reply 1 -> 0";
      await type(page, "timeout 0");
      assert.match(await sentence(discard), /Server 1 never gets/);
      assert.match(await sentence(copy, discard), /One copy of 0's RequestVote/);
      assert.match(await sentence(copy, deliver, discard), /One copy of 0's repeated RequestVote/);
      assert.match(await sentence(deliver, discardReply), /the RPC of server 0 fails/);
      for (const earlier of [copy, "duplicate vote 0 -> 2"]) {
        assert.equal(/fails/.test(await sentence(earlier, deliver, discardReply)), earlier !== copy, earlier);
      }
      const afterTimeout = await sentence(deliver, "delay vote-reply 1 -> 0", "sleep 8s", discardReply);
      assert.match(afterTimeout, /The network drops 1's reply/);
    }));

  test("the animation makes moves until it is stopped", () => playing([], async page => {
    await page.keyboard.press("a");
    await page.waitForSelector("#move-2");
    await page.keyboard.press("a");
    await page.waitForSelector("#stop", { state: "detached" });
  }));

  test("a saved file runs, and the exit code tells what is wrong", async () => {
    const directory = `${ROOT}/raft/scenarios`, name = `browser-test-${process.pid}`, file = `raft/scenarios/${name}.txt`;
    try {
      await playing([], page => type(page, "timeout 0", "sleep 20ms", "start 0 x", `save ${name}`));
      const saved = readFileSync(`${ROOT}/${file}`, "utf8");
      for (const [more, code, said] of [
        ["", 0, /passes/], ["expect not leads 0", 1, /txt failed after.*txt:7/s], ["deliver vote 0 -> 9", 2, /txt:7: expected a server from 0 to 4/], ["start 1 y", 3, /txt:7: no verdict/],
      ] as const) {
        writeFileSync(`${ROOT}/${file}`, "\ufeff" + saved + more, code === 0 ? "utf16le" : "utf8");
        const ran = run("play", file);
        assert.match(ran.stdout + ran.stderr, said);
        assert.equal(ran.status, code);
        const tested = spawnSync("cargo", ["test", "-p", "raft", "--test", "suite", "own_scenarios"], { cwd: ROOT });
        assert.equal(tested.status, code === 1 || code === 2 ? 101 : 0);
      }
    } finally {
      rmSync(`${ROOT}/${file}`, { force: true });
      if (existsSync(directory) && readdirSync(directory).length === 0) rmdirSync(directory);
    }
  });

  test("the command on a run's page takes that run over", async () => {
    const paths = run("replay", "churn_unreliable_2C", "3").stdout;
    const path = (label: string) => new RegExp(`^${label}.*?: (.*)$`, "m").exec(paths)![1]!;
    const page = await browser.newPage();
    await page.goto(`file://${path("the timeline")}#n=3000`);
    const words = (await page.textContent("#take-over"))!.split(" "), at = Number(words.at(-1));
    await page.close();
    assert.ok(at > 2900 && at < 3000, words.join(" "));
    await playing(words.slice(3), async (page, { address }) => {
      const upTo = (lines: string[]) => lines.filter(line => (JSON.parse(line) as { n: number }).n <= at);
      assert.deepEqual(upTo(await eventsOf(address)), upTo(events(readFileSync(path("event by event"), "utf8"))));
      assert.ok(await page.locator("#messages button").count() > 0);
      await type(page, "restart all", "sleep 2000ms");
      assert.equal(await page.locator(".node.leader").count(), 1);
      assert.equal(await page.locator(".node.dead").count(), 0, "the test has stopped crashing servers");
    });
  });

  test("other hosts, other pages and other addresses are refused, and Ctrl-C ends all", () => playing([], async (_, { address, process }) => {
    const status = (url: string, headers: Record<string, string>) => new Promise(done => get(url, { headers }, answer => done(answer.resume().statusCode)));
    assert.equal(await status(address, {}), 200);
    assert.equal(await status(address, { host: "example.test" }), 403);
    assert.equal(await status(address + "view", { origin: "http://example.test" }), 403);
    assert.equal(await status(new URL("/view", address).href, {}), 403);
    process.kill("SIGINT");
    assert.deepEqual(await once(process, "exit"), [130, null]);
    await assert.rejects(fetch(address));
  }));

  async function choose(page: Page, target: string, label: string, trouble?: string) {
    await page.click(target);
    if (trouble !== undefined) await page.selectOption("#trouble", trouble);
    assert.deepEqual(await illegible(page), [], label);
    await page.locator("#menu").getByRole("button", { name: label, exact: true }).click();
    await idle(page);
    assert.equal(await page.locator("#notice.refused").count(), 0, `${label}: ${await page.innerText("#notice")}`);
  }

  test("a key/value service is played by clicks and by keys", () => playing(["3A"], async page => {
    await choose(page, "#client-A", "append", "hold reply");
    assert.match(await page.innerText("#client-A"), /append\(k, x\).*reply held/s);
    assert.match(await page.innerText(".logs"), /A: append\(k, x\)/);
    assert.match(await page.innerText(".events .basis"), /inferred/);
    await choose(page, ".disc.leader", "Cut the leader off");
    assert.equal(await page.locator(".replica.cut").count(), 1);
    await choose(page, ".cut .disc", "Connect all servers that are cut off");
    await choose(page, ".team .title", "Restart all its servers");
    await press(page, ["l"], ["B"]);
    assert.deepEqual(await barriers(page), []);
    await page.keyboard.press("Enter");
    await idle(page);
    assert.match(await page.innerText(".history"), /clerk B\s+get\(k\).*"x"/s);
    await press(page, ["u"]);
    assert.doesNotMatch(await page.innerText(".history"), /clerk B/);
    assert.deepEqual([await illegible(page), await barriers(page)], [[], []]);
  }));

  test("an append happens twice on a correct service only if a new clerk repeats it", () => playing(["--exercise", "append-twice"], async page => {
    assert.match(await page.innerText("h1"), /Make an append happen twice/);
    await choose(page, "#client-A", "append", "drop link");
    await choose(page, "#client-B", "get");
    assert.equal(await page.locator("#milestones .done").count(), 2);
    await type(page, "append B k x");
    await type(page, "get B k");
    assert.match(await page.innerText("h1"), /Goal reached/);
    assert.deepEqual([await illegible(page), await barriers(page)], [[], []]);
  }));

  for (const [lab, first, second] of [["4B", 100, 101], ["5C", 1, 2]] as const) {
    test(`a shard of lab ${lab} is moved by clicks`, () => playing([lab], async page => {
      const group = (id: number) => `.team[aria-label="group ${id}"]`;
      await choose(page, "#client-A", "put");
      assert.equal(await page.locator(group(second)).count(), 0);
      await choose(page, "#client-X", `Let group ${second} join`);
      await choose(page, "#client-A", "get");
      const [from, to] = await page.locator(`${group(first)} .holding`).count() > 0 ? [first, second] : [second, first];
      await choose(page, `${group(to)} .title`, "Move the shard with k here");
      assert.match(await page.innerText(".unplaced"), /: k$/);
      assert.match(await page.innerText(".logs"), new RegExp(`from group ${from}`));
      await choose(page, `${group(to)} .title`, "Crash all its servers");
      await choose(page, "#client-A", "get");
      assert.match(await page.innerText(".history tr >> nth=-1"), /get\(k\).*no result/s);
      await choose(page, `${group(to)} .disc >> nth=0`, "Restart all servers that are down");
      assert.match(await page.innerText(".history tr >> nth=-1"), /get\(k\).*"x"/s);
      assert.match(await page.innerText(group(to)), /key k, in shard.*get\(k\) → "x"/s);
      assert.deepEqual([await illegible(page), await barriers(page)], [[], []]);
    }));
  }

  test("a clerk's menu takes its words as they are typed, or refuses them", () => playing(["3A"], async page => {
    const enter = async (key: string, value: string, last: string) => {
      await page.click("#client-A");
      await page.fill("#key", key);
      await page.fill("#value", value);
      await page.press(last, "Enter");
      await idle(page);
    };
    for (const [key, value, wrong] of [["", "hello", "“”"], ["my key", "x", "“my key”"], ["k", "a#b", "“a#b”"], ["k", "A", "`A`"]] as const) {
      await enter(key, value, "#value");
      assert.ok((await page.innerText("#notice.refused")).includes(wrong), wrong);
    }
    await enter("j", "hello", "#value");
    await enter("j", "not used", "#key");
    assert.match(await page.innerText("#move"), /1\s+Clerk A begins put\(j, hello\).*2\s+Clerk A begins get\(j\)/s);
    assert.match(await page.innerText(".holding"), /get\(j\) → "hello"/);
  }));

  test("a fault hits the follower that was clicked", () => playing(["3A"], async page => {
    for (const position of [0, 1]) {
      const id = await page.locator(".disc:not(.leader)").nth(position).getAttribute("id");
      await choose(page, `#${id}`, "Crash it");
      assert.equal(await page.getAttribute(".disc.dead", "id"), id);
      await press(page, ["u"]);
    }
  }));

  test("a key is drawn only where a group has answered for it, and every key is counted", () => playing(["4B"], async page => {
    const holders = () => page.locator(".team:has(.holding:has-text('key k,'))").evaluateAll(all => all.map(team => team.ariaLabel));
    await type(page, "put A k x", "put A a y", "put A b z", "put A c u");
    assert.match(await page.innerText(".team[aria-label='group 100']"), /key c,.*1 more/s);
    assert.match(await page.innerText(".logs"), /put\(c, u\)/);
    await type(page, "join-group X 101", "join-group X 102", "move-shard X k 100", "get A k");
    assert.deepEqual(await holders(), ["group 100"]);
    // The test never learns of this configuration.
    await type(page, "move-shard X k 101 and drop link", "sleep 1s");
    assert.deepEqual(await holders(), []);
    assert.match(await page.innerText(".unplaced"), /\bk\b/);
    await type(page, "get B k");
    assert.deepEqual(await holders(), ["group 101"]);
    const newest = (await page.locator(".history tr >> nth=-1").boundingBox())!;
    assert.ok(newest.y + newest.height <= (await page.locator(".footer").boundingBox())!.y);
    assert.deepEqual([await illegible(page), await barriers(page)], [[], []]);
  }));

  test("the shard controller is played by clicks", () => playing(["4A"], async page => {
    await choose(page, "#client-A", "Let group 100 join");
    await choose(page, "#client-B", "Let group 101 join", "drop reply");
    await choose(page, "#client-A", "Let group 100 leave");
    assert.match(await page.innerText(".configurations tr >> nth=-1"), /^3(\s+101){10}$/);
  }));
});
