// The invariants of every page, checked on recorded logs:
//
// 1. A value without the mark "inferred" is the server's true one.
// 2. The picture has the message that the headline is about.
// 3. Headline, picture and changes show one moment, and only a wrong action "goes wrong".
import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { App } from "../src/app.ts";
import { bandsOf, hasInferredBands } from "../src/bands.ts";
import { parse } from "../src/log.ts";
import { type Run, type Value, modelOf } from "../src/model.ts";
import { ownEffects, serverAt } from "../src/moment.ts";
import { framesOf, framesOfMoves } from "../src/scene/frames.ts";
import { basisOf } from "../src/scene/list.ts";
import { eventBeforeInstant } from "../src/witness.ts";
import { callOf, stepSentence } from "../src/words.ts";
import { type Statement, ofFailure, ofTimeline } from "./openings.ts";
import { Script } from "./script.ts";

const stored = (path: string): string => gunzipSync(readFileSync(path)).toString();
const runOf = (log: string): Run => modelOf(parse(log));
/** Runs of students' mistakes. Those that end in `-hidden` have the true variables in lines that the page ignores. */
const recorded = (name: string): string => stored(`tests/logs/cases/${name}.ndjson.gz`);
const without = (log: string, kind: string): string => log.split("\n").filter(line => !line.startsWith(`{"kind":"${kind}"`)).join("\n");

const LOGS = ["tests/logs", "tests/logs/cases", "tests/logs/services", "../../docs/runs"].flatMap(folder =>
  readdirSync(folder).filter(name => name.endsWith(".gz")).map(name => ({ name: `${folder}/${name}`, log: stored(`${folder}/${name}`) })));
const FAILURES = LOGS.map(({ name, log }) => ({ name, run: runOf(log) })).filter(({ run }) => run.failure);

const changesOf = ({ changes }: Statement): string[] => changes.map(({ server, name, before, now }) => `${server} ${name}: ${before.text} -> ${now.text}`);

/** The values that differ from the true variables at the moments at which those were read, each with its mark. */
function departures(log: string): { value: Value; isMarked: boolean }[] {
  const shown = runOf(log), truth = runOf(log.replaceAll('"hidden-variables"', '"variables"'));
  return truth.servers.flatMap(server => server.own.steps.flatMap(step => {
    const real = serverAt(truth, server, step, false), seen = serverAt(shown, shown.servers[server.number]!, step);
    return (["role", "term", "voted_for", "commit"] as const).filter(value => !real.inferred[value] && real[value] !== seen[value])
      .map(value => ({ value, isMarked: seen.inferred[value] }));
  }));
}

test("a value that differs from the server's true one is marked as inferred", () => {
  for (const { name, log } of LOGS) {
    const hidden = log.replaceAll('{"kind":"variables"', '{"kind":"hidden-variables"');
    assert.deepEqual(departures(hidden).filter(({ isMarked }) => !isMarked), [], name);
  }
  // This voter stays in its old term, which its messages do not show.
  assert.ok(departures(recorded("vote-in-old-term-hidden")).some(({ value }) => value === "term"));
});

test("without variables, only an answer of `state` and an applied entry count as observed", () => {
  for (const { name, log } of LOGS) {
    const run = runOf(without(log, "variables"));
    for (const server of run.servers.filter(({ raft }) => raft)) for (const step of server.state.steps) {
      const { inferred, alive } = serverAt(run, server, step), said = server.said.at(step);
      assert.ok(inferred.voted_for && inferred.log && inferred.commit, name);
      assert.deepEqual([inferred.term, inferred.role], [!said, alive && !said?.is_leader], name);
    }
  }
});

test("an answer of `state` replaces the inferred term, until the next message or for a millisecond", () => {
  const script = new Script(2), term = (): [unknown, boolean] => {
    const run = runOf(script.text), now = serverAt(run, run.servers[0]!, run.times.length - 1);
    return [now.term, now.inferred.term];
  };
  const request = script.send(1, 0, "RequestVote", { term: 5 });
  script.state(0, { term: 5 }).line("says", { server: 0, term: 4, is_leader: false });
  assert.deepEqual(term(), [4, false]);
  script.deliver(request);
  assert.deepEqual(term(), [5, true]);
  script.line("says", { server: 0, term: 3, is_leader: false }).wait(1001).line("phase", { title: "later" });
  assert.deepEqual(term(), [5, true]);
});

