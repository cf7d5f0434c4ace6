// The grid of logs, as figure 7 of the paper draws it. Both pages show it. Every colour has a shape or a word beside it.
import { CELL, type CellView, type CellsView, FOLD, MARGIN, ORIGIN, type RowView, type Wanted, cellsOf, termAt, widthOf } from "../cells.ts";
import { h } from "../dom.ts";
import type { Numeral } from "../log.ts";
import type { Run } from "../model.ts";
import { type ServerNow, condition } from "../moment.ts";

/** The widths of the columns to the left and to the right of the logs, in pixels. The right one needs a wide grid. */
const LABEL = 272, PLAN = 330, WIDE = 1100;

export interface Options extends Wanted {
  /** Opens the fold that begins at an index, or closes it again. */
  open: (index: number | undefined) => void;
  /** The server on which a player's keys act, and the function that changes it. */
  choice?: { server: number; choose: (server: number) => void };
}

export const span = (from: number, to: number): string => from === to ? `${from}` : `${from}\u2013${to}`;
const entries = (from: number, to: number): string => to < from ? "no entries" : `${from === to ? "entry" : "entries"} ${span(from, to)}`;

/** A named value. If it has changed, it is marked and follows its earlier value. */
function value(name: string, now: Numeral, before: Numeral | null | undefined): HTMLElement {
  return now === before ? h("span", {}, `${name} ${now}`) : h("mark", {}, `${name} ${before == null ? "" : `${before}\u2192`}${now}`);
}

/** A bare number would look like a count of votes. */
function vote(now: number, before: number | null | undefined): HTMLElement {
  return value("voted for", `S${now}`, before == null ? null : `S${before}`);
}

/** The message that figures 2 and 13 prescribe for a follower with this next_index. */
function nextMessage(leader: RowView, next: number): string {
  const { first, last, own } = leader.server, prev = next - 1;
  if (prev < 0 || prev > last) return "next_index is outside the leader's log";
  if (next < first) return `InstallSnapshot up to ${first - 1}`;
  const term = prev === 0 ? 0 : (termAt(leader, prev) ?? own?.snapshot[1]) || "?";
  return `${next > last ? "heartbeat" : `AppendEntries ${span(next, last)}`}, prev ${prev} of term ${term}`;
}

class Grid {
  readonly view: CellsView;
  private readonly isWide: boolean;

  constructor(private readonly run: Run, width: number, private readonly options: Options) {
    this.isWide = width >= WIDE;
    this.view = cellsOf(run, width - LABEL - (this.isWide ? PLAN : 0), options);
  }

  table(): HTMLElement {
    const table = h("div", { class: "grid", dblclick: () => this.options.open(undefined) }, this.head(), ...this.view.rows.map(row => this.row(row)));
    const widths = this.view.columns.map(({ from, to }) => to === 0 ? `${ORIGIN}px` : from === to ? `minmax(${CELL}px, 54px)` : `minmax(${FOLD}px, 150px)`);
    table.style.setProperty("--columns", `${LABEL}px ${widths.join(" ")} ${MARGIN}px ${this.isWide ? `minmax(${PLAN}px, 1fr)` : ""}`);
    return table;
  }

  /** Puts an element into the columns of these indexes, if the grid has them. */
  private at(from: number, to: number, element: HTMLElement): HTMLElement | undefined {
    const [a, b] = [from, to].map(index => this.view.columns.findIndex(column => index <= column.to)) as [number, number];
    element.style.gridColumn = `${a + 2} / ${b + 3}`;
    return a < 0 || b < a ? undefined : element;
  }

  private head(): HTMLElement {
    const { leader, columns, rows } = this.view, { wrong, open } = this.options, inferred = rows.filter(row => !row.server.own);
    const source = inferred.length === 0 ? "Your own variables" : inferred.length === rows.length ? "Inferred from messages"
      : `Your own; inferred for ${inferred.map(row => row.server.number).join(", ")}`;
    return h("div", { class: "indexes" }, h("div", { class: "label" }, h("b", { id: "source" }, source), "log index"),
      ...columns.map(({ from, to }) => this.at(from, to, from === to ? h("div", { class: from === wrong ? "wrong" : "" }, String(from))
        : h("button", { class: "line", title: `open ${span(from, to)}; a double click folds again`, click: () => open(from) }, span(from, to)))),
      this.isWide && h("div", { class: "plan" }, leader ? `What leader ${leader.server.number} sends next, by the paper` : "No server leads"));
  }

