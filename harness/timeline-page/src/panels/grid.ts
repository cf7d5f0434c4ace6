// The grid of logs, as figure 7 of the paper draws it. Every colour has a shape or a word beside it.
import { CELL, type CellView, type CellsView, FOLD, ORIGIN, ROOMY, type RowView, type Standing, type Wanted } from "../cells.ts";
import { cellsOf, termAt, widthOf } from "../cells.ts";
import { type Child, h, refill } from "../dom.ts";
import { type Shown, inferredLegend, marked, shown, spokenText } from "../inferred.ts";
import { tr } from "../language.ts";
import type { Run } from "../model.ts";
import { span, unquoted } from "../words.ts";

/** The widths of the servers' names and of each column of numbers, in pixels. */
const LABEL = 72, NUMBER = 48;
/** The longest command that a narrow and a roomy cell can show, in characters. */
const NAME_MAX = 2, ROOMY_NAME_MAX = 5;

export interface Options extends Wanted {
  /** Opens the fold that begins at an index, or closes it again. Without it, folds stay as they are. */
  open?: (index: number | undefined) => void;
  /** The server that has gone wrong. */
  faulty?: number | undefined;
}

/** A number of a server, or of its leader about it. If it has changed, it is marked and follows its earlier value. */
function value(name: string, now: Shown | undefined, before: Shown | undefined): HTMLElement {
  const content = !now ? "" : now.text === before?.text ? marked(now) : h("mark", {}, before && marked(before), before && "\u2192", marked(now));
  return h("div", { class: `value ${name}` }, content);
}

const commitOf = ({ server }: Standing): Shown => shown(server.commit, server.inferred.commit);

class Grid {
  readonly view: CellsView;
  /** Whether a cell has room for the word "term". */
  private readonly isRoomy: boolean;

  constructor(private readonly run: Run, width: number, private readonly options: Options) {
    const room = width - LABEL - 3 * NUMBER;
    this.view = cellsOf(run, room, options);
    this.isRoomy = widthOf(this.view.columns, ROOMY) <= room;
  }

  table(): HTMLElement {
    const rows = this.view.rows.map(row => this.row(row));
    const table = h("div", { class: "grid", dblclick: () => this.options.open?.(undefined) }, this.head(), ...rows);
    const single = this.isRoomy ? ROOMY : CELL;
    const widths = this.view.columns.map(({ from, to }) => to === 0 ? ORIGIN : from === to ? single : FOLD);
    // A column grows with its text, so no text is ever cut.
    const track = (width: number): string => `minmax(${width}px, max-content)`;
    table.style.gridTemplateColumns = `${[LABEL, ...widths].map(track).join(" ")} 1fr repeat(3, ${track(NUMBER)})`;
    return table;
  }

  /** Puts an element into the columns of these indexes, if the grid has them. */
  private at(from: number, to: number, element: HTMLElement): HTMLElement | undefined {
    const columnOf = (index: number): number => this.view.columns.findIndex(column => index <= column.to);
    const first = columnOf(from), last = columnOf(to);
    element.style.gridColumn = `${first + 2} / ${last + 3}`;
    return first < 0 || last < first ? undefined : element;
  }

  private head(): HTMLElement {
    const { leader, columns } = this.view, { wrong, open } = this.options;
    const heading = (from: number, to: number): HTMLElement => from === to || !open
      ? h("div", { class: from === wrong ? "wrong" : "" }, span(from, to))
      : h("button", { class: "line", title: tr`Open these indexes. A double click folds them again.`, click: () => open(from) },
        span(from, to));
    return h("div", { class: "indexes" },
      h("div", { class: "label" }, tr`log index`),
      ...columns.map(({ from, to }) => this.at(from, to, heading(from, to))),
      h("div", { class: "value commit" }, "commit"),
      h("div", { class: "value next" }, leader ? "next" : ""),
      h("div", { class: "value match" }, leader ? "match" : ""));
  }

