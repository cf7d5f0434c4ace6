// The model of a run: every message with its fate, and the state of every server after each step.
//
// A step consists of all log lines with the same number `n`: an event and its effects. A position in the run is the
// index of a step, from 0. Everything that changes is stored as a list of changes by step, so that binary search finds
// the state at any moment.
import { Changes, above } from "./changes.ts";
import { type Focus, focusOf } from "./focus.ts";
import type { EndLine, Entry, FailureLine, Line, LineOf, Log, LogLine, Milestone, MoveLine, Numeral, Party, Role, SendLine, Store, Variables } from "./log.ts";

export interface Moment { step: number; t: number }
export type Fate = "delivered" | "dropped" | "on its way";

export interface Message {
  /** The index of the message in `Run.messages`. */
  place: number;
  line: SendLine;
  from: Party;
  to: Party;
  /** The name of the procedure. A reply has the same name as its request. */
  method: string;
  reply: boolean;
  sent: Moment;
  /** When it was delivered or dropped. */
  end?: Moment;
  fate: Fate;
  why?: string;
  /** The delay in microseconds, beyond the usual latency. */
  delay: number;
  /** When the test held the message back, and when it released it. */
  held?: Moment;
  released?: Moment;
  /** The message of which this one is a copy. */
  original?: Message;
  copies: number;
  /** The operation of a clerk that this request is an attempt of. */
  operation?: Operation;
}

export interface Call { request?: Message; others: Message[]; replies: Message[] }

export interface State {
  role: Role; term: Numeral; voted_for: number | null | undefined; leader: number | null | undefined;
  commit: Numeral; applied: Numeral | null; first: number; last: number;
  /** In a lesson: its log begins after a snapshot that it no longer has. */
  snapshot_lost?: boolean;
}
/** The variables of a server, the time at which they were read, and the number of the next event. */
export interface Own extends Variables { t: number; n: number }
export interface Cell { term: Numeral; command: string | null; members?: number[] }
export interface Progress { next: Numeral; match: Numeral; term: Numeral }
/** An answer of `state`. */
export interface Said { term: Numeral; is_leader: boolean }
/** A value of a server that the page shows. `log` includes its snapshot. */
export type Value = "role" | "term" | "voted_for" | "log" | "commit" | "applied";
export interface Span { from: number; to: number }

/** What a lane shows for a time. Activities with the same name have the same colour. `end` is the step that ends it. */
export interface Activity extends Span { name: string; colour: number; step: number; end?: number }
export interface Group { name: string; servers: Server[] }

export interface Server {
  number: number;
  name: string;
  group?: Group;
  /** Whether it runs a Raft. */
  raft: boolean;
  /** The state that the messages imply. */
  state: Changes<State>;
  /** `undefined` while they are not known. */
  own: Changes<Own | undefined>;
  /** `undefined` from the moment at which the answer may be out of date. */
  said: Changes<Said | undefined>;
  /** Whether it has applied anything in its present life. */
  hasApplied: Changes<boolean>;
  /** After a restart: the index of the first command that it has applied since, or 0 if it began with a snapshot. */
  firstApplied: Changes<number>;
  alive: Changes<boolean>;
  frozen: Changes<boolean>;
  cells: Map<number, Changes<Cell | null>>;
  progress: Map<number, Changes<Progress>>;
  /** In a service: the last index of the snapshot that it has saved, whether or not a message shows it. */
  snapshot: Changes<number>;
  /** In a lesson: the state of its service. */
  store: Changes<Store>;
  /** The entry that the failure shows to be missing, although the server has acknowledged it. */
  lacks: Changes<Numeral>;
  /** The latest configuration in its log; `null` if it is unknown. Without changes if the members are fixed. */
  members: Changes<number[] | null>;
  /** The steps in which it gets another configuration. A time in which the configuration is unknown is no change. */
  reconfigured: number[];
  /** The periods in which it is not a member of that configuration. */
  outside: Span[];
  dead: (Span & { how: string })[];
  still: Span[];
}

