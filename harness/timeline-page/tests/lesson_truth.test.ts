// Compares the caption, the picture, the panel and the answer at every move of every lesson, in both of its runs.
//
// They have different sources. The harness writes captions from what it sees of the servers, the logs and stores come
// from the probes, and a Raft's variables from its `inspect`.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { inflateSync } from "node:zlib";
import { type Lesson, recorded } from "../src/lesson/contents.ts";
import type { Run } from "../src/model.ts";
import { serverAt } from "../src/moment.ts";
import { areOwnChanges, valuesOf } from "../src/scene/differences.ts";
import type { Frame } from "../src/scene/frames.ts";
import { withMark } from "../src/scene/lesson_mark.ts";
import { basisOf } from "../src/scene/list.ts";
import { isService } from "../src/service/lab.ts";
import { EXPECTED } from "./lesson_answers.ts";
import { pictureOf } from "./picture_in_words.ts";

const LESSONS = [...readFileSync("../../docs/lessons/player.html", "utf8").matchAll(/data-lesson="([^"]+)"[^>]*>([^<]*)/g)]
  .map(([, name, packed]) => ({ name: name!, lesson: JSON.parse(inflateSync(Buffer.from(packed!, "base64")).toString()) as Lesson }));

/** The server or group that a caption begins with, and the words of a pattern's groups. */
type Words = [actor: string, ...groups: string[]];

/** A pattern for this index or a later one. No log of a lesson has 100 entries. */
const atLeast = (index: string): string => `(${Array.from({ length: 100 }, (_, more) => Number(index) + more).join("|")})`;

/** What a caption may say, and the row that the picture must then have. */
const CLAIMS: [RegExp, (words: Words) => string][] = [
  [/(?:applies|stores| and) (\w) at index (\d+)/g, ([server, name, index]) => `^${server} .* log.* ${index}:${name}\\b`],
  // A failure ends the captions at the first wrong command, but the server has been handed the later ones too.
  [/(?:applies|applies .* and) \w at index (\d)$/g, ([server, index]) => `^${server} .* applied [${index}-9] `],
  [/commits and applies .*index (\d+)$/g, ([server, index]) => `^${server} .* commit ${index} `],
  [/deletes (\w) at index (\d+)/g, ([server, name, index]) => `^${server} .* ${index}:-${name}\\b`],
  [/replaces .* with (\w).*? index (\d+)/g, ([server, name, index]) => `^${server} .* ${index}:${name}\\b`],
  [/its log keeps (\w)/g, ([server, name]) => `^${server} .* \\d+:${name}\\b`],
  [/has lost (\w)$/g, ([server, name]) => `^${server} .* \\d+:-${name}\\b`],
  [/has lost its snapshot/g, ([server]) => `^${server} .* snapshot lost `],
  [/has lost its vote/g, ([server]) => `^${server} .* vote null `],
  [/installs the snapshot/g, ([server]) => `^${server} .* snapshot [1-9]`],
  [/commitIndex (?:to|at) (\d+)/g, ([server, index]) => `^${server} .* commit ${index} `],
  [/nextIndex for server (\d) (?:to|at) (\d+)/g, ([, follower, index]) => `^S${follower} .* next ${index} `],
  [/(?:becomes|remains) a (\w+) in term (\d+)/g, ([server, role, term]) => `^${server} ${role} term ${term} `],
  [/(?:is back in|adopts) term (\d+)/g, ([server, term]) => `^${server} \\w+ term ${term} `],
  [/steps down/g, ([server]) => `^${server} (follower|candidate) `],
  [/^server \d crashes$/g, ([server]) => `^${server} dead `],
  [/gets the command (\w)$/g, ([server, name]) => `^${server} leader .*:${name}$`],
  [/acts as the leader of term (\d+)/g, ([server, term]) => `^${server} of .* leader term ${term} `],
  [/\b(get|put|append)\b.* is committed(?: again)? at index (\d+)/g, ([, operation, index]) => ` ${index}:\\w: ${operation}\\(`],
  [/is committed(?: again)? at index (\d+)/g, ([, index]) => ` commit ${atLeast(index!)} `],
  [/^group \d+ commits .* at index (\d+)/g, ([group, index]) => ` of ${group} .* commit ${atLeast(index!)} `],
  [/commits .*?\b(get|put|append)\b.* at index (\d+)/g, ([group, operation, index]) => ` of ${group} .* ${index}:\\w: ${operation}\\(`],
  [/commits the shard with \w at index (\d+)/g, ([group, index]) => ` of ${group} .* ${index}:install shard`],
  [/(put|append) enters the log of server (\d) at index (\d+)/g, ([, operation, server, index]) => `^S${server} .* ${index}:\\w: ${operation}\\(`],
  [/^the get returns ("\w+")/g, ([, value]) => `= ${value}`],
];

function patternsOf(caption: string): RegExp[] {
  const actor = /^(server|group) \d+/.exec(caption)?.[0].replace("server ", "S") ?? "";
  return CLAIMS.flatMap(([words, row]) => [...caption.matchAll(words)].map(([, ...groups]) => new RegExp(row([actor, ...groups]))));
}

const unmet = (patterns: RegExp[], rows: string[]): string[] =>
  patterns.filter(pattern => !rows.some(row => pattern.test(row))).map(pattern => `no row is ${pattern}:\n${rows.join("\n")}`);