  private row(row: RowView): HTMLElement {
    const { server, progress, before } = row, next = Number(progress?.next), { leader } = this.view;
    const progressOf = (name: "next" | "match"): [Shown | undefined, Shown | undefined] => [
      progress && shown(progress[name], !leader?.server.own), before.progress && shown(before.progress[name], !leader?.before.server.own),
    ];
    const kind = `server ${server.role}${server.number === this.options.faulty ? " faulty" : ""}`;
    return h("div", { class: kind, "data-server": server.number },
      h("div", { class: "label" }, tr`server ${server.number}`),
      this.snapshot(row),
      ...row.cells.map(cell => this.at(cell.from, cell.to, this.cell(cell))),
      progress && this.at(next, next, h("i", { class: "pointer" })),
      ...this.selection(row),
      value("commit", commitOf(row), commitOf(before)), value("next", ...progressOf("next")), value("match", ...progressOf("match")));
  }

  private snapshot({ server, before }: RowView): Child {
    const last = server.first - 1, kind = server.first === before.server.first ? "snapshot" : "snapshot fresh";
    // A lesson compares the snapshot's term with those of entries. The column shows its index.
    const term = this.run.log.head.probed ? server.own?.snapshot[1] : undefined;
    const extent = term === undefined ? marked(shown(tr`up to ${last}`, server.inferred.log)) : tr`term ${term}`;
    if (server.snapshot_lost) return this.at(0, last, h("div", { class: "snapshot lost" }, h("b", {}, tr`no snapshot`), h("small", {}, tr`it is lost`)));
    return last > 0 && this.at(0, last, h("div", { class: kind }, h("b", {}, tr`snapshot`), h("small", {}, extent)));
  }

  private cell(cell: CellView): HTMLElement {
    const { from, to, kind, term, lastTerm, command } = cell, hasOneTerm = term === lastTerm;
    const flags = (["committed", "applied", "fresh", "configuration"] as const).filter(flag => kind !== "removed" && cell[flag]);
    const terms = term === 0 ? "?" : hasOneTerm ? `${term}` : `${term}\u2013${lastTerm}`;
    const name = unquoted(command ?? ""), fits = name.length <= (this.isRoomy ? ROOMY_NAME_MAX : NAME_MAX);
    const content = from < to ? `\u00d7${to - from + 1}` : cell.configuration ? "\u25c6" : fits ? name : "";
    // The messages may show that an entry is gone, but not when it went.
    const gone = cell.inferred ? tr`missing` : tr`deleted`;
    const below = !this.isRoomy ? `t${terms}` : kind === "removed" ? gone : hasOneTerm ? tr`term ${terms}` : `t${terms}`;
    const title = tr`index ${span(from, to)}, term ${terms}` + (name && `: ${name}`);
    const classes = ["cell", kind, ...flags, ...cell.inferred ? ["striped"] : []].join(" ");
    const element = h("div", { class: classes, title: spokenText(shown(title, cell.inferred)), "data-term": terms },
      h("b", {}, content), h("small", cell.inferred ? { "data-spoken": spokenText(shown("", true)) } : {}, below));
    if (kind === "entry" && hasOneTerm) element.style.backgroundColor = `var(--term${(Number(term) - 1) % 8})`;
    return element;
  }

  /** The consistency check of the selected AppendEntries: whether it passes, and the reason in words. */
  private check(row: RowView): [passes: boolean | undefined, reason: string] {
    const { prev, message } = this.view.append!, { since, step } = this.options, { number } = row.server;
    const arrived = message.end?.step ?? Infinity;
    // The receiver checks the log that it had when the message arrived.
    const log: Standing = since < arrived && arrived <= step ? row.before : row, term = termAt(log, prev);
    if (prev === 0) return [true, tr`Every log agrees there.`];
    const fact = (text: string): string => log.server.inferred.log ? tr`Inferred: ${text}` : text;
    if (prev < log.server.first) return [true, fact(tr`Server ${number} has that index in its snapshot.`)];
    const isDisproved = row.server.inferred.log && Number(this.run.servers[number]!.lacks.at(step)) <= prev;
    if (term === 0 || isDisproved) return [undefined, tr`The entry of server ${number} at that index is not known.`];
    if (term === undefined) return [false, fact(tr`Server ${number} has no entry there.`)];
    return [term === message.line.prev_log_term, fact(tr`Server ${number} has term ${term} there.`)];
  }