/** `version` is the one that a put names, and `value` the result. */
export interface Operation { line: LineOf<"op">; from: Moment; to?: Moment; value?: string | null; version?: number }

/** A call of `change` or `transfer`. `moment` is that of the answer, if there is one. */
export interface Request { line: LineOf<"ask">; moment: Moment; answer?: LineOf<"accept" | "refuse"> }

export interface Run {
  log: Log;
  servers: Server[];
  /** The names of all parties that are not servers, in the order in which they appear. */
  clients: string[];
  groups: Group[];
  /** The activities of each server, client or topic, in order. */
  activities: Map<Party, Activity[]>;
  /** The lanes that only have activities, such as `shard 3`. */
  topics: string[];
  focus?: Focus;
  messages: Message[];
  calls: Map<number, Call>;
  /**
   * For each step: its number in the log, its time, and the index of its first line. `starts` has one more element, for
   * the end.
   */
  numbers: number[];
  times: number[];
  starts: number[];
  /** The steps in which a server changes its variables without any event, such as on a timeout, each with that server. */
  silent: Map<number, number>;
  /** The groups of servers that can reach each other. */
  links: Changes<number[][]>;
  phases: { title: string; moment: Moment }[];
  /** The moves of a scenario. Each begins a step, even if it causes no event. */
  moves: { line: MoveLine; step: number }[];
  /** The student's code that ran, by the number of the move. */
  code: Map<number, LineOf<"code">>;
  /** The progress of an exercise. */
  milestones: Milestone[];
  requests: Request[];
  operations: Map<number, Operation>;
  /** The operations of each client, in order. A client begins an operation only when the previous one is over. */
  operationsOf: Map<string, Operation[]>;
  lines: { line: LogLine; moment: Moment }[];
  /** The time of each log line in `lines`. */
  lineTimes: number[];
  failure?: { line: FailureLine; moment: Moment; evidence: number[]; core: Operation[] };
  /** The first wrong action or the stuck link, and the step at which it shows. */
  diagnosis?: { line: LineOf<"diagnosis">; step: number };
  /** The entries whose commands are known, by `entryKey`. */
  entries: Map<string, Cell>;
  /** The entries of a service whose meaning the log has. */
  namedEntries: LineOf<"entry">[];
  /** Whether the puts of the lab name a version. */
  hasVersions: boolean;
  /** The indexes of configurations, and those with two commands in one term. They are never folded. */
  notable: Set<number>;
  end?: EndLine;
  /** The first event after the test's body. The crashes from there on only clean up, so the model leaves them out. */
  teardown: number;
  /** The variables that `inspect` seems to leave out: they never change, although the messages call for it. */
  omitted: Set<Value>;
  /** The messages that each step concerns, because they were sent, delivered or dropped in it. */
  about: Map<number, Message[]>;
  duration: number;
  /**
   * Whether the log shows which commands the servers apply. For the key/value service it does not, because the service
   * consumes them inside its server.
   */
  applies: boolean;
  /** Whether the run uses Raft. Lab 0 has no terms, leaders or logs. */
  raft: boolean;
  /** Whether the members can change, as in lab 2E. */
  membership: boolean;
}

export function linesOf(run: Run, step: number): Line[] {
  return run.log.lines.slice(run.starts[step] ?? 0, run.starts[step + 1] ?? 0);
}

/** Identifies an entry in the Raft of a server. */
export const entryKey = (run: Run, server: number, index: number, term: Numeral): string => `${index} ${term} ${run.log.head.cast[server]?.group}`;

const UNSET: Variables = {
  current_term: 0, voted_for: null, role: null, votes: null, commit_index: 0, last_applied: 0, next_index: [], match_index: [],
  snapshot: [0, 0], log: [], time_left: null, notes: "",
};
const NOBODY: State = {
  role: "dead", term: 0, voted_for: undefined, leader: undefined, commit: 0, applied: null, first: 1, last: 0,
};
/** The largest number of servers in any test. A larger number in the log is an error, and must not exhaust the memory. */
const SERVERS_MAX = 64;
/** An action takes hardly any virtual time. If its variables come later than this, a lock or a stall has held them up. */
export const ACTION_MAX_MICROS = 1000;