test("a variable that `inspect` leaves out is inferred, and not shown as empty", () => {
  const script = new Script(1).state(0, { term: 1, last: 1, commit: 1 }).also("log", { server: 0, from: 1, entries: [[1, 1, "`a`"]] });
  const run = runOf(script.also("variables", { n: script.n + 1, server: 0, current_term: 2 }).text), now = serverAt(run, run.servers[0]!, 0);
  assert.deepEqual([now.term, now.last, now.commit], [2, 1, 1]);
  assert.deepEqual([now.inferred.term, now.inferred.log, now.inferred.commit, now.inferred.role], [false, true, true, true]);
});

test("a lane has the role of the variables, whatever the messages imply", () => {
  const script = new Script(1).wait(5000).line("phase", { title: "sends" }).state(0, { role: "leader", term: 2 });
  const lastBand = (): unknown[] => {
    const run = runOf(script.text), { role, inferred } = bandsOf(run, run.servers[0]!).at(-1)!;
    return [role, inferred.role];
  };
  assert.deepEqual(lastBand(), ["leader", true]);
  script.also("variables", { n: script.n + 1, server: 0, current_term: 2, role: "follower" });
  assert.deepEqual(lastBand(), ["follower", false]);
});

test("variables that come late in an action leave no gap in the lanes or in the timeline's changes", () => {
  const run = runOf(recorded("late-append")), { step, since, finding } = new App(run);
  assert.equal(hasInferredBands(run), false);
  assert.deepEqual(bandsOf(run, run.servers[0]!).map(({ role }) => role), ["follower", "candidate", "leader"]);
  assert.deepEqual(ownEffects(run.servers[finding!.server!]!, step, since), ["log ends at 3, in term 1 \u2192 ends at 2, in term 1"]);
});

test("both tabs have the message that a wrong action names, or else the last one of a failure's evidence", () => {
  let checked = 0;
  for (const { name, run } of FAILURES.filter(({ run }) => run.log.head.cast.length === 0)) {
    const last = run.failure!.evidence.flatMap(step => run.about.get(step) ?? []).at(-1)?.line.id;
    const id = run.diagnosis?.line.wrong_step ? run.diagnosis.line.message : last;
    if (id === undefined) continue;
    for (const tab of [ofFailure(run), ofTimeline(run)]) assert.equal(tab.messages[0], id, `${name}, ${tab.tab}`);
    checked++;
  }
  assert.ok(checked >= 3, `only ${checked} logs name a message`);
});

test("a deposed leader's AppendEntries is drawn, although it has not arrived or is lost", () => {
  const log = recorded("deposed-leader"), run = runOf(log);
  const { line, fate } = run.messages.findLast(message => message.line.type === "AppendEntries")!;
  assert.deepEqual([line.term, fate], [2, "on its way"]);
  const lost = log.replace(new RegExp(`"kind":"hold"(.*"id":${line.id})\\}`), '"kind":"drop"$1,"why":"Loss"}');
  assert.equal(runOf(lost).messages.at(-1)!.fate, "dropped");
  for (const text of [log, lost]) assert.ok(ofFailure(runOf(text)).messages.includes(line.id));
});

test("a service's picture has the answer that its headline is about", () => {
  const run = runOf(stored("tests/logs/services/3a-waiter.ndjson.gz")), { messages } = ofFailure(run);
  const drawn = run.messages.filter(({ line }) => messages.includes(line.id));
  assert.ok(drawn.some(({ operation, to }) => operation?.line.op === "put" && to === run.diagnosis!.line.server));
});

