// Divides a run into the few frames through which the reader steps. A frame is one line of the terminal's report.
import { above } from "../changes.ts";
import { replyTo } from "../focus.ts";
import { chosen, tr } from "../language.ts";
import type { Party, Reading, ReportRow } from "../log.ts";
import type { Message, Run } from "../model.ts";
import { ownEffects } from "../moment.ts";
import { labOf } from "../service/lab.ts";
import {
  INSTANT, type Witness, beforeInstant, lacksAction, matters, receivedBy, sentBy, stepsOf, witnessOf, witnessOfFailure,
} from "../witness.ts";
import { between, content, roughSeconds, stepSentence } from "../words.ts";
import { firstSentence } from "./explanation.ts";

export interface Frame {
  /** The numbers of its moves, or its time. */
  label: string;
  text: string;
  /** It shows the state after `step`, and the changes after the step `since`. */
  since: number;
  step: number;
  /** The numbers of its moves. Empty for an event of a test. */
  moves: number[];
  /** The messages that move in it. */
  messages: Message[];
  /** The party that acts. */
  subject: Party | undefined;
  /** The pairs of servers whose link is cut. */
  cut: number[][];
  kind: "plain" | "wrong" | "skipped";
  /** Whether the headline is about it. */
  hasHeadline?: boolean;
  /** The messages that its finding is about, the most important one first. They may have moved earlier, or not have arrived. */
  witness?: Message[];
  /** The server that its finding names, and whether that server's action was wrong. If not, the bug only shows there. */
  faulty?: number | undefined;
  goesWrong?: boolean;
  /** In a lesson: the clerk or controller whose action was wrong. */
  faultyClient?: string;
  /** In a service: what has happened in its moves, and what new clerks read after them. */
  effects?: string[];
  reading?: Reading | undefined;
}

/** The messages of a frame's picture, the most important one first. */
export const drawnIn = ({ witness = [], messages }: Frame): Message[] => [...new Set([...witness, ...messages])];

/** Two arrows with the same way would lie on each other, so a finding's message hides the less important ones. */
export const arrowsIn = (frame: Frame): Message[] => drawnIn(frame)
  .filter(({ from, to }, position) => !frame.witness?.slice(0, position).some(other => other.from === from && other.to === to));

export const faultLabel = ({ goesWrong }: Frame): string => goesWrong ? tr`✖ goes wrong` : tr`✖ the bug shows here`;

/** The message that a server received last between two steps, or else the first that it sent. */
function messagesOf(run: Run, server: Party | undefined, since: number, step: number): Message[] {
  const steps = stepsOf(since, step), found = receivedBy(run, server, steps).at(-1) ?? sentBy(run, server, steps)[0];
  return found ? [found] : [];
}

/** The state before the first move. */
export function beginning(run: Run): Frame {
  const step = Math.max((run.moves[0]?.step ?? run.times.length) - 1, 0);
  const text = tr`the beginning`;
  return { label: "0", text, since: step, step, moves: [], messages: [], subject: undefined, cut: [], kind: "plain" };
}

/**
 * A frame for each move of a scenario. With `isGrouped`, moves that share a sentence share a frame, unless the move
 * with the number `alone` is among them.
 */
export function framesOfMoves(run: Run, isGrouped: boolean, alone = 0): Frame[] {
  const frames: Frame[] = [], byId = new Map(run.messages.map(message => [message.line.id, message]));
  for (let position = 0; position < run.moves.length;) {
    const { line, step } = run.moves[position]!;
    const isSplit = !isGrouped || line.number <= alone && alone < line.number + (line.group?.moves ?? 0);
    const group = isSplit ? undefined : line.group;
    const lines = run.moves.slice(position, position + Math.max(group?.moves ?? 1, 1)).map(move => move.line);
    const last = lines.at(-1)!;
    position += lines.length;
    frames.push({
      label: last === line ? `${line.number}` : `${line.number}\u2013${last.number}`, text: chosen(group ?? line),
      since: Math.max(step - 1, 0), step: (run.moves[position]?.step ?? run.times.length) - 1,
      moves: lines.map(move => move.number), messages: lines.flatMap(move => byId.get(move.message ?? -1) ?? []),
      subject: line.server, cut: last.cut ?? [], kind: line.skipped ? "skipped" : "plain",
      effects: lines.flatMap(move => move.effects ?? []).map(chosen), reading: last.reading,
    });
  }
  markWrongMove(run, frames);
  return frames;
}

const marksOf = ({ messages, server, goesWrong }: Witness): Partial<Frame> => ({ witness: messages, faulty: server, goesWrong });

function markWrongMove(run: Run, frames: Frame[]): void {
  const witness = witnessOf(run), action = run.diagnosis?.line.wrong_step ? run.diagnosis : undefined;
  if (!witness) return;
  // A move without events has the number of the event after the wrong action.
  const endsWithIt = !action || run.moves.at(-1)?.line.n === action.line.event;
  const frame = endsWithIt ? frames.at(-1) : frames.findLast(({ since }) => since < action.step);
  if (!frame) return;
  Object.assign(frame, marksOf(witness), { kind: "wrong", hasHeadline: true });
  if (labOf(run) !== undefined) {
    // A service's picture cannot say that a call belongs to another move.
    const moves = ({ sent, end }: Message): boolean => sent.step <= frame.step && (end?.step ?? Infinity) > frame.since;
    if (!witness.messages.some(moves)) frame.witness = [];
  } else if (action && witness.step > frame.since) narrowToAction(run, frame, witness);
  else if (frame.subject === undefined) narrowToInstant(run, frame);
}