/** For each variable that `inspect` may leave out: whether it has another value than its first, by `inspect` and by the messages. */
const IS_SET: [Value, (own: Own) => boolean, (state: State) => boolean][] = [
  ["term", own => own.current_term !== 0, state => state.term !== 0],
  ["voted_for", own => own.voted_for !== null, state => state.voted_for != null],
  ["log", own => own.log.length > 0 || own.snapshot[0] !== 0, state => state.last > 0],
  ["commit", own => own.commit_index !== 0, state => state.commit !== 0],
  ["applied", own => own.last_applied !== 0, state => Boolean(state.applied)],
];

function omissions({ servers, diagnosis }: Run): Set<Value> {
  const omitted = IS_SET.filter(([, isShown, isDue]) => !servers.some(({ own }) => own.values.some(read => read && isShown(read)))
    && servers.some(({ state }) => state.values.some(isDue))).map(([value]) => value);
  // A wrong action may be that a variable was not set. The report names none if it doubts any of these but the last.
  return new Set(diagnosis?.line.wrong_step ? omitted.filter(value => value === "applied") : omitted);
}

const isCleanup = (line: Line): boolean => line.kind === "crash" || line.kind === "links" || line.kind === "state" && line.role === "dead";

class Builder {
  readonly run: Run;
  private readonly byId = new Map<number, Message>();
  private readonly clients = new Set<string>();
  private readonly colours = new Map<string, number>();
  /** The servers that have accepted a command since their variables were last read. */
  private readonly unread = new Set<number>();
  /** The variables of each server when they were last read, and when it first sent or applied something after that. */
  private readonly reads = new Map<number, { own: Own; acted?: Moment }>();
  /** The time of each answer of `state` that still holds. */
  private readonly answers = new Map<number, number>();
  private lastSilent = 0;
  private now: Moment = { step: -1, t: 0 };

  constructor(log: Log) {
    this.run = {
      log, servers: [], clients: [], messages: [], calls: new Map(), numbers: [], times: [], starts: [], silent: new Map(), links: new Changes(),
      phases: [], operations: new Map(), operationsOf: new Map(), lines: [], lineTimes: [], about: new Map(), duration: 0, applies: false, raft: false,
      requests: [], membership: false, groups: [], activities: new Map(), topics: [], entries: new Map(), notable: new Set(),
      moves: [], code: new Map(), milestones: [], namedEntries: [], omitted: new Set(),
      teardown: log.lines.findLast(line => line.kind === "end")?.teardown ?? Infinity,
      hasVersions: /(_|lab )(KV[24]|4C|5[A-C])\b/i.test(`${log.head.test} ${log.head.setup}`),
    };
    for (let i = 0; i < Math.min(log.head.servers, SERVERS_MAX); i++) this.server(i);
  }

  build(): Run {
    const { run } = this;
    const { lines } = run.log;
    for (let i = 0; i < lines.length; i++) {
      const line = lines[i]!;
      if (line.kind === "variables") { this.variables(line, i); continue; }
      const last = run.times.length - 1;
      // In real time, two threads may record their events in a different order from the one in which they read the
      // clock.
      const t = Math.max(line.t, run.times[last] ?? 0);
      if (last < 0 || line.n !== run.numbers[last] || line.kind === "move" || run.silent.has(last)) this.addStep(line.n, t, i);
      else run.times[last] = t;
      this.now = { step: run.times.length - 1, t };
      this.expireAnswers(line);
      if (line.n < run.teardown || !isCleanup(line)) this.take(line);
    }
    run.starts.push(lines.length);
    run.duration = run.times.at(-1) ?? 0;
    for (const server of run.servers) this.finish(server);
    for (const all of run.activities.values()) this.closeSpan(all);
    run.raft = run.servers.some(server => server.raft);
    run.clients = [...this.clients];
    run.omitted = omissions(run);
    run.topics = [...run.activities.keys()].filter(lane => typeof lane === "string")
      .filter(lane => !this.clients.has(lane)).sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
    if (run.failure?.line.focus) run.focus = focusOf(run, run.failure.line.focus, run.failure.moment.step);
    if (run.failure) {
      run.failure.evidence = [...new Set((run.failure.line.evidence ?? [])
        .map(n => run.numbers.lastIndexOf(n)).filter(step => step >= 0))].sort((a, b) => a - b);
      run.failure.core = [...new Set(run.failure.line.core)].flatMap(id => run.operations.get(id) ?? []).sort((a, b) => a.from.step - b.from.step);
      if (run.failure.evidence.length === 0) run.failure.evidence = run.failure.core.map(op => op.from.step);
    }
    return run;
  }

