// Describes the run in words: times, messages and events.
import { replyToDelivery } from "./focus.ts";
import { chosen, tr } from "./language.ts";
import type { Entry, Line, LineOf, LogLine, Numeral, Party } from "./log.ts";
import { outcome, requested, setOf } from "./members.ts";
import { type Message, type Operation, type Run, linesOf } from "./model.ts";

/** Formats a time of the run in seconds: `1.234 567 s`. */
export function seconds(t: number): string {
  const micro = Math.round(t), rest = String(micro % 1_000_000).padStart(6, "0");
  return `${Math.floor(micro / 1_000_000)}.${rest.slice(0, 3)}${rest.slice(3) === "000" ? "" : "\u202f" + rest.slice(3)} s`;
}

/** Formats a time to the millisecond, as the report does. */
export const roughSeconds = (t: number): string => seconds(Math.round(t / 1000) * 1000);

/** Formats a duration in a suitable unit. */
export function duration(t: number): string {
  if (t < 1000) return `${Math.round(t)} \u00b5s`;
  if (t < 1_000_000) return `${+(t / 1000).toFixed(t < 10_000 ? 2 : 1)} ms`;
  return `${+(t / 1_000_000).toFixed(2)} s`;
}

/** Formats a large number: `12,345`. */
export const grouped = (count: number): string => count.toLocaleString("en");

export const times = (count: number): string => count === 1 ? tr`1 time` : tr`${grouped(count)} times`;

/** Joins the parts of a sentence with the comma of the page's language. Empty parts are left out. */
export function withCommas(...parts: (string | false | undefined)[]): string {
  const given = parts.filter((part): part is string => Boolean(part));
  return given.length === 0 ? "" : given.reduce((before, part) => tr`${before}, ${part}`);
}

/** Whether a line was printed, as by `println!`. */
export const isPrinted = ({ target }: LogLine): boolean => target === "stdout" || target === "stderr";

/** The harness also logs, under its own targets. */
export const isOfHarness = ({ target }: LogLine): boolean => /^(suite|lab[a-z]+)(::|$)/.test(target);

/** A command without the quotes that the log puts around it. */
export const unquoted = (command: string): string => command.replace(/^`|`$/g, "");

export function shortened(text: string, most: number): string {
  const letters = [...text];
  return letters.length <= most ? text : `${letters.slice(0, most - 1).join("")}\u2026`;
}

/** An operation as a call: `append(k, x)`. Its key and its value get at most `most` characters each. */
export function callOf({ line: { op, key, value }, version }: Operation, most = 20): string {
  // The operations of a service without keys have an empty one in the log.
  const hasKey = key !== "" || ["get", "put", "append"].includes(op);
  const parts = [hasKey ? key : undefined, value].filter(text => text !== undefined).map(text => text === "" ? '""' : shortened(text, most));
  return `${op}(${[...parts, ...version === undefined ? [] : [`version ${version}`]].join(", ")})`;
}

/** Numbers in order, as `0–4, 7`. */
export function ranges(numbers: number[]): string {
  const firsts = numbers.filter(number => !numbers.includes(number - 1)), lasts = numbers.filter(number => !numbers.includes(number + 1));
  return firsts.map((first, position) => span(first, lasts[position]!)).join(", ");
}

/** Indexes from one to another: `4`, `4–7`. */
export const span = (from: number, to: number): string => from === to ? `${from}` : `${from}\u2013${to}`;

export const party = (run: Run, p: Party): string =>
  typeof p === "number" ? nameOf(run, p) : p;

/** A name that the lab has given stays as it is. */
function nameOf(run: Run, server: number): string {
  return hasOwnName(run, server) ? run.servers[server]!.name : tr`server ${server}`;
}

function hasOwnName(run: Run, server: number): boolean {
  const name = run.servers[server]?.name;
  return name !== undefined && name !== `server ${server}`;
}

/** The short name for a lane: `S4`, `S4 (group 2)`. A name that the lab has given stays as it is. */
export function short(run: Run, p: Party): string {
  if (typeof p === "string" || hasOwnName(run, p)) return party(run, p);
  const group = run.servers[p]?.group;
  return group ? `S${p} (${group.name})` : `S${p}`;
}

/** The kinds of messages. A heartbeat is an AppendEntries without entries. */
export type Kind = "vote" | "append" | "heartbeat" | "snapshot" | "other";
export const KINDS: readonly Kind[] = ["vote", "append", "heartbeat", "snapshot", "other"];

