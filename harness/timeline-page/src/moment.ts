// The state of a run at one moment, and the changes that a step made.
//
// A message is not a state, and may be the very thing that is wrong. So `serverAt` says which values are only inferred
// from messages, and whatever shows such a value must mark it.
import { type Shown, shown } from "./inferred.ts";
import { tr } from "./language.ts";
import type { Line, LineOf, Numeral, Role } from "./log.ts";
import { setOf } from "./members.ts";
import { type Cell, type Message, type Operation, type Own, type Progress, type Run, type Server, type State, type Value, linesOf } from "./model.ts";
import { entryRange } from "./words.ts";

export interface ServerNow extends State {
  number: number;
  name: string;
  raft: boolean;
  alive: boolean;
  frozen: boolean;
  /** The index of the server's group; -1 if it is cut off from all others. */
  group: number;
  /** Whether the log has told anything about the server yet. */
  known: boolean;
  /** Whether this step changed the server. */
  changed: boolean;
  /** The latest configuration in its log; `null` if it is unknown, `undefined` if the members are fixed. */
  members: number[] | null | undefined;
  /** Its own variables. If they are known, they replace the inferred state. */
  own: Own | undefined;
  /** Whether each value rests on messages, and not on the server's variables, an answer of `state`, or what it has applied. */
  inferred: Record<Value, boolean>;
}

/** The values that a server's variables show, under the names of `State`. */
function ofVariables({ omitted }: Run, own: Own): Partial<State> {
  return {
    ...own.role && { role: own.role },
    ...!omitted.has("term") && { term: own.current_term },
    ...!omitted.has("voted_for") && { voted_for: own.voted_for },
    ...!omitted.has("log") && { first: Number(own.snapshot[0]) + 1, last: Number((own.log.at(-1) ?? own.snapshot)[0]) },
    ...!omitted.has("commit") && { commit: own.commit_index },
    ...!omitted.has("applied") && { applied: own.last_applied },
  };
}

/** With `heedsAnswers`, a fresh answer of `state` counts too. */
export function serverAt(run: Run, server: Server, step: number, heedsAnswers = true): ServerNow {
  const state = server.state.at(step), own = server.own.at(step), said = heedsAnswers ? server.said.at(step) : undefined;
  const alive = server.alive.at(step) ?? false;
  const observed: Partial<State> = {
    ...state && (server.hasApplied.at(step) || !state.applied) && { applied: state.applied },
    ...said && { term: said.term }, ...said?.is_leader && { role: "leader" },
    ...own && ofVariables(run, own),
    ...!alive && { role: "dead" },
  };
  const lacks = (name: keyof State): boolean => server.raft && !run.log.head.probed && !(name in observed);
  return {
    ...(state ?? { role: "dead", term: 0, voted_for: undefined, leader: undefined, commit: 0, applied: null, first: 1, last: 0 }),
    ...observed,
    inferred: {
      role: lacks("role"), term: lacks("term"), voted_for: lacks("voted_for"), log: lacks("last"), commit: lacks("commit"), applied: lacks("applied"),
    },
    number: server.number, alive, frozen: server.frozen.at(step) ?? false, group: groupOf(run, server.number, step),
    name: server.name, raft: server.raft, own,
    known: state !== undefined, changed: server.state.changedAt(step), members: server.members.at(step),
  };
}

/** The state of a server in a word. Only a Raft has a role. */
export function condition({ alive, known, frozen, raft, role, inferred }: ServerNow): Shown {
  if (!alive) return shown(known ? tr`crashed` : tr`not started`, false);
  return frozen ? shown(tr`frozen`, false) : raft ? shown(roleName(role), inferred.role) : shown(tr`running`, false);
}

export const termOf = ({ term, inferred }: ServerNow): Shown => shown(tr`term ${term}`, inferred.term);

/** The messages show a vote, but never that there is none. */
export const voteOf = ({ voted_for, inferred }: ServerNow): Shown => voted_for != null ? shown(voted_for, inferred.voted_for)
  : shown(inferred.voted_for ? tr`not known` : tr`nobody`, false);