  private addStep(number: number, t: number, firstLine: number): void {
    this.run.numbers.push(number);
    this.run.times.push(t);
    this.run.starts.push(firstLine);
  }

  private server(number: number): Server | undefined {
    if (!Number.isInteger(number) || number < 0 || number >= SERVERS_MAX) return undefined;
    const { servers } = this.run;
    for (let i = servers.length; i <= number; i++) {
      servers.push({
        number: i, name: this.run.log.head.cast[i]?.name ?? `server ${i}`, raft: false,
        state: new Changes(), own: new Changes(), said: new Changes(), hasApplied: new Changes(), firstApplied: new Changes(),
        alive: new Changes(), frozen: new Changes(), cells: new Map(), progress: new Map(),
        snapshot: new Changes(), store: new Changes(), lacks: new Changes(), members: new Changes(), reconfigured: [], outside: [], dead: [], still: [],
      });
    }
    return servers[number];
  }

  private take(line: Line): void {
    const { run, now } = this;
    switch (line.kind) {
      case "start": this.start(line); break;
      case "crash": this.crash(line); break;
      case "freeze": { const s = this.server(line.server); s?.frozen.set(now.step, true); s?.still.push({ from: now.t, to: Infinity }); break; }
      case "thaw": { const s = this.server(line.server); s?.frozen.set(now.step, false); this.closeSpan(s?.still); break; }
      case "links": run.links.set(now.step, line.groups); break;
      case "send": this.send(line); break;
      case "duplicate": this.duplicate(line.id, line.of); break;
      case "deliver": this.end(line.id, "delivered"); break;
      case "drop": this.end(line.id, "dropped", line.why); break;
      case "delay": { const m = this.byId.get(line.id); if (m) m.delay = line.by; break; }
      case "hold": { const m = this.byId.get(line.id); if (m) m.held = now; break; }
      case "release": { const m = this.byId.get(line.id); if (m) { m.released = now; this.noteAbout(m); } break; }
      case "state": this.state(line); break;
      case "log": this.entries(line.server, line.from, line.entries); break;
      case "lacks": this.server(line.server)?.lacks.set(now.step, line.index); break;
      case "progress": this.progress(line); break;
      case "members": this.members(line); break;
      case "ask": run.requests.push({ line, moment: now }); break;
      case "refuse": this.answer(line); break;
      case "accept": this.accept(line); break;
      case "activity": this.activity(line); break;
      case "phase": run.phases.push({ title: line.title, moment: now }); break;
      case "move": run.moves.push({ line, step: now.step }); break;
      case "code": run.code.set(line.move, line); break;
      case "goal": run.milestones = line.milestones; break;
      case "op": { const op: Operation = { line, from: now }; run.operations.set(line.id, op); this.operationsOf(line.client).push(op); break; }
      case "op-end": this.returned(line); break;
      case "snapshot": this.server(line.server)?.snapshot.set(this.stepBefore(line.event), Number(line.index)); break;
      case "store": this.server(line.server)?.store.set(now.step, line); break;
      case "entry": run.namedEntries.push(line); break;
      case "line": run.lines.push({ line, moment: now }); run.lineTimes.push(now.t); break;
      case "failure": run.failure = { line, moment: now, evidence: [], core: [] }; break;
      case "diagnosis": run.diagnosis = { line, step: this.stepOfAction(line) }; break;
      case "end": run.end = line; break;
      case "says": this.says(line); break;
      case "apply": case "apply-snapshot": this.applies(line); break;
      case "save": case "compact": case "initial": break;
    }
  }