export function kindOf(run: Run, message: Message): Kind {
  // A reply has the kind of its request, since an error reply does not show its own.
  const request = message.reply ? run.calls.get(message.line.call)?.request ?? message : message;
  switch (request.method) {
    case "RequestVote": return "vote";
    case "InstallSnapshot": return "snapshot";
    case "AppendEntries": return (request.line.count ?? request.line.entries?.length ?? 0) > 0 ? "append" : "heartbeat";
    default: return "other";
  }
}

/** Whether a reply rejects its request. */
export const isRejection = ({ line }: Message): boolean => line.vote_granted === false || line.success === false;

/** The fields of a message, under their names in the paper. */
export function fields(message: Message): [name: string, value: string][] {
  const l = message.line, out: [string, string][] = [];
  const put = (name: string, value: unknown) => { if (value !== undefined) out.push([name, String(value)]); };
  put("term", l.term);
  // The content has the real id, which differs from the number of the server if there are several Rafts.
  if (!message.reply && l.text === undefined) {
    if (message.method === "RequestVote") put("candidate_id", message.from);
    if (message.method === "AppendEntries" || message.method === "InstallSnapshot") put("leader_id", message.from);
  }
  put("last_log_index", l.last_log_index);
  put("last_log_term", l.last_log_term);
  put("vote_granted", l.vote_granted);
  put("prev_log_index", l.prev_log_index);
  put("prev_log_term", l.prev_log_term);
  if (l.entries) put("entries", entryList(l.entries, l.count ?? l.entries.length));
  put("leader_commit", l.leader_commit);
  put("success", l.success);
  put("last_included_index", l.last_included_index);
  put("last_included_term", l.last_included_term);
  if (l.data_bytes !== undefined) put("data", tr`${l.data_bytes} bytes`);
  if (l.more_fields && l.text === undefined) put("\u2026", tr`fields of its author's own`);
  return out;
}

/** The fields that a solution has added to one of the paper's messages, each as it prints itself: `conflict_index: 4`. */
export function ownFields(message: Message): string[] {
  const known = new Set(["candidate_id", "leader_id", ...fields(message).map(([name]) => name)]), parts = [""];
  let depth = 0;
  for (const [token] of (message.line.text ?? "").matchAll(/"(?:[^"\\]|\\.)*"|./g)) {
    if (")]}".includes(token)) depth--;
    if (depth === 1 && token === ",") parts.push(""); else if (depth > 0) parts[parts.length - 1] += token;
    if ("([{".includes(token)) depth++;
  }
  return parts.map(part => part.trim()).filter(part => part.includes(":") && !known.has(part.split(":", 1)[0]!));
}

function entryList(entries: Entry[], count: number): string {
  if (count === 0) return tr`none: a heartbeat`;
  const left = count - entries.length;
  const shown = entries.map(([index, term, command]) => tr`${index}: ${command ?? "?"} of term ${term}`);
  if (left > 0) shown.unshift(tr`${left} more`);
  return shown.join("\n");
}

/** Describes a message in one line: `RequestVote term 3, last entry 7 of term 2`. */
export function message(m: Message): string {
  const { line } = m, name = m.reply ? tr`${m.method} reply` : m.method;
  const head = line.term === undefined ? name : `${name} ${tr`term ${line.term}`}`;
  const verdict = (isYes: boolean | undefined, yes: string, no: string) =>
    tr`${head}: ${isYes === undefined ? "?" : isYes ? yes : no}`;
  switch (line.type) {
    case "RequestVote":
      return tr`${head}, last entry ${line.last_log_index ?? "?"} of term ${line.last_log_term ?? "?"}`;
    case "RequestVoteReply": return verdict(line.vote_granted, tr`vote granted`, tr`vote denied`);
    case "AppendEntries": return withCommas(head, appended(line), `leader_commit ${line.leader_commit}`);
    case "AppendEntriesReply": return verdict(line.success, tr`accepted`, tr`rejected`);
    case "InstallSnapshot":
      return tr`${head}, up to ${line.last_included_index ?? "?"} of term ${line.last_included_term ?? "?"}`;
    case "InstallSnapshotReply": return head;
    default: return m.operation ? callOf(m.operation) : !m.reply ? content(m) : line.text === undefined ? name : tr`${name}: ${line.text}`;
  }
}