  /** Frames the entry that the selected AppendEntries checks, and underlines those that it carries. */
  private selection(row: RowView): Child[] {
    if (!this.view.append) return [];
    const { message, prev, last } = this.view.append, { number } = row.server;
    if (number === message.from) return [this.at(prev + 1, last, h("i", { class: "carried" }))];
    const kind = this.check(row)[0] === false ? "checked fails" : "checked";
    return [number === message.to && prev > 0 && this.at(prev, prev, h("i", { class: kind }))];
  }

  caption(): Child {
    const { append, rows } = this.view, receiver = rows.find(row => row.server.number === append?.message.to);
    if (!append || !receiver || append.prev === 0) return false;
    const [passes, reason] = this.check(receiver), sign = passes === undefined ? "" : passes ? "\u2713 " : "\u2717 ";
    const term = append.message.line.prev_log_term ?? "?";
    return h("p", { class: "caption" }, h("i", { class: "key checked" }),
      tr`The consistency check asks for term ${term} at index ${append.prev}.`, ` ${sign}${reason}`);
  }

  /** Explains only the marks that the grid has now. */
  legend(): HTMLElement {
    const { rows, leader, append } = this.view, cells = rows.flatMap(row => row.cells);
    const key = (kind: string, text: string): HTMLElement => h("span", {}, h("i", { class: `key ${kind}` }), text);
    const hasMarks = rows.some(({ server, before }) => server.inferred.commit || before.server.inferred.commit && before.server.commit !== server.commit);
    return h("p", { class: "legend" },
      cells.some(cell => cell.kind === "removed") && key("removed", cells.some(cell => cell.kind === "removed" && cell.inferred) ? tr`missing` : tr`deleted`),
      cells.some(cell => cell.kind !== "removed" && !cell.committed) && key("", tr`not known to this server as committed`),
      cells.some(cell => cell.committed) && key("committed", tr`committed`),
      cells.some(cell => cell.applied) && key("committed applied", tr`applied`),
      append && append.last > append.prev && key("carried", tr`in the message`),
      !this.isRoomy && cells.length > 0 && h("span", {}, tr`t2: term 2`),
      cells.some(cell => cell.configuration) && h("span", {}, tr`◆ configuration`),
      leader && key("pointer", tr`next and match of server ${leader.server.number}`),
      cells.some(cell => cell.inferred) ? key("striped source", tr`and ?: inferred from messages`)
        : hasMarks && h("span", { class: "source" }, inferredLegend()));
  }
}

/** The width that the grid needs to show these columns without scrolling. */
export const neededWidth = ({ columns }: CellsView): number => LABEL + widthOf(columns, CELL) + 3 * NUMBER;

/** Fills `element`, which is `width` pixels wide. */
export function grid(element: HTMLElement, run: Run, width: number, options: Options): CellsView {
  const made = new Grid(run, width, options), table = made.table();
  refill(element, table, made.legend(), made.caption());
  if (table.scrollWidth > table.clientWidth) {
    // The differences do not fit, so the grid scrolls, also by keyboard. It begins at the index that matters most.
    const { columns, append, leader } = made.view;
    const index = options.opened ?? append?.prev ?? options.wrong ?? leader?.server.last ?? Infinity;
    Object.assign(table, { tabIndex: 0, role: "group", ariaLabel: tr`Logs` });
    table.scrollLeft = widthOf(columns.filter(column => column.to < index), CELL) - (width - LABEL) / 2;
  }
  return made.view;
}
