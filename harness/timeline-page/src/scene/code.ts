// The student's code in a frame: the lines that the report names, the lines that ran, and what they printed.
import { type Child, h, withCode } from "../dom.ts";
import { tr } from "../language.ts";
import type { LogLine, Place, SourceLine, Turn } from "../log.ts";
import type { Run } from "../model.ts";
import { isOfHarness, party, seconds, short } from "../words.ts";
import type { Frame } from "./frames.ts";

/** A frame shows its last prints. The timeline has all of them. */
const PRINTS_SHOWN = 6;

/** Lines of code without their common indentation. A gap in their numbers gets a mark. */
function listing(lines: SourceLine[], marked?: number): HTMLElement {
  const indent = Math.min(...lines.map(([, text]) => text.search(/\S/)).filter(column => column >= 0));
  return h("div", { class: "listing" }, ...lines.map(([number, text], position) => {
    const followsGap = position > 0 && lines[position - 1]![0] < number - 1;
    const code = h("code", {}, ...text.trimStart().split(/(?<=\()|(?=\.\w)/).flatMap(part => [part, h("wbr")]));
    // A long line wraps at a dot or a bracket, below its own beginning.
    code.style.marginLeft = `${Math.min(Math.max(text.search(/\S/) - indent, 0), 24) / 2}ch`;
    return h("div", { class: number === marked ? "marked" : followsGap ? "gap" : "" }, h("span", {}, `${number}`), code);
  }));
}

/** Comments would push the line that matters out of view. */
const isCode = ([, text]: SourceLine): boolean => !/^\s*(\/\/|$)/.test(text);

function location({ at, function: name, did, line, code }: Place, showsCode: boolean, occasion: string | undefined): Child[] {
  const when = occasion === undefined ? "" : ` (${occasion})`;
  return [
    h("p", { class: "location" }, h("code", {}, h("b", {}, name)), ...withCode(` ${did}${when}`), h("br"), h("code", { class: "soft" }, at)),
    showsCode && code !== undefined && listing(code.filter(isCode), line),
  ];
}

/** Logs of earlier releases have guessed locations too. */
export const placesOf = ({ failure }: Run): Place[] => failure?.line.places?.filter(({ basis }) => basis !== "guessed") ?? [];

/** Whether the first location is the head of a function. Its code then has no line before it, and shows no action. */
export function namesOnlyFunction(run: Run): boolean {
  const [first] = placesOf(run);
  return first?.code !== undefined && first.code[0]?.[0] === first.line;
}

/** The occasion of a location's line, unless a frame shows it. The line ran directly before its event. */
function otherMoment(run: Run, { call }: Place, { since, step }: Frame): string | undefined {
  const event = call?.stop?.event, isInFrame = event === undefined || run.numbers[since]! <= event && event <= run.numbers[step]! + 1;
  return isInFrame ? undefined : call?.occasion;
}

function turn({ handler, lines }: Turn): HTMLElement {
  return h("div", { class: `turn of-handler-${handler}` }, h("b", {}, tr`handler ${handler}`), listing(lines));
}

/** The locations that the report names. Only the first has its code. It says when it ran, if that was outside of `frame`. */
export function locations(run: Run, frame?: Frame): Child[] {
  const places = placesOf(run), interleaving = run.failure?.line.interleaving;
  if (interleaving) {
    return [
      h("h2", {}, tr`Your code: two handlers ran at the same time`), ...places.flatMap(place => location(place, false, undefined)),
      ...interleaving.logged.map(text => h("p", { class: "soft" }, tr`logged: ${text}`)), ...interleaving.turns.map(turn),
    ];
  }
  return places.length === 0 ? [] : [
    h("h2", {}, tr`Your code`),
    ...places.flatMap((place, position) => location(place, position === 0, frame && position === 0 ? otherMoment(run, place, frame) : undefined)),
  ];
}

/** The lines that ran in a frame's moves, or else the line that sent its request. */
export function executedLines(run: Run, frame: Frame): Child[] {
  const ran = frame.moves.flatMap(move => run.code.get(move) ?? []).find(({ server }) => server === frame.subject);
  const sentAt = frame.messages[0]?.line.place;
  if (!ran) return sentAt === undefined ? [] : [h("h2", {}, tr`Your code that sent the request`), h("p", {}, h("code", {}, sentAt))];
  return [
    h("h2", {}, tr`The lines of your code that ran on ${party(run, ran.server)}`),
    ...ran.functions.flatMap(({ file, function: name, lines }) =>
      [h("p", { class: "location" }, h("code", {}, h("b", {}, name)), " ", h("code", { class: "soft" }, file)), listing(lines)]),
  ];
}

export function prints(run: Run, { since, step }: Frame): Child[] {
  // The two handlers come with their own lines.
  if (run.failure?.line.interleaving) return [];
  // A line has the number of the next event, so its time tells to which frame it belongs.
  const from = run.times[since] ?? 0, until = run.moves.find(move => move.step > step)?.line.t ?? run.times[step] ?? 0;
  const begins = run.moves.find(move => move.step > since)?.line.t ?? from;
  const lines = run.lines.filter(({ line }) => !isOfHarness(line) && line.t > begins && line.t <= until).slice(-PRINTS_SHOWN);
  const row = ({ line }: { line: LogLine }): HTMLElement => h("li", {},
    h("span", { class: "soft" }, `${seconds(line.t)} ${line.server === undefined ? line.thread : short(run, line.server)} `), line.text);
  return lines.length === 0 ? [] : [h("h2", {}, tr`What your code printed`), h("ul", { class: "prints" }, ...lines.map(row))];
}