/** Leaves out the server's other actions, whose changes could hide those of the wrong one. */
function narrowToAction(run: Run, frame: Frame, { since, step, server }: Witness): void {
  const later = stepsOf(step, frame.step), actor = run.servers[server ?? -1];
  const actsAgain = frame.subject === undefined || receivedBy(run, server, later).length > 0 || actor && later.some(at => ownEffects(actor, at).length > 0);
  if (actsAgain) frame.step = Math.min(step, frame.step);
  frame.since = Math.max(since, frame.since);
  frame.subject ??= server;
}

/** Time passes in the move, so the picture shows the moment within it at which the run fails or gets stuck. */
function narrowToInstant(run: Run, frame: Frame): void {
  const { diagnosis, failure } = run, isStuck = diagnosis?.line.server !== undefined && !diagnosis.line.wrong_step;
  const step = isStuck ? diagnosis.step : failure?.moment.step ?? frame.step;
  frame.step = Math.min(Math.max(step, frame.since), frame.step);
  frame.since = Math.max(beforeInstant(run, frame.step), frame.since);
  frame.subject = frame.faulty;
  frame.witness = frame.witness!.filter(({ sent }) => sent.step <= frame.step);
  frame.messages = messagesOf(run, frame.subject, frame.since, frame.step);
}

/** Logs of earlier releases lack the report's rows. Their evidence and their calls take that place. */
function rowsOf(run: Run): ReportRow[] {
  const { line, evidence } = run.failure!;
  if (line.rows) return line.rows;
  const label = (step: number): string | undefined => line.labels?.find(({ event }) => event === run.numbers[step])?.text;
  const calls = (run.focus?.trail ?? []).map(request => ({
    event: run.numbers[(request.end ?? request.sent).step]!, text: `${between(run, request)}  ${content(request)}`,
    call: request.line.call,
  }));
  return [...calls, ...evidence.map(step => ({ event: run.numbers[step]!, text: label(step) ?? stepSentence(run, step) }))];
}

function frameAt(run: Run, step: number, text: string): Frame {
  const label = roughSeconds(run.times[step]!);
  return { label, text, since: Math.max(step - 1, 0), step, moves: [], messages: [], subject: undefined, cut: [], kind: "plain" };
}

function frameOfRow(run: Run, { event, text, call }: ReportRow): Frame {
  const frame = frameAt(run, Math.max(0, above(run.numbers, event) - 1), text);
  const request = run.calls.get(call ?? -1)?.request;
  const message = request ?? run.about.get(frame.step)?.find(moved => matters(run, moved)), reply = request && replyTo(run, request);
  // The row of an activity has the number of the next event, which may be much later.
  const activity = request ? undefined
    : run.log.lines.find(line => line.kind === "activity" && line.n === event && line.name !== null && text.includes(line.name));
  return { ...frame, ...activity && { label: roughSeconds(activity.t) }, messages: [message, reply].filter(found => found !== undefined), subject: message?.to };
}

/** The frame of the first wrong action, or of the failure. */
function faultFrame(run: Run, witness: Witness, text: string): Frame {
  const { since, step, server } = witness;
  const messages = witness.messages.length > 0 ? [] : messagesOf(run, server, since, step).filter(message => matters(run, message));
  return { ...frameAt(run, step, text), ...marksOf(witness), since, subject: server, messages, kind: "wrong", hasHeadline: true };
}

/** A frame for each event that the report of a failed test shows, for its first wrong action, and for the failure. */
export function framesOfEvents(run: Run): Frame[] {
  const { failure, diagnosis } = run;
  if (!failure) return [];
  const frames = rowsOf(run).map(row => frameOfRow(run, row));
  const end = faultFrame(run, witnessOfFailure(run, failure), tr`The test fails: ${firstSentence(failure.line.text)[0]}`);
  // The clerks' answers are judged later than the moment that the picture shows.
  if (failure.core.length > 0) end.label = roughSeconds(failure.line.t);
  if (diagnosis?.line.wrong_step && diagnosis.line.text !== undefined) {
    const [action] = firstSentence(diagnosis.line.sentence ?? diagnosis.line.text);
    const frame = faultFrame(run, witnessOf(run)!, action);
    if (lacksAction(run)) frames.unshift({ ...frame, label: `< ${frame.label}` });
    else frames.push(frame);
    Object.assign(end, { kind: "plain", hasHeadline: false, messages: [], subject: undefined, faulty: undefined });
  }
  const sorted = [...frames, end].sort((a, b) => a.step - b.step);
  sorted.forEach((frame, position) => {
    // An event has its effects in the next steps, such as the reply to a request.
    const limit = (sorted[position + 1]?.step ?? 0) - 1, time = run.times[frame.step]!;
    while (frame.kind === "plain" && frame.step < limit && run.times[frame.step + 1]! - time < INSTANT) frame.step++;
  });
  return sorted;
}

/** The mark belongs to the headline's move. In a service, new clerks may show the failure earlier, and that move says so. */
function withFirstSign(run: Run, frames: Frame[]): Frame[] {
  const decisive = run.moves.find(({ line }) => line.decisive)?.line.number;
  const first = frames.slice(0, openingOf(frames)).find(({ moves }) => moves.includes(decisive!));
  first?.effects?.push(tr`⇒ the first sign of the failure`);
  return frames;
}

export const framesOf = (run: Run): Frame[] => run.moves.length > 0 ? withFirstSign(run, framesOfMoves(run, true)) : framesOfEvents(run);

/** The position of the frame that the headline is about, or else of the last one. */
export function openingOf(frames: Frame[]): number {
  const position = frames.findIndex(frame => frame.hasHeadline);
  return position < 0 ? frames.length - 1 : position;
}
