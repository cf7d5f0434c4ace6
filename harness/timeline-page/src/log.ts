// The lines of an event log, as harness/failure-report/event-log.md defines them, and their parser.
//
// The parser trusts no input. It counts and skips lines that are not JSON objects or lack a required field. It ignores
// kinds and fields of later versions, as the definition asks.

import { nameClerks } from "./clerks.ts";
import { type Bilingual, tr } from "./language.ts";

/** The number of a server, or the name of another party. */
export type Party = number | string;
/** A number, or its digits as a string if JavaScript would round it. */
export type Numeral = number | string;
/** Index, term, and command as text. The command is `null` if only the term is known. A configuration also has its members. */
export type Entry = [index: Numeral, term: Numeral, command: string | null, members?: number[]];
/** The last index and the term of a series of entries with one term. */
export type Series = [last: Numeral, term: Numeral];
export type Role = "follower" | "candidate" | "leader" | "dead";

/** The part that a server plays in its lab. */
export interface Actor { name: string; group?: string | null; raft?: boolean }

export interface Head {
  test: string; seed: string; build: string; time: string; servers: number; replay: string; left_out: number;
  /** The command that debugs the run. Empty for a run in real time, and in logs of earlier releases. */
  debug: string;
  /** The command that takes the run over, up to the number of the event. Empty if there is none. */
  play: string;
  /** The statements of a scenario before its first move, with `;` between them. Empty for a test. */
  setup: string;
  /** The relative address of the project's manual. Empty if the page is away from the project. */
  manual: string;
  /** One entry for each server. Empty in logs of earlier releases. */
  cast: Actor[];
  /** Whether the log is that of a lesson, in which the servers have logged their own state. Nothing in it is inferred. */
  probed: boolean;
}

/** The keys of one shard, or of a store without shards, and the numbers of the clerks in their table of requests. */
export interface Part {
  values: Record<string, string>; versions?: Record<string, number>; clerks?: number[]; shard?: number; status?: "served" | "outgoing" | "frozen";
}
/**
 * The state of a service on one server. `owners` has the group of each shard, and `awaited` the shards that have yet to
 * arrive. `next` is a configuration that is stored, but not published.
 */
export interface Store {
  parts: Part[]; configuration?: number; owners?: number[]; awaited?: number[]; next?: { configuration: number; owners: number[] };
}
/** What a command does that is no operation on a key. */
export interface Deed { does: string; shard?: number; configuration?: number; groups?: number[] }

/** A server's own variables, as its `inspect` shows them. */
export interface Variables {
  current_term: Numeral; voted_for: number | null; role: Role | null; votes: Numeral | null; commit_index: Numeral; last_applied: Numeral;
  next_index: Numeral[]; match_index: Numeral[]; snapshot: Series; log: Series[]; time_left: Numeral | null; notes: string;
}