/** The rows that a Raft's panel and its own variables call for. */
function patternsOfServers(run: Run, { step }: Frame): RegExp[] {
  return run.servers.filter(server => server.alive.at(step)).flatMap(server => {
    const panel = valuesOf(run, server, step), probed = server.state.at(step)!;
    const log = panel.get("log")!.text.replace("empty", "").split(" ").filter(Boolean).map(name => ` \\d+:${name}`).join("");
    const snapshot = /\d+/.exec(panel.get("snapshot")!.text)?.[0] ?? "(0|lost)";
    return [
      new RegExp(`^S${server.number} .* snapshot ${snapshot} .*log${log}( \\d+:-\\w+)*$`),
      new RegExp(`^S${server.number} ${probed.role} term ${probed.term} vote ${probed.voted_for} commit ${probed.commit} `),
    ];
  });
}

function faultsOf(run: Run, frame: Frame, frames: Frame[]): string[] {
  const rows = pictureOf(run, frame, frames), captions = [frame.text, ...frame.effects ?? []];
  const isInferred = run.servers.some(server => Object.values(serverAt(run, server, frame.step).inferred).includes(true)
    || !areOwnChanges(run, server, frame) || !isService(run) && [...valuesOf(run, server, frame.step).values()].some(value => value.isInferred));
  return [
    ...isInferred || basisOf(run, frames).length > 0 ? ["a value is inferred"] : [],
    ...captions.filter(caption => /\bwould\b/.test(caption)).map(caption => `a caption tells of another run: ${caption}`),
    ...rows.filter(row => row.includes("?")).map(row => `an entry has no name: ${row}`),
    ...unmet([...captions.flatMap(patternsOf), ...isService(run) ? [] : patternsOfServers(run, frame)], rows),
  ];
}

test("at every move of every lesson, the picture shows what the caption and the panel say, and infers nothing", () => {
  const faults = LESSONS.flatMap(({ name, lesson }) => (["flawed", "corrected"] as const).flatMap(tab => {
    const { run, frames } = recorded(lesson, lesson[tab]);
    return frames.flatMap(frame => faultsOf(run, frame, frames).map(fault => `${name}, ${tab}, move ${frame.label}: ${fault}`));
  }));
  assert.deepEqual(faults, []);
});

test("the store of configurations shows the next one until it is published or replaced", () => {
  const { lesson } = LESSONS.find(({ name }) => name === "losing-controller")!, { run, frames } = recorded(lesson, lesson.flawed);
  const showsNext = (frame: Frame): boolean => pictureOf(run, frame, frames).some(row => /unpublished configuration 3 .*assigns k to 1/.test(row));
  assert.deepEqual(frames.filter(showsNext).map(({ label }) => label), ["4"]);
});

test("each kind of claim occurs in a lesson", () => {
  const captions = LESSONS.flatMap(({ lesson }) => [lesson.flawed, lesson.corrected].flatMap(log => recorded(lesson, log).frames))
    .flatMap(({ text, effects = [] }) => [text, ...effects]);
  assert.deepEqual(CLAIMS.filter(([words]) => !captions.some(caption => caption.match(words))), []);
});

test("each lesson marks the party that breaks its rule, and its picture shows the right answer", () => {
  assert.deepEqual(LESSONS.map(({ name }) => name).sort(), Object.keys(EXPECTED).sort());
  const faults = LESSONS.flatMap(({ name, lesson }) => {
    const { mark, answer, after, rows } = EXPECTED[name]!, { run, frames } = recorded(lesson, lesson.flawed);
    const marks = withMark(run, frames).filter(({ kind }) => kind === "wrong"), right = lesson.choices[lesson.right]!.text;
    const isMarked = marks.length === 1 && marks[0]!.moves.includes(mark[0]) && (marks[0]!.faulty ?? marks[0]!.faultyClient) === mark[1];
    return [
      ...isMarked ? [] : ["its mark is elsewhere"], ...right.startsWith(answer) ? [] : [`its answer is: ${right}`],
      ...unmet(rows, pictureOf(run, frames.find(({ moves }) => moves.includes(after))!, frames)),
    ].map(fault => `${name}: ${fault}`);
  });
  assert.deepEqual(faults, []);
});

test("a picture that contradicts its caption is found", () => {
  const spoilt = (name: string, old: string, young: string): string => {
    const { lesson } = LESSONS.find(found => found.name === name)!, { run, frames } = recorded(lesson, lesson.flawed.replaceAll(old, young));
    return frames.flatMap(frame => faultsOf(run, frame, frames)).join();
  };
  assert.match(spoilt("repeated-append", '[3,1,"`y`"]', '[3,1,"`z`"]'), /no row is .* 3:y/);
  assert.match(spoilt("repeated-append", '[3,1,"`y`"]', "[3,1,null]"), /an entry has no name/);
  assert.match(spoilt("saved-snapshot", '"snapshot_lost":true', '"snapshot_lost":false'), /no row is .* snapshot lost/);
  assert.match(spoilt("answer-after-apply", '"the append returns"', '"the append is committed at index 1"'), /no row is \/ commit \(1\|/);
  assert.match(spoilt("answer-after-apply", '"the append returns"', '"a get would return x"'), /tells of another run/);
  assert.match(spoilt("table-moves", '{"k":"xyx"}', '{"k":"xy"}'), /no row is .*"xyx"/);
});