  private row(row: RowView): HTMLElement {
    const { server, progress, before } = row, { choice, wrong } = this.options, base = server.first - 1;
    const pointer = (name: "next" | "match", text: string): HTMLElement | undefined =>
      progress && this.at(Number(progress[name]), Number(progress[name]), h("div", { class: `under ${name}` }, text));
    const snapshot = [` up to ${base}`, server.own ? ` of term ${server.own.snapshot[1]}` : ""];
    const kind = `server ${server.role}${choice?.server === server.number ? " chosen" : ""}`;
    return h("div", { id: `server-${server.number}`, class: kind, click: () => choice?.choose(server.number) },
      this.label(row),
      wrong !== undefined && this.at(wrong, wrong, h("div", { class: "stripe" })),
      base > 0 && this.at(0, base, h("div", { class: `snapshot${base === before.server.first - 1 ? "" : " fresh"}`, title: `snapshot${snapshot.join("")}` }, h("b", {}, "snapshot"), ...snapshot.map(text => h("span", {}, text)))),
      ...row.cells.map(cell => this.at(cell.from, cell.to, this.cell(cell))),
      pointer("match", "match \u25b3"), pointer("next", "\u25b2 next"), ...this.selection(row),
      this.isWide && this.plan(row));
  }

  private label({ server, before: { server: was } }: RowView): HTMLElement {
    const { choice } = this.options, name = `server ${server.number}`, state = condition(server);
    return h("div", { class: "label" },
      h("div", {}, choice ? h("button", { id: `choose-${server.number}`, "aria-pressed": String(choice.server === server.number) }, name) : h("b", {}, name),
        h(state === condition(was) ? "span" : "mark", { class: "role" }, state), value("term", server.term, was.term), this.timer(server)),
      h("div", { class: "facts" }, this.reach(server),
        value("commit", server.commit, was.commit),
        server.applied !== null && value("applied", server.applied, was.applied),
        server.role === "candidate" && server.own?.votes != null ? value("votes", server.own.votes, was.own?.votes)
          : server.voted_for != null && vote(server.voted_for, was.voted_for)));
  }

  private reach({ alive, group, number }: ServerNow): HTMLElement | false {
    const sides = this.run.links.at(this.options.step)?.filter(side => side.length > 1) ?? [];
    return alive && (group < 0 || sides.length > 1) && h("b", { class: "no" }, group < 0 ? "cut off" : `part ${String.fromCharCode(65 + sides.findIndex(side => side.includes(number)))}`);
  }

  /** The time left on the election timer. A leader has none, and may use the variable for its heartbeats. */
  private timer({ own, role, alive }: ServerNow): HTMLElement | false {
    if (own?.time_left == null || role === "leader" || !alive) return false;
    // In a pause the clocks have stood still since the value was read.
    const passed = this.options.choice ? 0 : Math.max(0, this.run.times[this.options.step]! - own.t);
    const ms = Math.round(Math.max(0, Number(own.time_left) - passed) / 1000);
    const timer = h("span", { class: "timer", title: "time left on its election timer" }, `${ms} ms`);
    timer.style.backgroundSize = `${Math.min(100, ms / 10)}% 3px`;
    return timer;
  }

  private cell(cell: CellView): HTMLElement {
    const { from, to, kind, term, lastTerm, command } = cell, isOne = term === lastTerm;
    const flags = kind === "removed" ? [] : (["committed", "applied", "fresh", "configuration"] as const).filter(flag => cell[flag]);
    const terms = term === 0 ? "?" : isOne ? `${term}` : `${term}\u2026${lastTerm}`;
    const title = [entries(from, to), `term ${terms}`, command, kind === "removed" && kind, ...flags].filter(Boolean).join(", ");
    // The beginning of a random number would only distract from the term.
    const name = command?.replaceAll("`", "") ?? "";
    const detail = from < to ? `\u00d7${to - from + 1}` : /^\d{6}/.test(name) ? "" : name;
    const element = h("div", { class: ["cell", kind, ...flags, from < to ? "fold" : ""].join(" "), title },
      h("b", {}, terms), h("small", { class: /^\d/.test(detail) ? "number" : "" }, detail),
      cell.replaced !== undefined && h("s", {}, `${cell.replaced}`));
    if (kind === "entry" && isOne) element.style.backgroundColor = `var(--term${(Number(term) - 1) % 8})`;
    return element;
  }