interface Common { t: number; n: number }
export type Line = Common & (
  | { kind: "start"; server: number; life: number; state_bytes: number; snapshot_bytes: number }
  | { kind: "crash"; server: number; life: number; how: string }
  | { kind: "freeze" | "thaw"; server: number }
  | { kind: "links"; groups: number[][] }
  | SendLine
  | { kind: "deliver" | "hold" | "release"; id: number }
  | { kind: "drop"; id: number; why: string }
  | { kind: "duplicate"; id: number; of: number }
  | { kind: "delay"; id: number; by: number }
  | StateLine
  | { kind: "log"; server: number; from: Numeral; entries: Entry[] }
  | { kind: "lacks"; server: number; index: Numeral }
  | { kind: "save"; server: number; state_bytes: number; place: string }
  | { kind: "compact"; server: number; index: Numeral; term: Numeral }
  | { kind: "progress"; server: number; follower: number; next: Numeral; match: Numeral }
  | { kind: "apply"; server: number; index: Numeral; command: string }
  | { kind: "apply-snapshot"; server: number; index: Numeral; term: Numeral }
  | { kind: "accept"; server: number; index: Numeral; term: Numeral; command: string; members?: number[] }
  | { kind: "initial"; members: number[] }
  | { kind: "members"; server: number; members: number[] | null }
  | { kind: "ask"; server: number; request: string; target: number }
  | { kind: "refuse"; server: number; why: string }
  | { kind: "says"; server: number; term: Numeral; is_leader: boolean }
  | { kind: "activity"; lane?: string; server?: number; name: string | null }
  | { kind: "phase"; title: string }
  | { kind: "op"; id: number; client: string; op: string; key: string; value?: string; shard?: number }
  | { kind: "entry"; server: number; index: Numeral; term: Numeral; op?: number; shard?: number; sender?: number; own?: boolean; committed?: number } & Partial<Deed>
  | { kind: "store"; server: number } & Store
  | { kind: "snapshot"; server: number; event: number; index: Numeral }
  | { kind: "op-end"; id: number; value: string | null }
  | { kind: "variables"; server: number } & Partial<Variables>
  | { kind: "code"; move: number; server: number; functions: Listing[] }
  | { kind: "goal"; milestones: Milestone[] }
  | MoveLine
  | DiagnosisLine
  | LogLine
  | FailureLine
  | EndLine
);
export interface SendLine extends Common {
  kind: "send"; id: number; call: number; from: Party; to: Party; type: string; bytes: number; place?: string; more_fields?: boolean;
  term?: Numeral; last_log_index?: Numeral; last_log_term?: Numeral; vote_granted?: boolean;
  prev_log_index?: Numeral; prev_log_term?: Numeral; leader_commit?: Numeral; count?: number; entries?: Entry[];
  success?: boolean; last_included_index?: Numeral; last_included_term?: Numeral; data_bytes?: number;
  /** The content, as `Debug` prints it. */
  text?: string;
}
export interface StateLine extends Common {
  kind: "state"; server: number; role?: Role; term?: Numeral; voted_for?: number | null; leader?: number | null;
  commit?: Numeral; applied?: Numeral | null; first?: Numeral; last?: Numeral; snapshot_lost?: boolean;
}
export interface LogLine extends Common {
  kind: "line"; server?: number; thread: string; level: string; target: string; text: string;
}
/** The beginning of a move of a scenario. */
export interface MoveLine extends Common, Bilingual {
  kind: "move"; number: number; statement: string;
  /** The server that acts, and the `id` of the message that the move acts on. */
  server?: number; message?: number;
  /** The pairs of servers whose link is cut after the move. */
  cut?: number[][];
  /** The sentence that this move shares with the following ones, and the number of those moves in all. */
  group?: Bilingual & { moves: number };
  /** Whether the move could not be made. */
  skipped?: boolean;
  /** In a service: the client whose operation it begins, what happened until the next move, and whether the service first goes wrong in it. */
  client?: string; effects?: Bilingual[]; decisive?: boolean;
  reading?: Reading;
  /** In a lesson: the party that breaks the rule in this move. */
  breaker?: Party;
}
/** What new clerks have got from each group after a move, in a copy of the run. */
export interface Reading { impossible: boolean; answers: GroupAnswer[] }
export interface GroupAnswer { group?: number; key: string; result: string | null }
export interface Milestone extends Bilingual { done: boolean }
export type SourceLine = [number: number, text: string];
/** The lines of a function that ran. */
export interface Listing { file: string; function: string; lines: SourceLine[] }
export interface DiagnosisLine extends Common {
  kind: "diagnosis"; text?: string; wrong_step?: boolean; server?: number; event?: number; details?: string[]; fault?: string;
  sentence?: string; rule?: string; says?: string; says_zh?: string; paper?: string; demand?: string; lesson?: string;
  /** Whether the action's inputs may have been wrong already, and the `id` of the message that its code handled or made. */
  symptom?: boolean; message?: number;
  /** The time at which the wrong action ended. */
  at?: number;
  /** Why the variables are missing or were not used, and what to write. */
  advice?: Advice;
}
export interface Advice { text: string; kind?: string; reason?: string; lines?: string[] }
/** One of the few events that the report shows, in its words. */
export interface ReportRow { event: number; text: string; call?: number; marked?: boolean }
export interface FailureLine extends Common {
  kind: "failure"; text: string; place?: string; thread?: string; stuck?: string[]; rule?: string; says?: string; paper?: string; servers?: number[]; index?: Numeral;
  term?: Numeral; evidence?: number[]; core?: number[]; focus?: FocusFields; places?: Place[];
  labels?: { event: number; text: string }[]; rows?: ReportRow[]; lesson?: string; says_zh?: string; interleaving?: { turns: Turn[]; logged: string[] };
  /** The one of `servers` whose action it is about. */
  server?: number;
}
/** The lines that one of two overlapping handlers ran before the other one went on. */
export interface Turn { handler: number; lines: SourceLine[] }
/** A place in the student's code. */
export interface Place {
  at: string; function: string; did: string; basis?: string; call?: { occasion?: string; stop?: { event?: number } };
  /** Its line, and the lines around it. */
  line?: number; code?: SourceLine[];
}
export interface FocusFields {
  event?: number | null; subject?: string | null; calls?: number[]; raft?: boolean;
  repeats?: { call: number; times: number; event?: number; servers?: number }[];
}
export interface EndLine extends Common {
  kind: "end"; ok: boolean; events: number; lines: number; left_out: { events: number; lines: number };
  /** The first event after the test's body. */
  teardown?: number;
}
export type LineOf<K extends Line["kind"]> = Extract<Line, { kind: K }>;

