// The names of clerks. The network and the event log say `clerk 0`, and a reader sees "clerk A".
import type { Line } from "./log.ts";

/** `A` to `Z`, then `A2` to `Z2`, and so on, as in the terminal. */
export function clerkLetter(number: number): string {
  const round = Math.floor(number / 26);
  return String.fromCharCode(65 + number % 26) + (round === 0 ? "" : round + 1);
}

/** Keys and values are matched too, so that they stay as they are. */
const QUOTED_OR_CLERK = /"(?:[^"\\\n]|\\.)*"|`[^`\n]*`|\b([Cc]lerk) (\d{1,6})\b/g;

const lettered = (text: string): string =>
  text.replace(QUOTED_OR_CLERK, (whole, word?: string, number?: string) => word ? `${word} ${clerkLetter(Number(number))}` : whole);

/** The fields with a name or a sentence of the harness. The student's prints and messages are not among them. */
const FIELDS: Partial<Record<Line["kind"], string[]>> = {
  send: ["from", "to"], op: ["client"], activity: ["lane", "name"], phase: ["title"], line: ["thread"],
  move: ["client", "breaker", "text", "zh", "group", "effects"], diagnosis: ["text", "sentence", "details"],
  failure: ["text", "thread", "rows", "labels", "places"],
};
/** Such fields in the objects inside a line. */
const INNER_FIELDS = ["text", "zh", "did"];

function renamed(value: unknown, fields: string[]): unknown {
  if (typeof value === "string") return lettered(value);
  if (Array.isArray(value)) return value.map(item => renamed(item, fields));
  if (typeof value !== "object" || value === null) return value;
  const object = value as Record<string, unknown>;
  for (const name of fields) if (name in object) object[name] = renamed(object[name], INNER_FIELDS);
  return object;
}

/** Gives the clerks in a line their letters. */
export function nameClerks(line: Line): void {
  renamed(line, FIELDS[line.kind] ?? []);
}
