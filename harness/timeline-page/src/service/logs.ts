// The logs of a service, with their entries named by operation. Servers with the same log share a row.
import { type Child, h } from "../dom.ts";
import { tr } from "../language.ts";
import { type Cell, type Run, type Server, entryKey } from "../model.ts";
import { serverAt } from "../moment.ts";
import type { Frame } from "../scene/frames.ts";
import { span } from "../words.ts";
import { partition } from "./calls.ts";
import { type Meaning, meaningsOf } from "./entries.ts";
import { type Team, shardOfKey } from "./lab.ts";
import type { Subject } from "./subject.ts";

/** `replaced` is the entry that the server had at this index before the frame. An early entry is older than every operation. */
interface Entry extends Cell { index: number; meaning: Meaning | undefined; isNew: boolean; isEarly: boolean; replaced: Meaning | undefined }
/** `snapshot` is the last index that the server's snapshot is known to cover. */
interface ServerLog { server: number; snapshot: number; entries: Map<number, Entry> }
/** One index, or several that are folded. */
interface Column { indexes: number[]; isFolded: boolean }

/** The widths of a row's name, of an entry and of a fold, in pixels. */
const NAME = 92, ENTRY = 100, FOLD = 54;
/** Below this width, a row's name is above its entries. */
const NARROW = 480;

function logOf(run: Run, frame: Frame, server: Server): ServerLog {
  const meanings = meaningsOf(run), meaningOf = (index: number, cell: Cell) => meanings.get(entryKey(run, server.number, index, cell.term));
  const entries = [...server.cells].flatMap(([index, changes]): [number, Entry][] => {
    const cell = changes.at(frame.step), earlier = changes.at(frame.since), isNew = earlier?.term !== cell?.term;
    const replaced = isNew && earlier ? meaningOf(index, earlier) : undefined;
    const isEarly = changes.steps[0]! < (run.operations.values().next().value?.from.step ?? 0);
    return cell ? [[index, { ...cell, index, isNew, isEarly, replaced, meaning: meaningOf(index, cell) }]] : [];
  });
  const snapshot = Math.max(serverAt(run, server, frame.step).first - 1, server.snapshot.at(frame.step) ?? 0);
  return { server: server.number, snapshot, entries: new Map(entries) };
}

/** Returns a test for the entries that are known to be committed. A restart does not undo that. */
function committed(run: Run, team: Team, step: number): (entry: Entry) => boolean {
  const highest = team.servers.map(server => server.state.values.reduce(
    (most, state, position) => server.state.steps[position]! <= step ? Math.max(most, Number(state.commit)) : most,
    Number(serverAt(run, server, step).commit)));
  return ({ index, term, meaning }) => (meaning?.committed ?? Infinity) <= step
    || team.servers.some((server, position) => index <= highest[position]! && server.cells.get(index)?.at(step)?.term === term);
}

/** Folds the indexes that matter least, until the columns fit. `rank` is 0 for those that are always folded. */
function columnsOf(indexes: number[], rank: (index: number) => number, width: number): Column[] {
  const ranked = indexes.map(index => ({ index, rank: rank(index) })).filter(({ rank }) => rank > 0)
    .sort((a, b) => b.rank - a.rank || b.index - a.index).map(({ index }) => index);
  for (let count = Math.max(Math.floor(width / ENTRY), 1); ; count--) {
    const shown = ranked.slice(0, count), columns: Column[] = [];
    for (const index of indexes) {
      const isFolded = !shown.includes(index), last = columns.at(-1);
      if (isFolded && last?.isFolded) last.indexes.push(index); else columns.push({ indexes: [index], isFolded });
    }
    if (count <= 1 || columns.reduce((sum, column) => sum + (column.isFolded ? FOLD : ENTRY), 0) <= width) return columns;
  }
}

class Logs {
  constructor(private readonly run: Run, private readonly frame: Frame, private readonly subject: Subject, private readonly width: number) {}

