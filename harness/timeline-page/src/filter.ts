// Selects the messages to show: by kind, by direction (request or reply), by sender and receiver, and by fate.
import { type Folds, unfolded } from "./folds.ts";
import type { Message, Run } from "./model.ts";
import { type Kind, KINDS, kindOf } from "./words.ts";

export const FATES = ["delivered", "lost", "delayed", "duplicated"] as const;
export type FateName = (typeof FATES)[number];

export interface Filter {
  kinds: Set<Kind>;
  replies: boolean;
  /** A message is shown if it had at least one of these fates. */
  fates: Set<FateName>;
  /**
   * The sender and the receiver must be in this set. If it has only one member, one of the two is enough. All parties
   * that are not servers count as `"clients"`. An empty set allows all messages.
   */
  among: Set<number | "clients">;
}

export const everything = (): Filter => ({ kinds: new Set(KINDS), replies: true, fates: new Set(FATES), among: new Set() });

/** The fates of a message. A message still on its way at the end counts as delivered, because nothing went wrong with it. */
export function fatesOf(message: Message): FateName[] {
  const fates: FateName[] = [];
  if (message.fate === "dropped" && message.why !== "CallOver") fates.push("lost"); else fates.push("delivered");
  if (message.delay > 0 || message.held) fates.push("delayed");
  if (message.copies > 0 || message.original) fates.push("duplicated");
  return fates;
}

/**
 * Whether a message is shown. A message with several fates is hidden only if all of them are switched off, so a delayed
 * message is visible even without "delivered".
 */
export function shows(run: Run, filter: Filter, message: Message): boolean {
  if (message.reply && !filter.replies) return false;
  if (!filter.kinds.has(kindOf(run, message))) return false;
  if (!fatesOf(message).some(fate => filter.fates.has(fate))) return false;
  if (filter.among.size === 0) return true;
  const end = (party: number | string) => typeof party === "number" ? party : "clients";
  const both = filter.among.size === 1
    ? filter.among.has(end(message.from)) || filter.among.has(end(message.to))
    : filter.among.has(end(message.from)) && filter.among.has(end(message.to));
  return both;
}

/** The indexes of the messages shown, in the order in which they were sent. */
export function shown(run: Run, filter: Filter, folds: Folds = new Set()): number[] {
  return run.messages.filter(unfolded(run, folds))
    .filter(message => shows(run, filter, message)).map(message => message.place);
}

/** The steps at which the arrow keys stop. Steps that only concern hidden messages or log lines are skipped. */
export function stops(run: Run, filter: Filter, folds: Folds = new Set()): number[] {
  const out: number[] = [], stays = unfolded(run, folds);
  const isEvent = (kind: string) => OF_ITS_OWN.has(kind) || OF_RAFT.has(kind) && !folds.has("raft");
  for (let step = 0; step < run.times.length; step++) {
    let other = run.silent.has(step) && !folds.has("raft");
    for (let i = run.starts[step]!; i < run.starts[step + 1]! && !other; i++) other = isEvent(run.log.lines[i]!.kind);
    if (other || run.about.get(step)?.some(m => stays(m) && shows(run, filter, m))) out.push(step);
  }
  return out;
}

const OF_ITS_OWN = new Set([
  "start", "crash", "freeze", "thaw", "links", "phase", "op", "op-end", "failure", "end",
]);
const OF_RAFT = new Set(["accept", "apply", "apply-snapshot", "says", "initial", "ask", "refuse"]);