  private start({ server: number }: LineOf<"start">): void {
    const { step } = this.now, server = this.server(number);
    if (!server) return;
    this.endRead(number);
    server.own.set(step, undefined);
    server.hasApplied.set(step, false);
    server.firstApplied.set(step, 0);
    server.alive.set(step, true);
    server.frozen.set(step, false);
    this.closeSpan(server.dead);
    this.closeSpan(server.still);
  }

  private applies({ kind, server: number, index }: LineOf<"apply" | "apply-snapshot">): void {
    const { step } = this.now, server = this.server(number);
    this.acts(number);
    if (kind === "apply" && server?.hasApplied.last === false && server.dead.length > 0) server.firstApplied.set(step, Number(index));
    server?.hasApplied.set(step, true);
  }

  private says({ server, term, is_leader }: LineOf<"says">): void {
    if (Number(term) > 0) this.run.raft = true;
    this.server(server)?.said.set(this.now.step, { term, is_leader });
    this.answers.set(server, this.now.t);
  }

  /** An answer of `state` holds for an instant, and only until its server sends or receives a message, or starts again. */
  private expireAnswers(line: Line): void {
    const acting = line.kind === "send" ? line.from : line.kind === "deliver" ? this.byId.get(line.id)?.to : line.kind === "start" && line.server;
    for (const [server, t] of this.answers) {
      if (server !== acting && this.now.t - t <= ACTION_MAX_MICROS) continue;
      this.server(server)?.said.set(this.now.step, undefined);
      this.answers.delete(server);
    }
  }

  private stepBefore(event: number): number { return Math.max(0, above(this.run.numbers, event - 1) - 1); }

  private stepOfAction({ n, event = n, server, at = Infinity }: LineOf<"diagnosis">): number {
    const { silent, numbers, times } = this.run;
    const isOwn = (step: number): boolean => this.run.servers[server ?? -1]?.own.steps.includes(step) === true;
    return [...silent.keys()].findLast(step => numbers[step] === event && times[step]! <= at && isOwn(step)) ?? this.stepBefore(event);
  }

  /** The line has the number of the next event, but shows the effects of the earlier ones, or of a step without events. */
  private variables({ kind: _, server, ...changed }: LineOf<"variables">, position: number): void {
    const { run } = this, read = this.reads.get(server), own = { ...UNSET, ...read?.own, ...changed };
    this.endRead(server, changed.t);
    let step = Math.max(this.stepBefore(changed.n), run.moves.at(-1)?.step ?? 0, this.lastSilent);
    const isChanged = Object.keys(changed).some(name => !["t", "n", "time_left"].includes(name));
    const isNewAction = changed.t - run.times[step]! > ACTION_MAX_MICROS || this.server(server)?.own.steps.at(-1) === step && changed.t > run.times[step]!;
    if (read && !read.acted && isChanged && isNewAction) {
      step = this.lastSilent = run.times.length;
      this.addStep(changed.n, Math.max(changed.t, run.times.at(-1)!), position);
      run.silent.set(step, server);
    }
    this.server(server)?.own.set(step, own);
    this.reads.set(server, { own });
    this.unread.delete(server);
  }

  private acts(server: number): void {
    const read = this.reads.get(server);
    if (read && this.server(server)?.alive.last) read.acted ??= this.now;
  }

  /** Lets the inferred state replace variables from the moment at which they were out of date, unless the next ones follow at once. */
  private endRead(server: number, nextAt = Infinity): void {
    const acted = this.reads.get(server)?.acted;
    // A lesson infers nothing. Its test compares these variables with its probes at every move.
    if (acted && !this.run.log.head.probed && nextAt - acted.t > ACTION_MAX_MICROS) this.server(server)?.own.set(acted.step, undefined);
    this.reads.delete(server);
  }

  private accept(line: LineOf<"accept">): void {
    if (line.members) this.answer(line);
    const own = this.server(line.server)?.own.last;
    if (own && Number(line.index) > Number((own.log.at(-1) ?? own.snapshot)[0])) this.unread.add(line.server);
  }