  /** Whether a server has the entry that the selected AppendEntries checks, and the same in words. */
  private check(row: RowView): [sign: string, words: string] {
    const { prev, message } = this.view.append!, term = termAt(row, prev);
    if (prev < row.server.first) return ["\u2713", prev === 0 ? "agrees there, as every log does" : "has it in its snapshot"];
    if (term === 0) return ["?", "has an unknown entry there"];
    return [term === message.line.prev_log_term ? "\u2713" : "\u2717", term === undefined ? "has no entry there" : `has term ${term} there`];
  }

  private selection(row: RowView): (HTMLElement | undefined)[] {
    if (!this.view.append) return [];
    const { message, prev, last } = this.view.append, { number } = row.server, [sign] = this.check(row);
    if (number === message.to) return [this.at(prev, prev, h("div", { class: "checked" }, h("b", { class: sign === "\u2717" ? "fails" : "" }, sign)))];
    if (number !== message.from) return [];
    return [this.at(prev, prev, h("div", { class: "checked" })), this.at(prev, prev, h("div", { class: "under prev" }, "prev")),
      this.at(prev + 1, last, h("div", { class: "under carried" }, h("span", {}, last > prev + 1 ? `carried to ${message.to}` : "carried")))];
  }

  private plan({ progress, before }: RowView): HTMLElement {
    if (!progress) return h("div", { class: "plan" });
    return h("div", { class: "plan" }, h("div", {}, nextMessage(this.view.leader!, Number(progress.next))),
      h("div", { class: "facts" }, value("next_index", progress.next, before.progress?.next), value("match_index", progress.match, before.progress?.match)));
  }

  caption(): HTMLElement {
    const { append, rows } = this.view, receiver = rows.find(row => row.server.number === append?.message.to);
    if (!append || !receiver) return h("div", { class: "caption" });
    const { message: { from, to, line }, prev, last } = append, [sign, words] = this.check(receiver);
    return h("div", { class: "caption" }, this.options.selected?.reply && "The request of this reply: ", h("b", {}, `AppendEntries ${from} \u2192 ${to}`),
      ` checks index ${prev} for term ${line.prev_log_term}, and carries ${entries(prev + 1, last)}. ${sign}\u00a0Server ${to} ${words}.`);
  }

  legend(): HTMLElement {
    const { rows, leader } = this.view, isOwn = rows.some(row => row.server.own);
    const key = (kind: string, text: string): HTMLElement => h("span", {}, h("i", { class: `key ${kind}` }), text);
    return h("div", { class: "legend" }, h("span", {}, "cell: term, command"),
      key("", "not committed"), key("committed", "committed"), key("committed applied", "applied"), key("fresh", "just written"),
      this.run.membership && h("span", {}, "\u25c6 configuration"), h("span", {}, `\u00d79: nine entries, folded`),
      h("span", {}, isOwn ? "ms: election timer" : this.run.diagnosis?.line.fault ?? "your own variables may differ: see labnode::Inspect"),
      !this.isWide && leader && h("span", {}, `next, match: of leader ${leader.server.number}`));
  }
}

/** The width that a narrow grid needs to show these columns without scrolling. */
export const neededWidth = ({ columns }: CellsView): number => LABEL + widthOf(columns, CELL);

/** Fills `element`, which is `width` pixels wide. */
export function grid(element: HTMLElement, run: Run, width: number, options: Options): CellsView {
  const it = new Grid(run, width, options), table = it.table();
  element.replaceChildren(table, it.caption(), it.legend());
  // If the differences do not fit, scroll to the index that matters most.
  const { columns, append, leader } = it.view, index = options.opened ?? append?.prev ?? options.wrong ?? leader?.server.last ?? Infinity;
  const room = width - LABEL - (width >= WIDE ? PLAN : 0);
  if (widthOf(columns, CELL) > room) table.scrollLeft = widthOf(columns.filter(column => column.to < index), CELL) - room / 2;
  return it.view;
}
