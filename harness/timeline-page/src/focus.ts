// The part of a failed run to look at first: the calls that concern the failure, and those that repeat.
import { above } from "./changes.ts";
import type { FocusFields } from "./log.ts";
import type { Message, Moment, Run } from "./model.ts";

export interface Focus {
  /** The step at which the page opens. */
  step: number;
  /** What the calls have in common: `key "k3", shard 3`. May be empty. */
  subject: string;
  /** The requests that concern the subject, and the first of each repeated exchange. In order of arrival. */
  trail: Message[];
  /** How often an exchange took place, by its first call. */
  times: Map<number, number>;
  /** The calls that only repeat such an exchange, each with the first call. */
  repeats: Map<number, number>;
  /** Whether Raft is at fault. */
  raft: boolean;
}

/** The reply that reached the caller, or else the first one that was sent. */
export function replyTo(run: Run, request: Message): Message | undefined {
  const replies = run.calls.get(request.line.call)?.replies ?? [];
  return replies.find(reply => reply.fate === "delivered") ?? replies[0];
}

/** All messages of the call that this one belongs to, with their copies. */
export function exchange(run: Run, message: Message): Message[] {
  const { request, others, replies } = run.calls.get(message.line.call)!;
  return [...(request ? [request] : []), ...others, ...replies];
}

/** When the last copy of a request arrived, or when it was sent if none did. */
export function arrival(run: Run, request: Message): Moment {
  return exchange(run, request).flatMap(m => !m.reply && m.fate === "delivered" ? m.end! : [])
    .reduce((a, b) => b.step > a.step ? b : a, request.sent);
}

/** The log only counts the repeats. They are the next calls with the same content, other than `listed`. */
function repeatsOf(run: Run, times: Focus["times"], listed: Set<number>): Focus["repeats"] {
  const begun = new Map<string, { first: number; left: number }>(), repeats = new Map<number, number>();
  for (const [id, { request }] of run.calls) {
    if (!request) continue;
    // A clerk repeats its request to one server of a group after the other.
    const { from, to, method, line } = request, group = run.servers[Number(to)]?.group?.name;
    const content = JSON.stringify([from, group, method, line.text, replyTo(run, request)?.line.text]);
    if (times.has(id)) begun.set(content, { first: id, left: times.get(id)! - 1 });
    const series = begun.get(content);
    if (series && !listed.has(id) && series.left-- > 0) repeats.set(id, series.first);
  }
  return repeats;
}

/** Finds the calls of a focus. Skips those that a long log has left out. */
export function focusOf(run: Run, fields: FocusFields, failed: number): Focus {
  const times = new Map(fields.repeats?.map(({ call, times }) => [call, times]));
  const calls = new Set([...fields.calls ?? [], ...times.keys()]);
  const trail = [...calls].flatMap(id => run.calls.get(id)?.request ?? [])
    .sort((a, b) => arrival(run, a).step - arrival(run, b).step);
  const repeats = repeatsOf(run, times, calls);
  const step = fields.event == null ? failed : Math.max(0, above(run.numbers, fields.event) - 1);
  return { step, subject: fields.subject ?? "", trail, times, repeats, raft: fields.raft ?? false };
}
