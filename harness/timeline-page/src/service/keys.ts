// Where the keys of a service were last seen. A configuration only says where a key should be, so it places none.
import type { Operation, Run } from "../model.ts";
import { meaningsOf } from "./entries.ts";
import { ownerOf, teamsOf } from "./lab.ts";

/** The last operation on a key that has returned, and the group that has answered it. A store without shards has no id. */
export interface Sighting { operation: Operation; group: string | undefined }

/** The server whose reply reached the clerk last before the operation returned. */
function answererOf(run: Run, operation: Operation): number | undefined {
  const replies = run.messages.filter(({ reply, line, fate, end }) =>
    reply && fate === "delivered" && end!.step <= operation.to!.step && run.calls.get(line.call)?.request?.operation === operation);
  const last = replies.sort((a, b) => a.end!.step - b.end!.step).at(-1);
  return typeof last?.from === "number" ? last.from : undefined;
}

/** Whether another group has been given the key's shard between the operation's call and this step. */
function mayHaveMoved(run: Run, { operation: { line: { shard }, from }, group }: Sighting, step: number): boolean {
  if (shard === undefined) return false;
  const isReassigned = (run.activities.get(`shard ${shard}`) ?? [])
    .some(change => from.step < change.step && change.step <= step && ownerOf(run, shard, change.step) !== group);
  return isReassigned || [...meaningsOf(run).values()].some(({ shard: its, receiver, committed = Infinity }) =>
    its === shard && receiver !== group && from.step < committed && committed <= step);
}

/** Returns `undefined` if no group has answered for the key, or if its shard may have moved since. */
export function sightingOf(run: Run, key: string, step: number): Sighting | undefined {
  const returned = [...run.operations.values()].filter(({ line, to }) => line.key === key && to !== undefined && to.step <= step);
  const operation = returned.sort((a, b) => a.to!.step - b.to!.step).at(-1), server = operation && answererOf(run, operation);
  const team = teamsOf(run).find(({ servers, isKeeper }) => !isKeeper && servers.some(({ number }) => number === server));
  if (!operation || !team) return undefined;
  const sighting = { operation, group: team.id };
  return mayHaveMoved(run, sighting, step) ? undefined : sighting;
}