test("a service's mark is on the server that the finding's sentence is about, wherever its location ran", () => {
  const lines = stored("tests/logs/services/3a-waiter.ndjson.gz").trim().split("\n").map(line => JSON.parse(line));
  const diagnosis = lines.find(line => line.kind === "diagnosis"), answering: number = diagnosis.server;
  const markOf = (text: string): number | undefined => {
    Object.assign(diagnosis, { text, sentence: text, server: (answering + 1) % 3 });
    return ofFailure(runOf(lines.map(line => JSON.stringify(line)).join("\n"))).marked?.server;
  };
  assert.deepEqual([`no result: server ${answering} got the put`, "the get lacks the put"].map(markOf), [answering, undefined]);
});

test("a worker's failure shows its own call, and an activity has its own time", () => {
  const script = new Script(3), call = (worker: number) => {
    const request = script.send(worker, 0, "next_task", { text: "None" });
    script.wait(1000).deliver(request);
    return request;
  };
  const own = call(1), other = call(2), event = script.n + 1;
  script.also("activity", { n: event, server: 1, name: "a map task" }).wait(50_000);
  call(2);
  const rows = [{ event, text: "worker 1: a map task" }];
  const log = script.line("failure", { text: "no file", server: 1, rows, focus: { calls: [own.call, other.call] } }).end(false).text;
  const run = { ...runOf(log), raft: false };
  assert.equal(ofFailure(run).messages[0], own.id);
  assert.equal(framesOf(run)[0]!.label, "0.002 s");
});

test("a check of the history fails at its own time, and not at that of the wrong answer", () => {
  const script = new Script(1).line("op", { id: 0, client: "a", op: "get", key: "k" }).line("op-end", { id: 0, value: "x" }).wait(2_000_000);
  const run = runOf(script.line("failure", { text: "not linearizable", core: [0] }).end(false).text);
  assert.deepEqual([run.failure!.core.length, framesOf(run).at(-1)!.label], [1, "2.000 s"]);
});

test("an operation without a key gets no empty argument", () => {
  const script = new Script(1).line("op", { id: 0, client: "a", op: "ping", key: "" }).line("op", { id: 1, client: "b", op: "get", key: "" });
  assert.deepEqual([...runOf(script.end(true).text).operations.values()].map(operation => callOf(operation)), ["ping()", 'get("")']);
});

test("both tabs show a wrong action with the variables that it has left, and mark its server", () => {
  const actions = FAILURES.filter(({ run }) => run.diagnosis?.line.wrong_step && run.servers.some(server => server.own.last));
  assert.ok(actions.length >= 5);
  for (const { name, run } of actions) {
    const { server, event } = run.diagnosis!.line, lines = run.log.lines.filter(line => line.kind === "variables" && line.server === server && line.n <= event!);
    const own = Object.assign({}, ...lines);
    for (const { servers, marked, tab } of [ofFailure(run), ofTimeline(run)]) {
      const { term, commit, log } = servers[server!]!;
      assert.deepEqual([term.value, commit.value, log.value, marked?.server], [own.current_term, own.commit_index, own.log, server], `${name}, ${tab}`);
    }
  }
});

test("a deletion is not hidden by an append at the same instant", () => {
  const script = new Script(2), read = (last: number) => script.also("variables", { n: script.n + 1, server: 1, current_term: 1, log: [[last, 1]] });
  const append = (count: number) => script.send(0, 1, "AppendEntries", { term: 1, prev_log_index: 0, prev_log_term: 0, leader_commit: 0, count });
  read(1);
  const late = append(5), long = append(6);
  script.wait(1000).deliver(long).reply(long, { term: 1, success: true });
  read(6).deliver(late).reply(late, { term: 1, success: true });
  read(5).line("diagnosis", { text: "deleted entry 6", wrong_step: true, server: 1, event: script.n + 1 }).also("failure", { text: "lost" });
  const opening = ofFailure(runOf(script.end(false).text));
  assert.deepEqual([changesOf(opening), opening.messages[0]], [["1 log: ends at 6, in term 1 -> ends at 5, in term 1"], late.id]);
});

