// The position on the page, as part of a link: `#n=420&from=900000&to=912345&m=13`. Invalid parts of a link are
// ignored.
import type { Filter } from "./filter.ts";
import { FATES, everything } from "./filter.ts";
import { type Folds, PARTS } from "./folds.ts";
import { KINDS } from "./words.ts";

/** The levels of log lines, in lower case. */
export const LEVELS = ["error", "warn", "info", "debug", "trace"];

/** Selects the log lines to list. */
export interface LinesWanted {
  /** The least severe level to list, as an index into `LEVELS`. */
  level: number;
  /** The server whose lines are listed; `undefined` stands for all. */
  server: number | undefined;
  /** The text that a line must contain. */
  text: string;
}
export const allLines = (): LinesWanted => ({ level: LEVELS.length - 1, server: undefined, text: "" });

export interface Position {
  /** The number of the event at the cursor. */
  n?: number;
  /** The time of the cursor, if it is at a silent step before that event. */
  at?: number;
  /** The times at the left and right end of the view, in microseconds. */
  from?: number;
  to?: number;
  /** Whether quiet times keep their full length. */
  even?: boolean;
  /** The id of the selected message. */
  m?: number;
  filter?: Filter;
  folds?: Folds;
  lines?: LinesWanted;
}

export function write(position: Position): string {
  const out = new URLSearchParams();
  for (const name of ["n", "at", "from", "to", "m"] as const) {
    const value = position[name];
    if (value !== undefined) out.set(name, String(Math.round(value)));
  }
  if (position.even) out.set("time", "even");
  if (position.folds) out.set("folded", [...position.folds].join(" "));
  const filter = position.filter;
  if (filter) {
    if (filter.kinds.size < KINDS.length) out.set("kinds", [...filter.kinds].join(" "));
    if (filter.fates.size < FATES.length) out.set("fates", [...filter.fates].join(" "));
    if (filter.among.size > 0) out.set("among", [...filter.among].join(" "));
    if (!filter.replies) out.set("replies", "no");
  }
  const { lines } = position;
  if (lines) {
    if (lines.level < LEVELS.length - 1) out.set("level", LEVELS[lines.level]!);
    if (lines.server !== undefined) out.set("of", String(lines.server));
    if (lines.text !== "") out.set("find", lines.text);
  }
  return "#" + out.toString();
}

export function read(hash: string): Position {
  const given = new URLSearchParams(hash.replace(/^#/, "")), position: Position = { even: given.get("time") === "even" };
  for (const name of ["n", "at", "from", "to", "m"] as const) {
    const text = given.get(name);
    if (text !== null && /^-?\d{1,15}$/.test(text)) position[name] = Number(text);
  }
  const filter = everything();
  const words = (name: string) => given.get(name)?.split(" ");
  const kinds = words("kinds"), fates = words("fates"), among = words("among");
  if (kinds) filter.kinds = new Set(KINDS.filter(kind => kinds.includes(kind)));
  if (fates) filter.fates = new Set(FATES.filter(fate => fates.includes(fate)));
  if (among) filter.among = new Set(among.filter(who => /^(\d{1,3}|clients)$/.test(who)).map(who => who === "clients" ? who : Number(who)));
  if (given.get("replies") === "no") filter.replies = false;
  if (kinds || fates || among || given.has("replies")) position.filter = filter;
  const folded = words("folded"), groups = folded?.filter(word => /^\d{1,3}$/.test(word)).map(Number) ?? [];
  if (folded) position.folds = new Set([...PARTS.filter(part => folded.includes(part)), ...groups]);
  const level = LEVELS.indexOf(given.get("level") ?? ""), of = given.get("of"), find = given.get("find");
  if (level >= 0 || of !== null || find !== null) {
    position.lines = allLines();
    if (level >= 0) position.lines.level = level;
    if (of !== null && /^\d{1,3}$/.test(of)) position.lines.server = Number(of);
    if (find !== null) position.lines.text = find;
  }
  return position;
}