/** From outside, one sees what a server has applied, but not its variable for that. */
export const appliedName = (run: Run, { own }: ServerNow): string => own && !run.omitted.has("applied") ? "last_applied" : tr`applied up to`;

export function roleName(role: Role): string {
  return { follower: tr`follower`, candidate: tr`candidate`, leader: tr`leader`, dead: tr`crashed` }[role] ?? role;
}

/** Whether two servers belong to the same Raft. */
export function arePeers(run: Run, a: number, b: number): boolean {
  const one = run.servers[a]!, other = run.servers[b]!;
  return one.raft && other.raft && one.group === other.group;
}

export function groupOf(run: Run, server: number, step: number): number {
  const groups = run.links.at(step);
  return groups ? groups.findIndex(group => group.includes(server) && group.length > 1) : 0;
}

/** Whether all servers can reach each other. */
export function whole(run: Run, groups: number[][] | undefined): boolean {
  return !groups || (groups.length > 0 && groups[0]!.length === run.servers.length);
}

/** An entry of a server's log; `null` beyond the end of the log, `undefined` where a snapshot has replaced it. */
export function cellAt(server: Server, state: State, index: number, step: number): Cell | null | undefined {
  if (index < state.first) return undefined;
  if (index > state.last) return null;
  return server.cells.get(index)?.at(step) ?? { term: 0, command: null };
}

/** The living leader with the highest term, in the Raft of server `peer`. */
export function leaderAt(run: Run, step: number, peer = 0): ServerNow | undefined {
  return leadersAt(run, step).find(leader => arePeers(run, leader.number, peer));
}

/** All servers that consider themselves leaders, the highest term first. */
export function leadersAt(run: Run, step: number): ServerNow[] {
  return run.servers.map(server => serverAt(run, server, step))
    .filter(state => state.role === "leader").sort((a, b) => Number(b.term) - Number(a.term));
}

/** The leader's progress with a follower. Values from an earlier term do not count. */
export function progressAt(run: Run, leader: ServerNow, follower: number, step: number): Progress | undefined {
  if (leader.own) {
    const peer = run.servers[follower]!, place = peer.group?.servers.indexOf(peer) ?? follower;
    const next = leader.own.next_index[place], match = leader.own.match_index[place];
    return next === undefined || match === undefined ? undefined : { next, match, term: leader.term };
  }
  const progress = run.servers[leader.number]?.progress.get(follower)?.at(step);
  return progress?.term === leader.term ? progress : undefined;
}

/** The operations of these clients that were in progress at some time in a period. */
export function inView(run: Run, clients: readonly string[], from: number, to: number): Operation[] {
  return clients.flatMap(client => {
    const all = run.operationsOf.get(client) ?? [];
    let first = 0, end = all.length;
    // Find the first operation that ends in the period or later.
    while (first < end) {
      const middle = (first + end) >>> 1;
      if ((all[middle]!.to?.t ?? Infinity) < from) first = middle + 1; else end = middle;
    }
    while (end < all.length && all[end]!.from.t <= to) end++;
    return all.slice(first, end);
  });
}

/** Describes the changes of a server's own variables in a step, or after the step `since`. */
export function ownEffects({ own }: Server, step: number, since = step - 1): string[] {
  const before = own.at(since), now = own.at(step);
  if (!before || !now) return [];
  const names = ["current_term", "voted_for", "role", "votes", "commit_index", "last_applied", "next_index", "match_index", "notes"] as const;
  const end = ({ log, snapshot }: Own): string => {
    const [index, term] = log.at(-1) ?? snapshot;
    return index === 0 ? tr`empty` : tr`ends at ${index}, in term ${term}`;
  };
  const changes = [
    ...names.map(name => [name, JSON.stringify(before[name]), JSON.stringify(now[name])]),
    [tr`snapshot`, tr`up to ${before.snapshot[0]}`, tr`up to ${now.snapshot[0]}`], ["log", end(before), end(now)],
  ];
  return changes.flatMap(([name, old, young]) => old === young ? [] : `${name} ${old} \u2192 ${young}`);
}