test("only an action with right inputs goes wrong", () => {
  const log = recorded("late-append"), { marked } = ofFailure(runOf(log));
  assert.equal(marked?.label, "goes wrong");
  assert.equal(ofFailure(runOf(log.replace('"wrong_step":true', '$&,"symptom":true'))).marked?.label, "the bug shows here");
  assert.deepEqual(ofFailure(runOf(recorded("deposed-leader-hidden"))).marked, { server: 0, label: "the bug shows here" });
});

test("the teardown after a test is no crash", () => {
  const log = recorded("lock-held"), run = runOf(log), roles = (text: string) => ofFailure(runOf(text)).servers.map(({ role }) => role.value);
  assert.ok(!roles(log).includes("dead"));
  assert.equal(stepSentence(run, run.numbers.lastIndexOf(run.teardown)), "the test is over, and shuts server 0 down");
  assert.deepEqual(roles(log.replace(/"teardown":\d+,/, "")), ["dead", "dead", "dead"]);
});

test("the effects of Raft's moves are observed, so no note calls them inferred", () => {
  const { flawed } = JSON.parse(stored("../../staff/mutants/lessons/figure-8.json.gz")) as { flawed: string };
  const run = runOf(flawed), frames = framesOfMoves(run, true);
  assert.ok(frames.some(({ effects }) => effects?.length));
  assert.deepEqual(basisOf(run, frames), []);
});

// Regression test: such an action got the time of the log's first event, and its server was marked there.
test("a wrong action that the log has left out gets no time and no mark", () => {
  const opening = (event: number) => {
    const script = new Script(3, { left_out: 2 }).wait(5_000_000);
    script.line("diagnosis", { text: "first wrong action: server 1 erred", wrong_step: true, server: 1, event });
    const run = runOf(script.also("failure", { text: "no agreement" }).end(false).text);
    return [framesOf(run)[0]!.label.startsWith("<"), ofFailure(run).marked?.server, ofTimeline(run).marked?.server];
  };
  assert.deepEqual(opening(1), [true, undefined, undefined]);
  assert.deepEqual(opening(2), [false, 1, 1]);
});

/** Server 1 sends event 4, and steps down without an event after `pause`. The wrong action has ended at the time `at`. */
function silentStepDown(pause: number, at: number): Run {
  const script = new Script(3), read = (fields: object) => script.also("variables", { n: script.n + 1, server: 1, ...fields });
  read({ current_term: 1, role: "leader" });
  script.wait(5000).send(1, 0, "AppendEntries", { term: 1 });
  read({ commit_index: 1 });
  script.wait(pause);
  read({ role: "follower" });
  script.wait(50_000).send(0, 2, "RequestVote", { term: 2 });
  script.line("diagnosis", { text: "first wrong action: server 1 erred", wrong_step: true, server: 1, event: script.n, at });
  return runOf(script.also("failure", { text: "no agreement" }).end(false).text);
}

// Regression test: a leader stepped down on a timeout, and the page showed that at the event before, 100 ms too early.
test("an action without an event has a moment of its own", () => {
  const openings = (run: Run) => [ofFailure(run), ofTimeline(run)].map(({ t, servers }) => `${servers[1]!.role.value} at ${t}`);
  assert.deepEqual(openings(silentStepDown(100_000, 5000)), ["leader at 5000", "leader at 5000"]);
  assert.deepEqual(openings(silentStepDown(100_000, 105_000)), ["follower at 105000", "follower at 105000"]);
  assert.deepEqual(openings(silentStepDown(200, 5200)), ["follower at 5200", "follower at 5200"]);
});

test("a silent step has a sentence and an address, and is not taken for the next event", () => {
  const run = silentStepDown(100_000, 105_000), app = new App(run), { step } = app, address = app.address();
  assert.equal(stepSentence(run, step), "server 1 changes its variables");
  app.goTo("#n=5");
  assert.deepEqual([app.step, eventBeforeInstant(run, app.step)], [step + 1, 4]);
  app.goTo(address);
  assert.equal(app.step, step);
});
