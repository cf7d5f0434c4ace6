// What a frame has changed on the servers, under the names of figure 2.
import { entryAt, logOf, termAt } from "../cells.ts";
import { type Child, h } from "../dom.ts";
import { firstFolds } from "../folds.ts";
import { type Shown, marked, shown, spokenText } from "../inferred.ts";
import { tr } from "../language.ts";
import type { Run, Server } from "../model.ts";
import { type ServerNow, appliedName, condition, progressAt, serverAt, voteOf } from "../moment.ts";
import { party, unquoted } from "../words.ts";
import type { Frame } from "./frames.ts";

/** A longer log is shown by its end, and one with longer commands by its last index. */
const ENTRIES_SHOWN = 6, NAME_MAX = 4;
/** More servers would push the paper's rule out of view. */
const SERVERS_SHOWN = 3;

function logText(run: Run, server: ServerNow, step: number): string {
  const { first, last, number } = server, standing = { server, log: logOf(run, server, step), progress: undefined };
  const lacks = server.inferred.log ? run.servers[number]!.lacks.at(step) : undefined;
  if (lacks !== undefined) return tr`may lack entry ${lacks}`;
  if (last < first) return tr`empty`;
  const count = Math.min(last - first + 1, ENTRIES_SHOWN);
  const names = Array.from({ length: count }, (_, position) => {
    const index = last - count + 1 + position;
    return unquoted(entryAt(run, number, index, termAt(standing, index) ?? 0, step)?.command ?? "?");
  });
  if (names.some(name => name.length > NAME_MAX) || names.every(name => name === "?")) return tr`ends at ${last}, in term ${termAt(standing, last) || "?"}`;
  return (count < last - first + 1 ? "\u2026 " : "") + names.join(" ");
}

/** The values of a server after a step, by their names. */
export function valuesOf(run: Run, server: Server, step: number): Map<string, Shown> {
  const now = serverAt(run, server, step), { inferred } = now;
  const values = new Map([
    [tr`role`, condition(now)], ["current_term", shown(now.term, inferred.term)], ["voted_for", voteOf(now)],
    [tr`snapshot`, shown(now.first > 1 && !now.snapshot_lost ? tr`up to ${now.first - 1}` : tr`none`, inferred.log)], ["log", shown(logText(run, now, step), inferred.log)],
    ["commit_index", shown(now.commit, inferred.commit)], [appliedName(run, now), shown(now.applied ?? 0, inferred.applied)],
  ]);
  if (now.role === "candidate" && now.own?.votes != null) values.set(tr`votes`, shown(now.own.votes, false));
  if (now.role !== "leader") return values;
  for (const { number } of run.servers.filter(peer => peer !== server && peer.group === server.group)) {
    const progress = progressAt(run, now, number, step);
    if (!progress) continue;
    values.set(`next_index[${number}]`, shown(progress.next, !now.own)).set(`match_index[${number}]`, shown(progress.match, !now.own));
  }
  return values;
}

/** The changes of one server. A new leader's next_index and match_index are left to the grid of logs. */
export function differencesOf(run: Run, server: Server, { since, step }: Frame): [name: string, before: Shown, now: Shown][] {
  const before = valuesOf(run, server, since);
  return [...valuesOf(run, server, step)].flatMap(([name, now]) => {
    const old = before.get(name);
    return old === undefined || old.text === now.text ? [] : [[name, old, now]];
  });
}

/** The servers that have changed or act in a frame. The one that goes wrong is the first. */
export function changedServers(run: Run, frame: Frame): Server[] {
  const actor = frame.faulty ?? frame.subject;
  return run.servers.filter(server => server.raft && (server.number === actor || differencesOf(run, server, frame).length > 0))
    .sort((a, b) => Number(b.number === actor) - Number(a.number === actor));
}

/** Whether a server's changes in a frame are read from the server itself, and not from messages. */
export const areOwnChanges = (run: Run, server: Server, { since, step }: Frame): boolean =>
  Boolean(run.log.head.probed) || [since, step].every(at => server.own.at(at));

function changesOn(run: Run, server: Server, frame: Frame): Child[] {
  const name = party(run, server.number), rows = differencesOf(run, server, frame);
  const isOwn = areOwnChanges(run, server, frame);
  const list = rows.flatMap(([variable, before, now]) => [h("dt", {}, variable), h("dd", {}, marked(before), " \u2192 ", h("b", {}, marked(now)))]);
  const nothing = isOwn ? tr`Nothing in its term, vote, log or indexes.` : tr`The messages show no change.`;
  return [
    h("h2", {}, isOwn ? tr`What changed on ${name}` : tr`What changed on ${name}, inferred`),
    rows.length > 0 ? h("dl", { class: "differences" }, ...list) : h("p", { class: "soft" }, nothing),
  ];
}

export function differences(run: Run, frame: Frame): Child[] {
  if (firstFolds(run).has("raft")) return [];
  const changed = changedServers(run, frame), rest = changed.slice(SERVERS_SHOWN);
  const isInferred = rest.some(server => !areOwnChanges(run, server, frame)), numbers = rest.map(server => server.number).join(", ");
  return [
    ...changed.slice(0, SERVERS_SHOWN).flatMap(server => changesOn(run, server, frame)),
    rest.length > 0 && h("p", { class: "soft" }, tr`Also changed: server ${spokenText(shown(numbers, isInferred))}.`),
  ];
}
