// The witness of a headline: a moment, a server and messages. Every tab opens on it, and every picture draws it.
import { exchange, replyToDelivery } from "./focus.ts";
import { firstFolds } from "./folds.ts";
import { ACTION_MAX_MICROS, type Message, type Operation, type Run, type Server, linesOf } from "./model.ts";
import { isService, labOf } from "./service/lab.ts";
import { kindOf } from "./words.ts";

export interface Witness {
  /** It is about the state after `step`, and the changes after the step `since`. */
  since: number;
  step: number;
  server: number | undefined;
  /** Whether the server's action was wrong although its inputs were right. If not, the bug only shows on it. */
  goesWrong: boolean;
  /** The most important one is the first. */
  messages: Message[];
  /** Whether the finding names no message, so that `messages` only has one of the last calls that the report lists. */
  isOnlyListed: boolean;
}

/** The time in microseconds within which an event has its direct effects: half the shortest latency. */
export const INSTANT = 250;
/** A picture has room for so many messages of a failure's evidence. */
const EVIDENCE_MAX = 3;

/** The step before those that happen at the same instant as this one. */
export function beforeInstant(run: Run, step: number): number {
  let first = step;
  while (first > 0 && run.times[step]! - run.times[first - 1]! < INSTANT) first--;
  return Math.max(first - 1, 0);
}

/** The number of the last event before the instant of a step. A silent step has the number of the next event. */
export function eventBeforeInstant(run: Run, step: number): number {
  const before = beforeInstant(run, step);
  return (run.numbers[before] ?? 0) - Number(run.silent.has(before));
}

/** The steps after `since`, up to `step`. */
export const stepsOf = (since: number, step: number): number[] => Array.from({ length: Math.max(step - since, 0) }, (_, offset) => since + 1 + offset);

export const receivedBy = (run: Run, server: number | string | undefined, steps: number[]): Message[] =>
  steps.flatMap(step => run.about.get(step)?.filter(({ to, fate, end }) => to === server && fate === "delivered" && end!.step === step) ?? []);

export const sentBy = (run: Run, server: number | string | undefined, steps: number[]): Message[] =>
  steps.flatMap(step => run.about.get(step)?.filter(({ from, sent, original }) => from === server && sent.step === step && !original) ?? []);

const isOfRaft = (run: Run): boolean => run.raft && labOf(run) === undefined && !firstFolds(run).has("raft");

/** In a service, a message of Raft would not tell the reader which request it carries. */
export const matters = (run: Run, message: Message): boolean => kindOf(run, message) === "other" || !firstFolds(run).has("raft");

/** The server that the report names as having gone wrong. */
export function faultyServer({ diagnosis, failure }: Run): number | undefined {
  // A wrong action without a server is a clerk's.
  if (diagnosis?.line.wrong_step) return diagnosis.line.server;
  const { server, servers } = failure?.line ?? {};
  return diagnosis?.line.server ?? server ?? (Array.isArray(servers) && servers.length === 1 ? servers[0] : undefined);
}

/**
 * The server on which the bug shows. A service's finding has the server on which its location ran, and that may be in
 * another group. So the mark needs the finding's sentence to begin with a server, or a clerk's call among `messages`.
 */
function showsOn(run: Run, messages: Message[]): number | undefined {
  const server = faultyServer(run), { text, server: located } = run.diagnosis?.line ?? {};
  if (!isService(run) || text === undefined || located === undefined) return server;
  const named = /^(?:[\w ]+: )?server (\d+)/.exec(text)?.[1];
  if (named !== undefined) return Number(named);
  return messages.some(({ from, to }) => from === server && typeof to === "string" || to === server && typeof from === "string") ? server : undefined;
}

/** The action that a step belongs to. It lies between two readings of the variables, or else between two deliveries at one instant. */
function actionAround(run: Run, { number, own, alive }: Server, step: number): [since: number, step: number] {
  const receives = (at: number): boolean => receivedBy(run, number, [at]).length > 0;
  const acts = (at: number): boolean => receives(at) || sentBy(run, number, [at]).length > 0
    || linesOf(run, at).some(line => /^(apply|accept|start)/.test(line.kind) && "server" in line && line.server === number);
  // Events before its last start belong to another life.
  const born = alive.steps.findLast((at, position) => at <= step && alive.values[position]) ?? 0;
  const readings = own.steps.filter((_, position) => own.values[position]), next = readings.find(at => at >= step);
  if (next !== undefined && run.times[next]! - run.times[step]! <= ACTION_MAX_MICROS) {
    // A move shares its step with its first event, so a reading may come before the event of its own step.
    const previous = readings.findLast(at => at < step) ?? 0, first = own.at(previous)?.n ?? 0;
    return [Math.max((stepsOf(Math.max(previous, born) - 1, next).find(at => run.numbers[at]! >= first && acts(at)) ?? next) - 1, 0), next];
  }
  let end = step;
  for (let at = step + 1; run.times[at]! - run.times[step]! < INSTANT && !receives(at); at++) if (acts(at)) end = at;
  const earliest = Math.max(beforeInstant(run, step), born - 1, 0);
  return [(stepsOf(earliest, step).findLast(receives) ?? earliest + 1) - 1, end];
}

