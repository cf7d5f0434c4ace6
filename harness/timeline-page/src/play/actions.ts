// The table of everything that a player can do. Buttons, keys and help are made from it.
import type { Run } from "../model.ts";
import { type ServerNow, serverAt } from "../moment.ts";
import type { View, Waiting } from "./session.ts";

export interface Now { view: View; run: Run }

/** `line` returns the line to send, or `undefined` if the action is not possible now. */
export interface Action<Target> {
  key: string;
  label: (target: Target) => string;
  help: string;
  line: (target: Target, now: Now) => string | undefined;
  /** A second line, which depends on the result of the first. */
  sequel?: (target: Target, now: Now) => string | undefined;
}

export const serversOf = (run: Run): ServerNow[] => run.servers.map(server => serverAt(run, server, run.times.length - 1));

/** The sides of the partition. A server that is crashed or cut off is on none. */
const sidesOf = (run: Run): number[][] => run.links.last ?? [];

const isCut = (server: ServerNow): boolean => server.group < 0;

/** A name for a command that no move has used. */
function newCommand({ moves, done }: View): string {
  const used = new Set(moves.slice(0, done).flatMap(move => move.split(" ")));
  for (let i = 0; ; i++) {
    const name = "xyzuvw"[i] ?? `c${i + 1}`;
    if (!used.has(name)) return name;
  }
}

/** The statement that moves a server from the first side to the second, or from anywhere else to the first. */
function switchSides(server: number, run: Run): string {
  // The larger side comes first, so that one server after the other can leave it.
  const [first = [], ...others] = sidesOf(run).toSorted((a, b) => b.length - a.length);
  const [stays, second] = [first, others.flat()].map(side => side.filter(it => it !== server)) as [number[], number[]];
  (first.includes(server) ? second : stays).push(server);
  return partition([stays, second]);
}

const partition = (sides: number[][]): string =>
  "partition " + sides.filter(side => side.length > 0).map(side => side.toSorted().join(" ")).join(" | ");

/** `restart` connects a server to the first side. Returns the statement that takes it back to where it crashed, if one is needed. */
function backToSide(server: number, run: Run): string | undefined {
  const { alive } = run.servers[server]!, crashed = alive.steps[alive.values.lastIndexOf(false)];
  if (!alive.last || crashed === undefined) return undefined;
  const earlier = run.links.at(crashed - 1) ?? [], own = earlier.find(side => side.includes(server));
  if (!own) return `cut ${server}`;
  const sides = [...sidesOf(run).map(side => side.filter(it => it !== server)), []];
  const home = sides.find(side => side.some(it => own.includes(it))) ?? sides.find(side => !side.some(it => earlier.flat().includes(it)))!;
  home.push(server);
  return sidesOf(run)[sides.indexOf(home)]?.includes(server) ? undefined : partition(sides);
}

export const OF_SERVER: Action<ServerNow>[] = [
  { key: "t", label: () => "timeout", help: "run only this server's clock, until it sends a round of messages", line: s => s.alive ? `timeout ${s.number}` : undefined },
  { key: "c", label: () => "command", help: "give it a new command", line: (s, { view }) => s.alive ? `start ${s.number} ${newCommand(view)}` : undefined },
  { key: "k", label: s => s.alive ? "crash" : "restart", help: "crash it, or restart it on its side", line: s => `${s.alive ? "crash" : "restart"} ${s.number}`,
    sequel: (s, { run }) => backToSide(s.number, run) },
  { key: "i", label: s => isCut(s) && s.alive ? "join" : "cut", help: "cut it off from all others, or connect it again", line: s => s.alive ? `${isCut(s) ? "join" : "cut"} ${s.number}` : undefined },
  { key: "p", label: () => "other side", help: "move it to the other side of a partition", line: (s, { run }) => s.alive ? switchSides(s.number, run) : undefined },
];

const ofMessage = (key: string, verb: string, help: string): Action<Waiting> =>
  ({ key, label: () => verb, help, line: message => `${verb} ${message.words}` });

export const OF_MESSAGE: Action<Waiting>[] = [
  ofMessage("d", "deliver", "deliver the message"),
  ofMessage("x", "discard", "drop it; its sender learns of the loss"),
  ofMessage("y", "duplicate", "make a copy, which is put aside until you deliver it"),
  ofMessage("h", "delay", "put it aside: it stays while time passes"),
];

const general = (key: string, label: string, help: string, line: (now: Now) => string | undefined): Action<null> =>
  ({ key, label: () => label, help, line: (_, now) => line(now) });

export const GENERAL: Action<null>[] = [
  general("n", "next", "deliver the oldest message; if none waits, run until the next timer sends one", ({ view }) => view.position ? "next" : undefined),
  general("s", "run 50 ms", "let messages flow and all clocks run for 50 ms", ({ view }) => view.position ? "sleep 50ms" : undefined),
  general("S", "run 1 s", "the same for a second", ({ view }) => view.position ? "sleep 1s" : undefined),
  general("u", "undo", "take the last move back", ({ view }) => view.done > 0 ? "undo" : undefined),
  general("r", "redo", "make it again", ({ view }) => view.done < view.moves.length ? "redo" : undefined),
  general("b", "build", "build your code again, and repeat the moves", () => "build"),
  general("w", "save", "save the moves as a new scenario in raft/scenarios", () => "save"),
];