export interface Log {
  head: Head;
  lines: Line[];
  /** Notes about the file for the reader: that it is incomplete, or that some lines could not be read. */
  notes: string[];
}

type Check = (value: unknown) => boolean;
const number: Check = v => typeof v === "number" && Number.isFinite(v);
const numeral: Check = v => number(v) || typeof v === "string" && /^\d+$/.test(v);
const text: Check = v => typeof v === "string";
const truth: Check = v => typeof v === "boolean";
const list: Check = Array.isArray;
const numbers: Check = v => Array.isArray(v) && v.every(number);
const party: Check = v => number(v) || text(v);
const entries: Check = v => Array.isArray(v) && v.every(e => Array.isArray(e) && numeral(e[0]) && numeral(e[1]) && (e[3] === undefined || numbers(e[3])));
const members: Check = v => v === null || numbers(v);
const groups: Check = v => Array.isArray(v) && v.every(numbers);
const optional = (check: Check): Check => v => v == null || check(v);
const listOf = (check: Check): Check => v => Array.isArray(v) && v.every(check);
const record = (fields: Record<string, Check>): Check => v => typeof v === "object" && v !== null
  && Object.entries(fields).every(([name, check]) => check((v as Record<string, unknown>)[name]));
const ifPresent = (check: Check): Check => v => v === undefined || check(v);
const series: Check = v => Array.isArray(v) && numeral(v[0]) && numeral(v[1]);
const sourceLines = listOf(v => Array.isArray(v) && number(v[0]) && text(v[1]));
const bilingual = { text, zh: ifPresent(text) };
const cast = listOf(record({ name: text, group: optional(text), raft: optional(truth) }));
const focus = optional(record({
  event: optional(number), subject: optional(text), calls: optional(numbers), raft: optional(truth),
  repeats: optional(listOf(record({ call: number, times: number, event: ifPresent(number), servers: ifPresent(number) }))),
}));