/** Of the calls that the report lists, the one that moved last up to a step. Those of the server `caller` come first. */
function listedCall(run: Run, step: number, caller?: number): Message[] {
  const movedAt = (request: Message): number =>
    Math.max(-1, ...exchange(run, request).flatMap(({ sent, end }) => [sent.step, end?.step ?? -1]).filter(at => at <= step));
  const listed = (run.focus?.trail ?? []).filter(call => movedAt(call) >= 0).sort((a, b) => movedAt(a) - movedAt(b));
  const request = listed.findLast(({ from }) => from === caller) ?? listed.at(-1);
  return request ? [request, replyToDelivery(run, request)].filter(message => message !== undefined) : [];
}

function ofAction(run: Run, { line, step: shownAt }: NonNullable<Run["diagnosis"]>): Witness {
  const server = run.servers[line.server ?? -1], named = run.messages.filter(message => message.line.id === line.message && matters(run, message));
  const common = { server: line.server, goesWrong: line.symptom !== true };
  if (!server || !isOfRaft(run)) {
    const messages = named.length > 0 ? named : listedCall(run, shownAt);
    return { ...common, server: showsOn(run, messages), since: beforeInstant(run, shownAt), step: shownAt, messages, isOnlyListed: named.length === 0 };
  }
  const [since, step] = actionAround(run, server, shownAt), steps = stepsOf(since, step);
  // The finding may name only a variable, so the action's last input and all that it has sent belong to it.
  const all = [...named, ...receivedBy(run, server.number, steps).slice(-1), ...sentBy(run, server.number, steps).reverse()];
  return { ...common, since, step, messages: [...new Set(all)], isOnlyListed: false };
}

/** What the failure's own sentence is about. */
export function witnessOfFailure(run: Run, { moment, evidence, core }: NonNullable<Run["failure"]>): Witness {
  // The clerks' answers are judged when the run is over. The one that matters arrived just before its operation ended.
  const operation = core.at(-1), step = operation?.to?.step ?? moment.step, server = faultyServer(run);
  const answerOf = ({ line, from, to }: Operation): Message[] => to ? receivedBy(run, line.client, stepsOf(from.step, to.step)).slice(-1) : [];
  // A service has a picture of all operations. Elsewhere only their answers show the contradiction.
  const answer = (isService(run) ? core.slice(-1) : core.toReversed()).flatMap(answerOf);
  const all = evidence.flatMap(at => run.about.get(at) ?? []).filter(message => matters(run, message));
  // A check usually objects to its last message because of its first.
  const seen = [...all.slice(-1), ...all.slice(0, 1), ...all.toReversed()];
  const messages = [answer, seen, isOfRaft(run) ? [] : listedCall(run, step, run.raft ? undefined : server)].find(found => found.length > 0) ?? [];
  const drawn = [...new Set(messages)].slice(0, EVIDENCE_MAX), isOnlyListed = messages !== answer && messages !== seen;
  return { since: beforeInstant(run, step), step, server: showsOn(run, drawn), goesWrong: false, messages: drawn, isOnlyListed };
}

/** Whether the first wrong action is among the first events, which the log of a long run leaves out. */
export function lacksAction({ diagnosis, log }: Run): boolean {
  const { wrong_step, event = Infinity } = diagnosis?.line ?? {};
  return wrong_step === true && event < log.head.left_out;
}

/** What the headline is about: the first wrong action, or else the failure. */
export function witnessOf(run: Run): Witness | undefined {
  if (lacksAction(run)) return { since: 0, step: 0, server: undefined, goesWrong: false, messages: [], isOnlyListed: false };
  if (run.diagnosis?.line.wrong_step) return ofAction(run, run.diagnosis);
  return run.failure && witnessOfFailure(run, run.failure);
}