  of(team: Team): HTMLElement[] {
    const { run, frame } = this, all = team.servers.map(server => logOf(run, frame, server)), isCommitted = committed(run, team, frame.step);
    const indexes = [...new Set(all.flatMap(log => [...log.entries.keys()]))].sort((a, b) => a - b);
    const at = (index: number): Entry[] => all.flatMap(log => log.entries.get(index) ?? []);
    const conflict = indexes.find(index => new Set(at(index).map(entry => entry.term)).size > 1);
    const rank = (index: number): number => Math.max(index === conflict ? 3 : 0, ...at(index).map(entry => this.rank(entry)));
    const isNarrow = this.width < NARROW, columns = columnsOf(indexes, rank, this.width - (isNarrow ? 0 : NAME + 20));
    // In a busy test the logs always differ somewhere, so only the entries that are shown count there.
    const compared = run.moves.length > 0 ? indexes : columns.flatMap(column => column.isFolded ? [] : column.indexes);
    const rows = partition(all, ({ snapshot, entries }) => compared.map(index => index <= snapshot ? "snapshot" : entries.get(index)?.term).join());
    return rows.map(row => {
      const snapshot = Math.min(...row.map(log => log.snapshot));
      const servers = rows.length > 1 ? row.map(log => `S${log.server}`).join(" ") : team.id === undefined && tr`all servers`;
      const name = h("div", { class: "name" }, team.id !== undefined && h("b", {}, team.name), servers && h("span", {}, servers),
        snapshot > 0 && h("small", {}, tr`snapshot to ${snapshot}`));
      const isEmpty = row.every(log => log.snapshot === 0 && log.entries.size === 0);
      const cells = isEmpty ? [] : columns.map(column => this.cell(row, column, isCommitted));
      const element = h("div", { class: isNarrow ? "log narrow" : "log", role: "listitem" }, name, ...cells, isEmpty && h("small", {}, tr`no entries`));
      const widths = isEmpty ? ["auto"] : columns.map(column => `minmax(0, ${column.isFolded ? FOLD : ENTRY + 52}px)`);
      element.style.gridTemplateColumns = [...isNarrow ? [] : [`${NAME}px`], ...widths].join(" ");
      return element;
    });
  }

  /** How much an entry matters to the frame. */
  private rank({ meaning, isNew, isEarly, replaced }: Entry): number {
    const { run, subject: { keys, suspects } } = this, operation = meaning?.operation;
    if (replaced?.kind === "operation") return 5;
    // A lesson can name every entry. The early ones have only moved empty shards.
    if (run.log.head.probed && (isEarly || meaning?.kind === "own")) return Number(isNew);
    if (meaning === undefined || meaning.kind === "own") return 0;
    if (meaning.kind === "shard") return keys.some(key => shardOfKey(run, key) === meaning.shard) ? 3 + Number(isNew) : 0;
    if (operation && !keys.includes(operation.line.key)) return 0;
    if (operation && operation.line.value === undefined && run.moves.length === 0 && !suspects.has(operation)) return 0;
    return (operation && suspects.has(operation) ? 3 : operation?.line.value === undefined ? 1 : 2) + (isNew ? 2 : 0);
  }

  private cell(row: ServerLog[], { indexes, isFolded }: Column, isCommitted: (entry: Entry) => boolean): HTMLElement {
    const entries = indexes.flatMap(index => row.find(log => log.entries.has(index))?.entries.get(index) ?? []), [first] = entries;
    const isCovered = row.every(log => (entries.at(-1)?.index ?? indexes.at(-1)!) <= log.snapshot);
    if (!first) return isCovered ? h("div", { class: "slot folded covered" }, tr`in the snapshot`) : h("div");
    const isOpen = !isCovered && !entries.some(isCommitted), place = span(first.index, entries.at(-1)!.index);
    const areOwn = entries.every(entry => entry.meaning?.kind === "own");
    const { probed } = this.run.log.head;
    const folded = probed ? entries.length === 1 ? first.meaning!.text : tr`entries`
      : entries.length === 1 ? areOwn ? tr`its own entry` : tr`another entry` : areOwn ? tr`its own entries` : tr`other entries`;
    const copies = isFolded ? [] : row.map(({ server, entries }) => ({ server, ...entries.get(first.index) })), lost = copies.find(copy => copy.replaced);
    const marks = [isFolded ? "folded" : first.meaning?.kind, isCovered && "covered", isOpen && "open", copies.some(copy => copy.isNew) && "new"];
    const state = isCovered ? tr`in the snapshot` : isOpen ? tr`not known to be committed` : isFolded ? undefined : tr`committed`;
    return h("div", { class: ["slot", !probed && "striped", ...marks].filter(Boolean).join(" "), ...!isFolded && { title: first.command ?? "" } },
      h("small", {}, isFolded ? place : `${place} \u00b7 ${tr`term ${first.term}`}`), isFolded ? folded : first.meaning?.text ?? folded,
      lost && h("small", {}, tr`S${lost.server} had`, " ", h("s", {}, lost.replaced!.text)),
      state !== undefined && h("span", { class: "unseen" }, ` (${state})`));
  }
}

export function logs(run: Run, frame: Frame, subject: Subject, teams: Team[], width: number): Child[] {
  const table = new Logs(run, frame, subject, width), rows = teams.filter(team => !team.isKeeper).flatMap(team => table.of(team));
  const has = (selector: string): boolean => rows.some(row => row.querySelector(selector));
  const legend = [
    has(".striped") && tr`stripes: inferred from messages`, has(".new") && tr`thick: new`, has(".open") && tr`dashed: not known to be committed`,
    has(".covered") && tr`bar above: in a snapshot`,
  ];
  return rows.length === 0 ? [] : [
    h("h2", {}, tr`Logs`, h("small", {}, legend.filter(Boolean).join(" \u00b7 "))), h("div", { class: "logs", role: "list" }, ...rows),
  ];
}