/** What an AppendEntries carries: `entries 4 to 6 after 3 of term 2`. */
function appended(line: LineOf<"send">): string {
  const count = line.count ?? line.entries?.length ?? 0, after = (n: number) => plus(line.prev_log_index ?? 0, n);
  const carried = count === 0 ? tr`heartbeat` : entryRange(after(1), after(count));
  return tr`${carried} after ${line.prev_log_index ?? "?"} of term ${line.prev_log_term ?? "?"}`;
}

export const entryRange = (from: Numeral, to: Numeral): string =>
  from === to ? tr`entry ${from}` : tr`entries ${from} to ${to}`;

/** The content of a message. A request also has the name of its procedure, unless its type says the same. */
export function content({ line: { text }, method, reply }: Message): string {
  if (text === undefined) return reply ? tr`a reply` : method;
  const plain = (name: string) => name.replaceAll("_", "").toLowerCase();
  return reply || plain(text).startsWith(plain(method)) ? text : `${method} ${text}`;
}

/**
 * The content of a request where only its beginning fits. A struct in the first of several fields is left
 * out, since that is usually the id of the request.
 */
export function gist(request: Message): string {
  if (request.operation) return callOf(request.operation);
  const rest = /^\w+ \{ \w+: \w+ \{[^{}"]*\}, (.*) \}$/.exec(request.line.text ?? "")?.[1];
  return rest === undefined ? content(request) : `${request.method} \u2026 ${rest}`;
}

/** The content of the reply to this delivery of a request. */
export function replyContent(run: Run, request: Message): string {
  const reply = replyToDelivery(run, request);
  return reply ? content(reply) : tr`no reply`;
}

const plus = (a: Numeral, b: number): Numeral => typeof a === "number" ? a + b : String(BigInt(a) + BigInt(b));

export const between = (run: Run, m: Message): string => `${short(run, m.from)} \u2192 ${short(run, m.to)}`;

/** The reasons why a message is dropped, by their names in the log. */
const DROPPED = new Map([
  ["LinkDisabled", tr`the link was cut when it was sent`],
  ["NoServer", tr`the server was down when it was sent`],
  ["LinkCut", tr`the link was cut while it was on its way`],
  ["ServerDeleted", tr`the server went down meanwhile`],
  ["CallerClosed", tr`the caller went down meanwhile`],
  ["Loss", tr`the network lost it`],
  ["Intercepted", tr`the test's script dropped it`],
  ["CallOver", tr`the caller no longer waited`],
  ["Unanswered", tr`the handler returned an error`],
  ["Panicked", tr`the handler panicked`],
  ["NetworkStopped", tr`the network was gone`],
]);

/** The reasons why a server refuses a change of the members. */
const REFUSED = new Map([
  ["NotLeader", tr`it does not lead`],
  ["NotReady", tr`it has not committed an entry of its term`],
  ["InProgress", tr`another change or a transfer is in progress`],
  ["Invalid", tr`the request does not fit its members`],
]);

/** The word for a dropped message. */
function lost(why: string): string {
  return why === "CallOver" ? tr`ignored` : why === "Unanswered" || why === "Panicked" ? tr`NO REPLY` : tr`LOST`;
}

/** Describes the fate of a message. */
export function fate(m: Message): string {
  const out: string[] = [], why = m.why ?? "?";
  if (m.original) out.push(tr`a copy that the network made`);
  if (m.delay > 0) out.push(tr`delayed by ${duration(m.delay)}`);
  if (m.held) out.push(m.released ? tr`held back until ${seconds(m.released.t)}` : tr`held back`);
  if (m.fate === "delivered") out.push(tr`delivered after ${duration(m.end!.t - m.sent.t)}`);
  else if (m.fate === "dropped") out.push(tr`${lost(why)}: ${DROPPED.get(why) ?? why}`);
  else out.push(tr`still on its way at the end`);
  if (m.copies > 0) out.push(tr`duplicated (${m.copies} more)`);
  return withCommas(...out);
}

function started(who: string, { life, state_bytes: state, snapshot_bytes: snapshot }: LineOf<"start">): string {
  if (life === 0) return tr`${who} starts`;
  return snapshot > 0 ? tr`${who} starts again, with ${state} bytes of state and a snapshot of ${snapshot} bytes`
    : tr`${who} starts again, with ${state} bytes of state`;
}

function connections(run: Run, line: LineOf<"links">): string {
  if (line.groups[0]?.length === run.servers.length) return tr`all servers reach each other`;
  const groups = line.groups.filter(group => group.length > 1);
  const alone = run.servers.map(({ number }) => number).filter(server => !groups.flat().includes(server));
  const connected = groups.length > 0 && tr`connected: ${groups.map(setOf).join(" ")}`;
  const cutOff = alone.length > 0 && tr`cut off: ${alone.join(", ")}`;
  return connected && cutOff ? tr`${connected}; ${cutOff}` : connected || cutOff || "";
}

function refusal(run: Run, who: string, line: LineOf<"refuse">): string {
  const request = run.requests.find(({ answer }) => answer === line), reason = REFUSED.get(line.why);
  const text = request ? outcome(request) : tr`${who} refuses: ${line.why}`;
  return reason === undefined ? text : tr`${text} (${reason})`;
}

/** Describes an event in one line, without its effects. Returns `undefined` for lines that only report effects. */
export function sentence(run: Run, step: number, line: Line): string | undefined {
  const about = (id: number, verb: string, after = "") => {
    const found = run.about.get(step)?.find(m => m.line.id === id);
    return found && `${verb} ${between(run, found)}  ${message(found)}${after}`;
  };
  const who = "server" in line && line.server != null ? party(run, line.server) : "";
  switch (line.kind) {
    case "start": return started(who, line);
    case "crash": return line.n >= run.teardown ? tr`the test is over, and shuts ${who} down` : line.how ? tr`${who} crashes (${line.how})` : tr`${who} crashes`;
    case "freeze": return tr`${who} stands still`;
    case "thaw": return tr`${who} goes on`;
    case "links": return line.n >= run.teardown ? undefined : connections(run, line);
    case "send": return about(line.id, tr`sent`);
    case "deliver": return about(line.id, tr`arrived`);
    case "drop": return about(line.id, lost(line.why), ` (${line.why})`);
    case "duplicate": return about(line.id, tr`duplicated`);
    case "release": return about(line.id, tr`released`);
    case "apply": return tr`${who} applies ${line.command} at index ${line.index}`;
    case "apply-snapshot": return tr`${who} hands its service a snapshot up to ${line.index} of term ${line.term}`;
    case "accept": return tr`${who} accepts ${line.command} at index ${line.index} in term ${line.term}`;
    case "initial": return tr`the first members are ${setOf(line.members)}`;
    case "ask": return tr`${who} is asked to ${requested(line)}`;
    case "refuse": return refusal(run, who, line);
    case "says":
      return line.is_leader ? tr`${who} says that it leads term ${line.term}`
        : tr`${who} says that it does not lead term ${line.term}`;
    case "move": return tr`move ${line.number}: ${chosen(line)}`;
    case "phase": return tr`the test: ${line.title}`;
    case "op": return tr`${line.client}: ${callOf(run.operations.get(line.id)!, Infinity)} begins`;
    case "op-end": {
      const begun = run.operations.get(line.id);
      if (!begun) return undefined;
      return begun.value == null ? tr`${begun.line.client}: ${callOf(begun)} ends`
        : tr`${begun.line.client}: ${callOf(begun)} ends with ${begun.value || '""'}`;
    }
    case "variables":
      return run.silent.has(step) && linesOf(run, step)[0] === line ? tr`${party(run, line.server)} changes its variables` : undefined;
    case "failure": return tr`FAILURE: ${line.text.split("\n", 1)[0]!}`;
    case "end": return line.ok ? tr`the test has passed` : tr`the run ends`;
    default: return undefined;
  }
}

/** The first line of a step that has a sentence. */
export function eventOf(run: Run, step: number): { line: Line; text: string } | undefined {
  for (const line of linesOf(run, step)) {
    const text = sentence(run, step, line);
    if (text !== undefined) return { line, text };
  }
  return undefined;
}

/** Describes a step in one line. */
export function stepSentence(run: Run, step: number): string {
  const event = eventOf(run, step);
  if (event) return event.text;
  const logged = linesOf(run, step).find(line => line.kind === "line");
  if (!logged) return "";
  const who = logged.server === undefined ? logged.thread : party(run, logged.server);
  return isPrinted(logged) ? tr`${who} prints: ${logged.text}` : tr`${who} logs: ${logged.text}`;
}