  private crash({ server: number, how }: LineOf<"crash">): void {
    const { now } = this, server = this.server(number);
    if (!server) return;
    server.alive.set(now.step, false);
    server.frozen.set(now.step, false);
    this.closeSpan(server.still);
    server.dead.push({ from: now.t, to: Infinity, how: how ?? "" });
    this.endRead(number);
    // After a crash right behind `start`, only the inferred log has the new entry. Figure 8 depends on that entry.
    if (this.unread.delete(number)) server.own.set(now.step, undefined);
  }

  private closeSpan(spans: Span[] | undefined): void {
    const last = spans?.at(-1);
    if (last && last.to === Infinity) last.to = this.now.t;
  }

  private activity({ lane, server, name }: LineOf<"activity">): void {
    // The log calls a filter for messages a rule. For the reader, a rule is an invariant.
    const party = server == null ? lane?.replace(/^rule (?=\d+$)/, "filter ") : this.server(server)?.number;
    if (party == null) return;
    const all = this.run.activities.get(party) ?? [];
    this.run.activities.set(party, all);
    if (all.at(-1)?.to === Infinity) all.at(-1)!.end = this.now.step;
    this.closeSpan(all);
    if (name == null) return;
    // The first two colours are those of operations, and the eighth is as grey as a leader.
    if (!this.colours.has(name)) this.colours.set(name, this.colours.size % 5 + 3);
    all.push({ name, colour: this.colours.get(name)!, step: this.now.step, from: this.now.t, to: Infinity });
  }

  private members({ server: number, members }: LineOf<"members">): void {
    const server = this.server(number);
    if (!server) return;
    this.run.membership = true;
    const before = server.members.values.findLast(known => known !== null);
    if (before && members && before.join() !== members.join()) server.reconfigured.push(this.now.step);
    server.members.set(this.now.step, members);
    if (!members || members.includes(number)) this.closeSpan(server.outside);
    else if (server.outside.at(-1)?.to !== Infinity) server.outside.push({ from: this.now.t, to: Infinity });
  }

  private answer(line: LineOf<"accept" | "refuse">): void {
    const request = this.run.requests.findLast(request => request.line.server === line.server);
    if (request && !request.answer) { request.answer = line; request.moment = this.now; }
  }

  private operationsOf(client: string): Operation[] {
    this.clients.add(client);
    let all = this.run.operationsOf.get(client);
    if (!all) this.run.operationsOf.set(client, all = []);
    return all;
  }

  private returned({ id, value }: LineOf<"op-end">): void {
    const operation = this.run.operations.get(id), put = /^(\w+) at version (\d+)$/.exec(value ?? "");
    if (!operation) return;
    Object.assign(operation, { to: this.now, value: value ?? null });
    if (put && operation.line.op === "put") Object.assign(operation, { value: put[1], version: Number(put[2]) });
  }