/** The required fields of each kind of line. All other fields are optional. */
const MUST: Record<Line["kind"], Record<string, Check>> = {
  start: { server: number, life: number },
  crash: { server: number },
  freeze: { server: number },
  thaw: { server: number },
  links: { groups },
  send: { id: number, call: number, from: party, to: party, type: text },
  deliver: { id: number },
  drop: { id: number, why: text },
  duplicate: { id: number, of: number },
  delay: { id: number, by: number },
  hold: { id: number },
  release: { id: number },
  state: { server: number },
  log: { server: number, from: numeral, entries },
  lacks: { server: number, index: numeral },
  save: { server: number, state_bytes: number, place: text },
  compact: { server: number, index: numeral, term: numeral },
  progress: { server: number, follower: number, next: numeral, match: numeral },
  apply: { server: number, index: numeral, command: text },
  "apply-snapshot": { server: number, index: numeral, term: numeral },
  accept: { server: number, index: numeral, term: numeral, command: text },
  initial: { members: numbers },
  members: { server: number, members },
  ask: { server: number, request: text, target: number },
  refuse: { server: number, why: text },
  says: { server: number, term: numeral, is_leader: truth },
  activity: { name: optional(text), lane: optional(text), server: optional(number) },
  phase: { title: text },
  op: { id: number, client: text, op: text, key: text, value: ifPresent(text), shard: ifPresent(number) },
  entry: {
    server: number, index: numeral, term: numeral, op: ifPresent(number), shard: ifPresent(number), sender: ifPresent(number), committed: ifPresent(number),
  },
  store: {
    server: number, parts: listOf(record({ values: record({}), clerks: ifPresent(numbers) })), owners: ifPresent(numbers), awaited: ifPresent(numbers),
    next: ifPresent(record({ configuration: number, owners: numbers })),
  },
  snapshot: { server: number, event: number, index: numeral },
  "op-end": { id: number, value: optional(text) },
  line: { thread: text, level: text, target: text, text },
  variables: {
    server: number, log: ifPresent(listOf(series)), snapshot: ifPresent(series), next_index: ifPresent(listOf(numeral)),
    match_index: ifPresent(listOf(numeral)), role: optional(text), time_left: optional(numeral),
  },
  move: {
    ...bilingual, number, statement: text, server: ifPresent(number), message: ifPresent(number), cut: ifPresent(groups),
    group: ifPresent(record({ ...bilingual, moves: number })), client: ifPresent(text), effects: ifPresent(listOf(record(bilingual))),
    reading: ifPresent(record({ impossible: truth, answers: listOf(record({ group: ifPresent(number), key: text, result: v => v === null || text(v) })) })),
  },
  code: { move: number, server: number, functions: listOf(record({ file: text, function: text, lines: sourceLines })) },
  goal: { milestones: listOf(record({ ...bilingual, done: truth })) },
  diagnosis: {
    event: optional(number), details: optional(listOf(text)), fault: optional(text), sentence: ifPresent(text),
    demand: ifPresent(text), symptom: ifPresent(truth), message: ifPresent(number), at: ifPresent(number),
    advice: ifPresent(record({ text, kind: ifPresent(text), reason: ifPresent(text), lines: ifPresent(listOf(text)) })),
  },
  failure: {
    text, server: ifPresent(number), labels: optional(listOf(record({ event: number, text }))),
    interleaving: ifPresent(record({ turns: listOf(record({ handler: number, lines: sourceLines })), logged: listOf(text) })),
    rows: ifPresent(listOf(record({ event: number, text, call: ifPresent(number) }))),
  },
  end: { ok: truth, teardown: ifPresent(number) },
};
const place = record({ at: text, function: text, did: text, line: ifPresent(number), code: ifPresent(sourceLines) });
/** The types of optional fields. */
const MAY: Record<string, Check> = {
  entries, place: text, thread: text, stuck: v => Array.isArray(v) && v.every(text), evidence: numbers, core: numbers, servers: v => number(v) || list(v), count: number, term: numeral, index: numeral,
  rule: text, says: text, says_zh: text, paper: text, lesson: text,
  places: v => Array.isArray(v) && v.every(place), members, first: numeral, last: numeral, commit: numeral, applied: v => v === null || numeral(v), text,
};

function readable(line: unknown): line is Line {
  if (typeof line !== "object" || line === null) return false;
  const fields = line as Record<string, unknown>;
  const kind = fields["kind"] as Line["kind"];
  const must = Object.hasOwn(MUST, kind) ? MUST[kind] : undefined;
  if (!must || !number(fields["t"]) || !number(fields["n"])) return false;
  for (const name in must) if (!must[name]!(fields[name])) return false;
  for (const name in MAY) if (fields[name] !== undefined && !MAY[name]!(fields[name])) return false;
  return true;
}

