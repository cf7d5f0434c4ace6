// Describes the run in words: times, messages and events.
import { replyTo } from "./focus.ts";
import type { Entry, Line, Numeral, Party } from "./log.ts";
import { outcome, requested, setOf } from "./members.ts";
import { type Message, type Run, linesOf } from "./model.ts";

/** Formats a time of the run in seconds: `1.234 567 s`. */
export function seconds(t: number): string {
  const micro = Math.round(t), rest = String(micro % 1_000_000).padStart(6, "0");
  return `${Math.floor(micro / 1_000_000)}.${rest.slice(0, 3)}${rest.slice(3) === "000" ? "" : "\u202f" + rest.slice(3)} s`;
}

/** Formats a duration in a suitable unit. */
export function duration(t: number): string {
  if (t < 1000) return `${Math.round(t)} \u00b5s`;
  if (t < 1_000_000) return `${+(t / 1000).toFixed(t < 10_000 ? 2 : 1)} ms`;
  return `${+(t / 1_000_000).toFixed(2)} s`;
}

/** A number with its noun: `1 server`, `290 times`. */
export const counted = (count: number, noun: string): string =>
  `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;

export const party = (run: Run, p: Party): string =>
  typeof p === "number" ? run.servers[p]?.name ?? `server ${p}` : p;
/** The short name for a lane: `S4`, `S4 (group 2)`. A name that the lab has given stays as it is. */
export function short(run: Run, p: Party): string {
  if (typeof p === "string" || party(run, p) !== `server ${p}`) return party(run, p);
  const group = run.servers[p]?.group;
  return group ? `S${p} (${group.name})` : `S${p}`;
}

/** The kinds of messages. A heartbeat is an AppendEntries without entries. */
export type Kind = "vote" | "append" | "heartbeat" | "snapshot" | "other";
export const KINDS: readonly Kind[] = ["vote", "append", "heartbeat", "snapshot", "other"];
export const KIND_NAMES: Record<Kind, string> = {
  vote: "RequestVote", append: "AppendEntries with entries", heartbeat: "AppendEntries without entries", snapshot: "InstallSnapshot", other: "other calls",
};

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

/** Whether a reply is a refusal. */
export const refused = (message: Message): boolean => message.line.vote_granted === false || message.line.success === false;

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
  if (l.data_bytes !== undefined) put("data", `${l.data_bytes} bytes`);
  if (l.more_fields && l.text === undefined) put("and", "fields of its author's own");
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
  if (count === 0) return "none: a heartbeat";
  const left = count - entries.length;
  const shown = entries.map(([index, term, command]) => `${index}: ${command ?? "?"} of term ${term}`);
  if (left > 0) shown.unshift(`${left} more`);
  return shown.join("\n");
}

/** Describes a message in one line: `RequestVote term 3, last entry 7 of term 2`. */
export function message(m: Message): string {
  const l = m.line, yes = (b: boolean | undefined, a: string, c: string) => b === undefined ? "" : b ? a : c;
  const term = l.term === undefined ? "" : ` term ${l.term}`;
  switch (l.type) {
    case "RequestVote": return `RequestVote${term}, last entry ${l.last_log_index} of term ${l.last_log_term}`;
    case "RequestVoteReply": return `RequestVote reply${term}: ${yes(l.vote_granted, "vote granted", "vote refused") || "?"}`;
    case "AppendEntries": {
      const count = l.count ?? l.entries?.length ?? 0, after = (n: number) => plus(l.prev_log_index ?? 0, n);
      const what = count === 0 ? "heartbeat" : count === 1 ? `entry ${after(1)}` : `entries ${after(1)} to ${after(count)}`;
      return `AppendEntries${term}, ${what} after ${l.prev_log_index} of term ${l.prev_log_term}, leader_commit ${l.leader_commit}`;
    }
    case "AppendEntriesReply": return `AppendEntries reply${term}: ${yes(l.success, "success", "refused") || "?"}`;
    case "InstallSnapshot": return `InstallSnapshot${term}, up to ${l.last_included_index} of term ${l.last_included_term}`;
    case "InstallSnapshotReply": return `InstallSnapshot reply${term}`;
    default: return m.reply ? `${m.method} reply${l.text === undefined ? "" : `: ${l.text}`}` : content(m);
  }
}

/** The content of a message. A request also has the name of its procedure, unless its type says the same. */
export function content({ line: { text }, method, reply }: Message): string {
  if (text === undefined) return reply ? "a reply" : method;
  const plain = (name: string) => name.replaceAll("_", "").toLowerCase();
  return reply || plain(text).startsWith(plain(method)) ? text : `${method} ${text}`;
}

/**
 * The content of a request where only its beginning fits. A struct in the first of several fields is left
 * out, since that is usually the id of the request.
 */
export function gist(request: Message): string {
  const rest = /^\w+ \{ \w+: \w+ \{[^{}"]*\}, (.*) \}$/.exec(request.line.text ?? "")?.[1];
  return rest === undefined ? content(request) : `${request.method} \u2026 ${rest}`;
}

/** The content of the reply to a request. */
export function answer(run: Run, request: Message): string {
  const reply = replyTo(run, request);
  return reply ? content(reply) : "no reply";
}

const plus = (a: Numeral, b: number): Numeral => typeof a === "number" ? a + b : String(BigInt(a) + BigInt(b));

export const between = (run: Run, m: Message): string => `${short(run, m.from)} \u2192 ${short(run, m.to)}`;

const WHY: Record<string, string> = {
  LinkDisabled: "the link was cut when it was sent", NoServer: "the server was down when it was sent",
  LinkCut: "the link was cut while it was on its way", ServerDeleted: "the server crashed meanwhile",
  CallerClosed: "the caller crashed meanwhile", Loss: "the network lost it", Intercepted: "the test's script dropped it",
  CallOver: "the caller no longer waited", Unanswered: "the handler returned an error", Panicked: "the handler panicked",
  NetworkStopped: "the network was gone",
};

const REFUSED: Record<string, string> = {
  NotLeader: "it does not lead", NotReady: "it has not committed an entry of its term",
  InProgress: "another change or a transfer is in progress", Invalid: "the request does not fit its members",
};

/** The word for a dropped message. */
function lost(why: string | undefined): string {
  return why === "CallOver" ? "ignored" : why === "Unanswered" || why === "Panicked" ? "NO ANSWER" : "LOST";
}

/** Describes the fate of a message. */
export function fate(m: Message): string {
  const out: string[] = [];
  if (m.original) out.push("a copy that the network made");
  if (m.delay > 0) out.push(`delayed by ${duration(m.delay)}`);
  if (m.held) out.push(m.released ? `held back until ${seconds(m.released.t)}` : "held back");
  if (m.fate === "delivered") out.push(`delivered after ${duration(m.end!.t - m.sent.t)}`);
  else if (m.fate === "dropped") out.push(`${lost(m.why)}: ${Object.hasOwn(WHY, m.why ?? "") ? WHY[m.why!] : m.why}`);
  else out.push("still on its way at the end");
  if (m.copies > 0) out.push(`duplicated (${m.copies} more)`);
  return out.join(", ");
}

/** Describes an event in one line, without its effects. Returns `undefined` for lines that only report effects. */
export function sentence(run: Run, step: number, line: Line): string | undefined {
  const about = (id: number) => run.about.get(step)?.find(m => m.line.id === id);
  const who = "server" in line && line.server != null ? party(run, line.server) : "";
  switch (line.kind) {
    case "start": {
      const snapshot = line.snapshot_bytes > 0 ? ` and a snapshot of ${line.snapshot_bytes} bytes` : "";
      const again = line.life > 0 ? ` again, with ${line.state_bytes} bytes of state${snapshot}` : "";
      return `${who} starts${again}`;
    }
    case "crash": return `${who} crashes${line.how ? ` (${line.how})` : ""}`;
    case "freeze": return `${who} stands still`;
    case "thaw": return `${who} goes on`;
    case "links": {
      if (line.groups[0]?.length === run.servers.length) return "all servers reach each other";
      const groups = line.groups.filter(g => g.length > 1).map(g => `{${g.join(", ")}}`);
      const alone = run.servers.map(s => s.number).filter(s => !line.groups.some(g => g.length > 1 && g.includes(s)));
      return [groups.length ? `connected: ${groups.join(" ")}` : "", alone.length ? `cut off: ${alone.join(", ")}` : ""].filter(Boolean).join("; ");
    }
    case "send": { const m = about(line.id); return m && `sent ${between(run, m)}  ${message(m)}`; }
    case "deliver": { const m = about(line.id); return m && `arrived ${between(run, m)}  ${message(m)}`; }
    case "drop": { const m = about(line.id); return m && `${lost(line.why)} ${between(run, m)}  ${message(m)} (${line.why})`; }
    case "duplicate": { const m = about(line.id); return m && `duplicated ${between(run, m)}  ${message(m)}`; }
    case "release": { const m = about(line.id); return m && `released ${between(run, m)}  ${message(m)}`; }
    case "apply": return `${who} applies ${line.command} at index ${line.index}`;
    case "apply-snapshot": return `${who} hands its service a snapshot up to ${line.index} of term ${line.term}`;
    case "accept": return `${who} accepts ${line.command} at index ${line.index} in term ${line.term}`;
    case "initial": return `the first members are ${setOf(line.members)}`;
    case "ask": return `${who} is asked to ${requested(line)}`;
    case "refuse": {
      const request = run.requests.find(request => request.answer === line);
      return `${request ? outcome(request) : `${who} refuses: ${line.why}`}${Object.hasOwn(REFUSED, line.why) ? ` (${REFUSED[line.why]})` : ""}`;
    }
    case "says": return `${who} says that it ${line.is_leader ? "leads" : "does not lead"} term ${line.term}`;
    case "phase": return `the test: ${line.title}`;
    case "op": return `${line.client}: ${line.op}(${line.key}${line.value === undefined ? "" : `, ${line.value || '""'}`}) begins`;
    case "op-end": {
      const op = run.operations.get(line.id);
      return op && `${op.line.client}: ${op.line.op}(${op.line.key}) ends${line.value == null ? "" : ` with ${line.value}`}`;
    }
    case "failure": return `FAILURE: ${line.text.split("\n", 1)[0]}`;
    case "end": return line.ok ? "the test has passed" : "the run ends";
    default: return undefined;
  }
}

/** Describes a step in one line. */
export function stepSentence(run: Run, step: number): string {
  for (const line of linesOf(run, step)) {
    const told = sentence(run, step, line);
    if (told !== undefined) return told;
  }
  const log = linesOf(run, step).find(line => line.kind === "line");
  return log?.kind === "line" ? `${log.server === undefined ? log.thread : party(run, log.server)} logs: ${log.text}` : "";
}
