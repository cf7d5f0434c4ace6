// The history of a service: each task as a bar in time, with its result and the answers that were allowed.
import { above } from "../changes.ts";
import { type Child, h } from "../dom.ts";
import { tr } from "../language.ts";
import type { Operation, Run } from "../model.ts";
import type { Picture } from "../scene/cluster.ts";
import { roughSeconds, shortened } from "../words.ts";
import type { WrongAnswer } from "./allowed.ts";
import { clientName } from "./stage.ts";
import { type Subject, type Task, hasStopped, isOpenAt } from "./subject.ts";

type Position = Pick<Picture, "run" | "frame" | "hidesLater">;

/** The logs of a test take more room than those of a scenario. */
const ROWS_MAX = 6, ROWS_OF_TEST_MAX = 4;
const ALLOWED_MAX = 4, RESULT_MAX = 36;

/** A result as the terminal shows it. A store with versions has quoted its values already. */
export function resultText(run: Run, operation: Operation, value = operation.value): string {
  if (operation.line.op !== "get" && !run.hasVersions) return tr`done`;
  return run.hasVersions ? shortened(value ?? "", RESULT_MAX + 16) : `"${shortened(value ?? "", RESULT_MAX)}"`;
}

export function allowedText(run: Run, { operation, allowed }: WrongAnswer): string {
  const texts = allowed.slice(0, ALLOWED_MAX).map(value => resultText(run, operation, value));
  const list = [...texts, ...allowed.length > ALLOWED_MAX ? ["\u2026"] : []].reduce((a, b) => tr`${a} or ${b}`);
  // A put in doubt may also return `Maybe`.
  return operation.line.op === "put" ? tr`true result: ${list}` : tr`allowed: ${list}`;
}

/** The tasks that the failure is about, then those under way, then those nearest before the frame. */
function chosen({ run, frame, hidesLater }: Position, { tasks, suspects, wrong }: Subject): Task[] {
  const known = hidesLater ? tasks.filter(task => task.from <= frame.step) : tasks, now = known.findLastIndex(task => task.from <= frame.step);
  const rank = (task: Task, position: number): number => {
    const { operation } = task, distance = position <= now ? now - position : ROWS_MAX + position - now;
    if (operation && operation === wrong?.operation) return -3;
    return operation && suspects.has(operation) ? -2 : isOpenAt(task, frame.step) ? -1 : distance;
  };
  const ranked = known.map((task, position) => ({ task, rank: rank(task, position) })).sort((a, b) => a.rank - b.rank);
  return ranked.slice(0, run.moves.length > 0 ? ROWS_MAX : ROWS_OF_TEST_MAX).map(({ task }) => task).sort((a, b) => a.from - b.from);
}

export function history(picture: Position, subject: Subject): Child[] {
  const { run, frame, hidesLater } = picture, { wrong } = subject;
  const tasks = chosen(picture, subject).map(task => hidesLater && isOpenAt(task, frame.step) ? { ...task, to: undefined } : task);
  // A get takes milliseconds and a hang takes 30 s, so the bars keep only the order of the calls and returns.
  const steps = [...new Set(tasks.flatMap(({ from, to }) => to === undefined ? [from] : [from, to]))].sort((a, b) => a - b);
  const percent = (position: number): string => `${100 * position / steps.length}%`;
  const row = (task: Task): HTMLElement => {
    const { client, call, from, to, operation } = task, isWrong = to !== undefined && operation !== undefined && operation === wrong?.operation;
    const open = operation ? tr`no result` : hasStopped(run, client, frame.step) ? tr`has stopped` : tr`under way`;
    const result = to === undefined ? open : operation ? resultText(run, operation) : tr`has returned`;
    const times = `${roughSeconds(task.began)} \u2013 ${to === undefined ? "" : roughSeconds(run.times[to]!)}`;
    const bar = h("i", { class: `period${operation ? "" : " change"}${to === undefined ? " endless" : ""}`, title: times }), cursor = h("i", { class: "cursor" });
    bar.style.left = percent(steps.indexOf(from));
    bar.style.right = percent(to === undefined ? 0 : steps.length - Math.max(steps.indexOf(to), steps.indexOf(from) + 0.4));
    cursor.style.left = percent(Math.max(above(steps, frame.step) - 0.5, 0));
    return h("tr", { class: `${from > frame.step ? "later" : ""}${isWrong ? " wrong" : ""}` },
      h("th", { scope: "row" }, clientName(client)), h("td", { class: "call" }, h("code", {}, call)),
      h("td", { class: "track" }, bar, cursor, h("span", { class: "unseen" }, times)),
      h("td", { class: isOpenAt(task, frame.step) ? "result later" : "result" }, to !== undefined ? h("code", {}, `${isWrong ? "\u2716\u00a0" : ""}${result}`) : h("i", {}, result),
        isWrong && h("small", {}, allowedText(run, wrong!))));
  };
  const left = subject.tasks.filter(task => !hidesLater || task.from <= frame.step).length - tasks.length;
  const legend = [tr`in order of time, not to scale`, tr`line: now`, ...left > 0 ? [tr`${left} more`] : []];
  return tasks.length === 0 ? [] : [
    h("h2", {}, tr`What the clerks saw`, h("small", {}, legend.join(" \u00b7 "))), h("table", { class: "history" }, ...tasks.map(row)),
  ];
}