  /** The open operation of a request's sender, if the request has its key. Until a put returns, only that shows its version. */
  private attempted({ from, text = "" }: SendLine): Operation | undefined {
    const operation = typeof from === "string" ? this.run.operationsOf.get(from)?.at(-1) : undefined;
    if (!operation || operation.to || !text.includes(JSON.stringify(operation.line.key))) return undefined;
    const version = this.run.hasVersions && operation.line.op === "put" && /\bversion: (\d+)[^"]*$/.exec(text);
    if (version) operation.version ??= Number(version[1]);
    return operation;
  }

  private send(line: SendLine): void {
    for (const party of [line.from, line.to]) if (typeof party === "string") this.clients.add(party); else this.server(party);
    if (typeof line.from === "number") this.acts(line.from);
    const reply = line.type.endsWith("Reply"), operation = this.attempted(line);
    if (/^(RequestVote|AppendEntries|InstallSnapshot)/.test(line.type)) this.run.raft = true;
    this.message({
      place: 0, line, from: line.from, to: line.to, method: reply ? line.type.slice(0, -5) : line.type, reply,
      sent: this.now, fate: "on its way", delay: 0, copies: 0, ...operation && { operation },
    }, line.id);
  }

  private duplicate(id: number, of: number): void {
    const original = this.byId.get(of);
    if (!original) return;
    original.copies++;
    const { line, from, to, method, reply, operation } = original;
    this.message({
      place: 0, line: { ...line, id }, from, to, method, reply, sent: this.now, fate: "on its way", delay: 0, copies: 0, original,
      ...operation && { operation },
    }, id);
  }

  private message(message: Message, id: number): void {
    message.place = this.run.messages.push(message) - 1;
    this.byId.set(id, message);
    const calls = this.run.calls, call = calls.get(message.line.call) ?? { others: [], replies: [] };
    calls.set(message.line.call, call);
    if (message.reply) call.replies.push(message);
    else if (call.request) call.others.push(message);
    else call.request = message;
    this.noteAbout(message);
  }

  private noteAbout(message: Message): void {
    const here = this.run.about.get(this.now.step);
    if (!here) this.run.about.set(this.now.step, [message]);
    else if (!here.includes(message)) here.push(message);
  }

  private end(id: number, fate: Fate, why?: string): void {
    const message = this.byId.get(id);
    if (!message) return;
    message.fate = fate;
    message.end = this.now;
    if (why !== undefined) message.why = why;
    this.noteAbout(message);
  }

  private state({ kind: _, t: __, n: ___, server: number, ...changed }: LineOf<"state">): void {
    const server = this.server(number);
    if (!server) return;
    const before = server.state.last ?? NOBODY;
    const state: State = { ...before, ...changed, first: Number(changed.first ?? before.first), last: Number(changed.last ?? before.last) };
    if (state.applied !== null) this.run.applies = true;
    if (Number(state.term) > 0) this.run.raft = true;
    server.state.set(this.now.step, state);
    if (server.alive.last === undefined && state.role !== "dead") server.alive.set(this.now.step, true);
    // Remove entries after the new end of the log. Entries in a snapshot need no change, since `first` excludes them.
    if (state.last < before.last) this.cut(server, state.last + 1, before.last);
  }

  private entries(number: number, from: Numeral, entries: Entry[]): void {
    const server = this.server(number);
    if (!server) return;
    let index = Number(from);
    for (const [at, term, command, members] of entries) {
      index = Number(at);
      let cell = server.cells.get(index);
      if (!cell) server.cells.set(index, cell = new Changes());
      cell.set(this.now.step, { term, command, ...(members && { members }) });
      const key = entryKey(this.run, number, index, term), known = this.run.entries.get(key);
      if (members || known && command !== null && known.command !== command) this.run.notable.add(index);
      if (command !== null) this.run.entries.set(key, cell.last!);
      index++;
    }
    this.cut(server, index, Infinity);
  }

  /** Removes the entries from `index` to `last`. It stops at the first index without an entry, since a log has no gaps. */
  private cut(server: Server, index: number, last: number): void {
    for (; index <= last; index++) {
      const cell = server.cells.get(index);
      if (!cell || cell.last === null) break;
      cell.set(this.now.step, null);
    }
  }

  private progress({ server: number, follower, next, match }: LineOf<"progress">): void {
    const server = this.server(number);
    if (!server || !this.server(follower)) return;
    let changes = server.progress.get(follower);
    if (!changes) server.progress.set(follower, changes = new Changes());
    changes.set(this.now.step, { next, match, term: server.state.last?.term ?? 0 });
  }

  private finish(server: Server): void {
    for (const span of [...server.dead, ...server.still, ...server.outside]) span.to = Math.min(span.to, this.run.duration);
    this.endRead(server.number);
    const { groups, log, raft } = this.run, actor = log.head.cast[server.number];
    server.raft = actor?.raft ?? raft;
    if (actor?.group == null) return;
    const group = groups.find(group => group.name === actor.group) ?? { name: actor.group, servers: [] };
    if (group.servers.push(server) === 1) groups.push(group);
    server.group = group;
  }
}

/** Builds the model of a run from its log. */
export function modelOf(log: Log): Run { return new Builder(log).build(); }