/** Parses a whole file. Throws an error if the file is not an event log. */
export function parse(file: string): Log {
  let at = file.indexOf("\n");
  if (at < 0) at = file.length;
  const head = parsed(file.slice(0, at)) as Record<string, unknown> | undefined;
  if (head?.["schema"] !== "raft-labs-event-log") throw new Error(tr`this is no event log of the Raft labs`);
  const notes: string[] = [];
  if (head["version"] !== 1) {
    notes.push(tr`The log is of version ${String(head["version"])}; this timeline reads version 1.`);
  }
  const lines: Line[] = [];
  const someAreLarge = LARGE.test(file);
  let unreadable = 0, rounded = false;
  while (at < file.length) {
    const end = file.indexOf("\n", at + 1);
    const json = file.slice(at + 1, end < 0 ? file.length : end);
    at = end < 0 ? file.length : end;
    if (json === "") continue;
    const line = parsed(someAreLarge ? exact(json) : json);
    if (readable(line)) {
      if (line.kind === "failure" && !focus(line.focus)) {
        delete line.focus;
        notes.push(tr`The focus of the failure could not be read.`);
      }
      nameClerks(line);
      lines.push(line);
      rounded ||= isRounded(line);
    } else if (!laterKind(line)) unreadable++;
  }
  if (unreadable === 1) notes.push(tr`1 line of the log could not be read and is not shown.`);
  if (unreadable > 1) notes.push(tr`${unreadable} lines of the log could not be read and are not shown.`);
  if (rounded) {
    const cause = tr`A server's log has indexes above 9,007,199,254,740,991.`;
    notes.push(`${cause} ${tr`Where it begins and ends is shown rounded; all other numbers have their digits.`}`);
  }
  if (lines.at(-1)?.kind !== "end") notes.push(tr`The recording of this run is incomplete: its end is missing.`);
  const string = (name: string) => typeof head[name] === "string" ? head[name] : "";
  const count = (name: string) => typeof head[name] === "number" ? head[name] : 0;
  // Read the seed as text, because a JavaScript number would round large seeds.
  const seed = /"seed":(\d+)/.exec(file.slice(0, 65536))?.[1] ?? "?";
  return {
    head: {
      test: string("test"), seed, build: string("build"),
      time: string("time"), servers: count("servers"), replay: string("replay"), debug: string("debug"), play: string("play"), left_out: count("left_out"),
      setup: string("setup"), manual: string("manual"), cast: cast(head["cast"]) ? head["cast"] as Actor[] : [], probed: head["probed"] === true,
    },
    lines, notes,
  };
}

/**
 * A number that JavaScript may round. A server can name any term, and an index that was computed as less than 0 becomes
 * a huge number.
 */
const LARGE = /[:[,]\d{16,}[,}\]]/;
/** A string, or such a number. Strings are matched too, so that digits inside them are left alone. */
const TEXT_OR_LARGE = /"(?:[^"\\]|\\.)*"|\d{16,}/g;

/** Turns large numbers into strings, which keep all digits. */
function exact(json: string): string {
  return json.replace(TEXT_OR_LARGE, part => part.startsWith('"') || Number.isSafeInteger(Number(part)) ? part : `"${part}"`);
}

/** Whether the line has large numbers that the page calculates with, and therefore rounds. */
function isRounded(line: Line): boolean {
  return line.kind === "log" ? typeof line.from === "string" : line.kind === "state" && (typeof line.first === "string" || typeof line.last === "string");
}

function parsed(json: string): unknown {
  try {
    // Only lines that contain such characters need the slow way.
    return INVISIBLE_IN_JSON.test(json) ? JSON.parse(json, (_, value: unknown) => typeof value === "string" ? visible(value) : value) : JSON.parse(json);
  } catch { return undefined; }
}

// Control characters, and characters that change the direction of the text after them.
const INVISIBLE = /[\0-\x08\x0b-\x1f\x7f-\x9f\u061c\u200b-\u200f\u2028-\u202e\u2060-\u2069\ufeff]/g;
const INVISIBLE_IN_JSON = /[\x7f-\x9f\u061c\u200b-\u200f\u2028-\u202e\u2060-\u2069\ufeff]|\\u(00[01]|007f|00[89]|061c|20[0126]|feff)/i;

/** Replaces each invisible character by its code. */
function visible(text: string): string {
  return text.replace(INVISIBLE, c => `\\u{${c.charCodeAt(0).toString(16)}}`);
}

function laterKind(line: unknown): boolean {
  if (typeof line !== "object" || line === null) return false;
  const kind = (line as Record<string, unknown>)["kind"];
  return typeof kind === "string" && !Object.hasOwn(MUST, kind);
}