/** Describes the changes that a step, or some of its lines, made to a server: `commit_index 4 -> 5`. */
export function effects(run: Run, step: number, number: number, lines = linesOf(run, step)): string[] {
  const server = run.servers[number];
  if (!server || !server.raft && run.log.head.cast.length > 0) return [];
  const out: string[] = [];
  for (const line of lines) if ("server" in line && line.server === number) effect(server, step, line, out);
  return [...new Set(out)];
}

function effect(server: Server, step: number, line: Line, out: string[]): void {
  const before = server.state.at(step - 1), now = server.state.at(step)!;
  switch (line.kind) {
    case "state": {
      if (!before) { out.push(tr`${roleName(now.role)} in term ${now.term}`); break; }
      if (now.term !== before.term) out.push(`current_term ${before.term} \u2192 ${now.term}`);
      if (now.role !== before.role) out.push(`${roleName(before.role)} \u2192 ${roleName(now.role)}`);
      if (now.voted_for !== before.voted_for && now.voted_for != null) out.push(`voted_for ${now.voted_for}`);
      if (now.commit !== before.commit) out.push(`commit_index ${before.commit} \u2192 ${now.commit}`);
      if (now.applied !== before.applied && now.applied !== null) out.push(`last_applied ${before.applied} \u2192 ${now.applied}`);
      break;
    }
    case "log": {
      const had = before?.last ?? 0;
      const from = Number(line.from), last = Number(line.entries.at(-1)?.[0] ?? from - 1);
      // The entries are not removed in this step: the failure shows that they were missing.
      if (server.lacks.changedAt(step) && line.entries.length === 0) break;
      if (from <= had) out.push(tr`log: removes ${entryRange(from, had)}`);
      if (last >= from) out.push(tr`log: appends ${entryRange(from, last)}`);
      break;
    }
    case "members": {
      const was = server.members.at(step - 1);
      const change = was === undefined ? setOf(line.members) : `${setOf(was)} \u2192 ${setOf(line.members)}`;
      out.push(tr`members ${change}`);
      break;
    }
    case "lacks": out.push(tr`may lack entry ${line.index}: its log is unknown from there on`); break;
    case "compact": out.push(tr`snapshot up to ${line.index} of term ${line.term === 0 ? "?" : line.term}`); break;
    case "progress": {
      const changes = server.progress.get(line.follower)!;
      const was = changes.at(step - 1), old = was?.term === now?.term ? was : undefined;
      const change = (name: string, a: Numeral | undefined, b: Numeral) =>
        a === b ? tr`${name} stays ${b}` : `${name} ${a ?? "?"} \u2192 ${b}`;
      const next = change(`next_index[${line.follower}]`, old?.next, line.next);
      out.push(tr`${next}, ${change(`match_index[${line.follower}]`, old?.match, line.match)}`);
      break;
    }
    case "apply": out.push(tr`applies ${line.command} at index ${line.index}`); break;
    case "apply-snapshot": out.push(tr`hands its service the snapshot up to ${line.index}`); break;
    default: break;
  }
}

/** The saves of a server between the delivery of a request and its reply. */
export function savesOf(run: Run, reply: Message): LineOf<"save">[] {
  const begun = run.calls.get(reply.line.call)?.request?.end?.step;
  if (!reply.reply || begun === undefined) return [];
  const lines = run.log.lines.slice(run.starts[begun + 1], run.starts[reply.sent.step + 1]);
  return lines.flatMap(line => line.kind === "save" && line.server === reply.from ? [line] : []);
}

/** The effects of a message on its receiver, both at its delivery and when the receiver sent its reply. */
export function consequences(run: Run, message: Message): string[] {
  if (message.fate !== "delivered" || typeof message.to !== "number" || !message.end) return [];
  const steps = [message.end.step];
  if (!message.reply) {
    const call = run.calls.get(message.line.call);
    const reply = call?.replies.find(reply => reply.sent.step >= message.end!.step && !reply.original);
    if (reply && call?.request === message) steps.push(reply.sent.step);
  }
  return [...new Set(steps.flatMap(step => effects(run, step, message.to as number)))];
}
