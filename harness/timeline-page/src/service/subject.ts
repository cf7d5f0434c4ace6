// The part of a service's run that its picture shows: the keys, the clients and their tasks.
import type { Party } from "../log.ts";
import type { Operation, Run } from "../model.ts";
import { type Frame, drawnIn } from "../scene/frames.ts";
import { callOf } from "../words.ts";
import { type WrongAnswer, wrongAnswerOf } from "./allowed.ts";

/** An operation on a key, or a change of the configuration. `began` is the time of its call. */
export interface Task { client: string; call: string; began: number; from: number; to: number | undefined; operation?: Operation }

export interface Subject {
  /** In the order in which they begin. `from` and `to` are steps. */
  tasks: Task[];
  /** Those of the failure come first, and then those that were used last. */
  keys: string[];
  /** The operations that the failure is about. */
  suspects: Set<Operation>;
  wrong: WrongAnswer | undefined;
}

const taskOf = (operation: Operation): Task =>
  ({ client: operation.line.client, call: callOf(operation), began: operation.from.t, from: operation.from.step, to: operation.to?.step, operation });

/** A change lasts from its client's first activity to the end of the last. Its move may begin earlier, to start a group. */
function changesOfMoves(run: Run): Task[] {
  return run.moves.flatMap(({ line: { client, statement, t }, step }, position) => {
    if (client === undefined || /^(get|put|append) /.test(statement)) return [];
    const next = run.moves.slice(position + 1).find(move => move.line.client === client)?.line.t ?? Infinity;
    const activities = (run.activities.get(client) ?? []).filter(({ from }) => t <= from && from < next);
    const { name: call = statement, from: began = t, step: called = step } = activities[0] ?? {};
    return [{ client, call, began, from: Math.max(step, called), to: activities.at(-1)?.end }];
  });
}

/** The changes of these controllers in a test. */
const changesOfTest = (run: Run, clients: string[]): Task[] => clients.flatMap(client =>
  (run.activities.get(client) ?? []).map(({ name, from, step, end }) => ({ client, call: name, began: from, from: step, to: end })));

export function subjectOf(run: Run, frames: Frame[]): Subject {
  const all = [...run.operations.values()], isScenario = run.moves.length > 0, core = run.failure?.core ?? [];
  const messages = frames.flatMap(drawnIn), told = messages.flatMap(message => message.operation ?? []);
  // The key that fills a log for a snapshot is of no interest.
  const used = [...new Set(all.map(({ line }) => line.key).reverse())].filter(key => !key.includes("-fill-"));
  const keys = isScenario ? used : [core.at(-1) ?? told.at(-1)].flatMap(operation => operation?.line.key ?? []);
  const wrong = wrongAnswerOf(run, keys), suspects = new Set([...core, ...isScenario ? [] : told, ...wrong ? [wrong.operation] : []]);
  const callers = [...new Set(messages.map(({ from }) => from))].filter(name => typeof name === "string");
  const operations = isScenario ? all : all.filter(operation => keys.includes(operation.line.key));
  const tasks = [...operations.map(taskOf), ...isScenario ? changesOfMoves(run) : changesOfTest(run, callers)];
  const first = [...suspects].map(({ line }) => line.key).filter(key => keys.includes(key));
  return { tasks: tasks.sort((a, b) => a.from - b.from), keys: [...new Set([...first, ...keys])], suspects, wrong };
}

/** Whether a move has stopped a controller for good. Its thread still runs, but none of its calls arrives. */
export const hasStopped = (run: Run, party: Party, step: number): boolean =>
  run.moves.some(move => move.step <= step && move.line.statement === `${party}`.replace(/^controller /, "retire "));

export const isOpenAt = ({ from, to }: Task, step: number): boolean => from <= step && (to === undefined || to > step);
