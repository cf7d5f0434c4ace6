// The state of the page: the part of the run that the reader looks at. It is changed only here, and everything that
// shows it is notified.
import * as address from "./address.ts";
import { Axis, usualFlight } from "./axis.ts";
import { changesOfRoles } from "./bands.ts";
import { type Filter, everything, shown, stops } from "./filter.ts";
import { type Fold, firstFolds, focusSteps, unfoldedTimes } from "./folds.ts";
import { Flights } from "./lanes.ts";
import { memberEvents } from "./members.ts";
import type { Message, Run } from "./model.ts";
import { above } from "./changes.ts";
import { type View, all, fit, pan, reveal, zoom } from "./view.ts";
import { type Witness, witnessOf } from "./witness.ts";

/** How many messages are in view when the page opens: the last ones before the failure, or the first ones of the run. */
const OPENING = 60;
/** How far before the failure evidence may be, in microseconds, to widen the opening view. */
const OPENING_SPAN = 1_500_000;

/** How many messages the opening view may contain. If there were more, they could not be told apart. */
const OPENING_MOST = 300;

/** Replaces `OPENING` if the arrows have captions, which need room. */
const OPENING_CAPTIONED = 24;

/** If there are more clients or topics than this, they have lanes only on request. */
const CLIENTS_FEW = 6;

export class App {
  step = 0;
  axis: Axis;
  view: View;
  filter: Filter = everything();
  /** Selects the log lines to list. */
  lines: address.LinesWanted = address.allLines();
  folds: Set<Fold>;
  /** A server of the Raft whose logs are shown. */
  peer: number;
  /** The clients and topics that have a lane. */
  clients: readonly string[];
  selected: Message | undefined;
  hovered: Message | undefined;
  /** The first index of the fold that the reader has opened in the logs. */
  index: number | undefined;
  /** The time at which the last move of a player began. */
  moved: number | undefined;
  flights: Flights;
  /** What the headline is about. */
  readonly witness: Witness | undefined;
  private opening = 0;
  private readonly unit: number;
  private stops: number[];
  private readonly changes: number[];
  private readonly watchers: (() => void)[] = [];

  constructor(readonly run: Run) {
    this.folds = firstFolds(run);
    this.witness = witnessOf(run);
    const rafts = run.servers.filter(server => server.raft).map(server => server.number);
    const suspects = [run.failure?.line.servers, run.focus?.trail.at(-1)?.to].flat();
    this.peer = rafts.find(server => suspects.includes(server)) ?? rafts[0] ?? 0;
    this.clients = this.fewClients();
    this.flights = new Flights(run, []);
    this.stops = [];
    this.changes = changesOfRoles(run);
    this.unit = usualFlight(run.messages.filter(m => m.fate === "delivered").map(m => m.end!.t - m.sent.t));
    this.axis = this.axisOf(true);
    this.view = all(this.axis.length);
    this.refilter();
    this.open();
  }

  watch(watcher: () => void): void { this.watchers.push(watcher); }
  private changed(): void { for (const watcher of this.watchers) watcher(); }

  private axisOf(shortened: boolean): Axis {
    return new Axis(unfoldedTimes(this.run, this.folds), shortened, this.unit);
  }

  /** Moves to the first wrong action, the focus or the moment of the failure, or to the beginning if there is no failure. */
  private open(): void {
    const { run } = this, failure = run.failure;
    // All servers start before one of them sends a message.
    this.step = failure?.moment.step ?? Math.max(0, (run.messages[0]?.sent.step ?? 0) - 1);
    // The history of the clients is judged when the run is over, but the contradictory operations were long before.
    const last = failure?.core.at(-1);
    if (last) this.step = last.to?.step ?? last.from.step;
    if (run.focus) this.step = run.focus.step;
    const isAction = run.diagnosis?.line.wrong_step === true;
    this.opening = this.step = isAction ? this.witness!.step : this.step;
    if (!isAction && run.focus?.trail.length && !run.focus.raft) {
      const steps = focusSteps(run);
      return this.frame(run.times[steps[0]!]!, run.times[steps.at(-1)!]!);
    }
    const t = failure ? this.t : 0, count = this.showsRaft ? OPENING : OPENING_CAPTIONED;
    // The activities of servers need room for their text, as messages do.
    const sent = shown(run, everything(), this.folds).map(place => run.messages[place]!.sent.t)
      .concat(run.servers.flatMap(s => run.activities.get(s.number) ?? []).map(activity => activity.from))
      .sort((a, b) => a - b);
    const at = above(sent, t);
    const back = sent[Math.max(0, at - count)] ?? 0;
    const evidence = (failure?.evidence ?? []).map(step => run.times[step]!)
      .filter(e => e > t - OPENING_SPAN && at - above(sent, e) < OPENING_MOST);
    // A message that was held for long must not crowd the view: the end of its arrow is enough.
    const named = this.witness?.messages.slice(0, 1).map(({ sent, end }) => (end ?? sent).t) ?? [];
    const from = failure ? Math.min(t, back, ...evidence, ...named) : 0;
    const to = failure ? t : sent[Math.min(count, sent.length - 1)] ?? run.duration;
    this.frame(from, to);
  }

  /** Moves to the end of the run, and shows what has changed after the step `since`, with `count` messages before it. */
  toMove(since: number, began: number, count: number): void {
    const { run } = this, sent = run.messages.map(message => message.sent.step);
    this.step = Math.max(run.times.length - 1, 0);
    this.moved = began;
    const changes = run.servers.flatMap(server => [server.state, ...server.cells.values()]).flatMap(it => it.steps)
      .filter(step => step > since).sort((a, b) => a - b);
    const [first, last] = [changes[0], changes.at(-1)].map(step => above(sent, step ?? this.step)) as [number, number];
    this.frame(run.messages[first - count]?.sent.t ?? 0, run.messages[last + run.servers.length]?.sent.t ?? run.duration);
  }

  /** Brings a period into view, with some room around it. */
  private frame(from: number, to: number): void {
    const { axis } = this, a = axis.u(from), b = axis.u(to), room = Math.max((b - a) * 0.06, this.unit);
    this.view = fit({ from: a - room, to: b + room }, axis.length);
  }

  /** What the headline is about, while the cursor is there. A service's timeline may open earlier, at the event that its report names. */
  get finding(): Witness | undefined {
    const { step, witness } = this, hasOpenedOnIt = step === this.opening && this.run.about.get(step)?.some(moved => witness?.messages.includes(moved));
    return step === witness?.step || hasOpenedOnIt ? witness : undefined;
  }

  /** The step with which the cursor's is compared. A wrong action is shown as a whole. */
  get since(): number { return this.finding && this.run.diagnosis?.line.wrong_step ? this.finding.since : this.step - 1; }

  /** The cursor's position on the axis. */
  get u(): number { return this.axis.u(this.t); }
  get t(): number { return this.run.times[this.step] ?? 0; }

  setView(view: View): void { this.view = fit(view, this.axis.length); this.changed(); }
  zoom(factor: number, at = this.u >= this.view.from && this.u <= this.view.to ? this.u : (this.view.from + this.view.to) / 2): void {
    this.view = zoom(this.view, factor, at, this.axis.length);
    this.changed();
  }
  pan(part: number): void { this.view = pan(this.view, part * (this.view.to - this.view.from), this.axis.length); this.changed(); }
  whole(): void { this.view = all(this.axis.length); this.changed(); }

  /** Shortens quiet times or restores them. The same part of the run stays in view. */
  shorten(yes: boolean): void {
    const { axis, view } = this, from = axis.t(view.from), to = axis.t(view.to);
    this.axis = this.axisOf(yes);
    this.setView({ from: this.axis.u(from), to: this.axis.u(to) });
  }

  /** Whether terms and logs are shown. */
  get showsRaft(): boolean { return this.run.raft && !this.folds.has("raft"); }

  /** Folds a part away or unfolds it. The cursor keeps its place on the screen, and arrows their size. */
  fold(part: Fold, yes: boolean): void {
    if (yes) this.folds.add(part); else this.folds.delete(part);
    if (part === "unrelated") this.clients = this.fewClients();
    // Terms would be invisible in a folded group.
    if (part === "raft" && !yes) this.run.groups.forEach((_, i) => this.folds.delete(i));
    this.refilter();
    const { u, view } = this;
    this.axis = this.axisOf(this.axis.shortened);
    this.setView({ from: view.from + this.u - u, to: view.to + this.u - u });
  }
  showLogsOf(peer: number): void { this.peer = peer; this.openLogs(undefined); }

  moveTo(step: number): void {
    this.step = Math.min(Math.max(step, 0), Math.max(this.run.times.length - 1, 0));
    this.view = reveal(this.view, this.u, this.axis.length);
    this.changed();
  }
  /** Moves by `count` events among those that the filters show; a negative count moves back. */
  stepBy(count: number): void {
    const { stops, step } = this;
    if (stops.length === 0) return;
    const at = above(stops, step);
    // If the cursor is between two stops, a step back leads to the earlier one.
    const here = stops[at - 1] === step ? at - 1 : count > 0 ? at - 1 : at;
    this.moveTo(stops[Math.min(Math.max(here + count, 0), stops.length - 1)]!);
  }
  /** The last step at or before a time. */
  stepAt(t: number): number { return Math.max(0, above(this.run.times, t) - 1); }

  select(message: Message | undefined): void { this.selected = message; this.changed(); }
  hover(message: Message | undefined): void { if (this.hovered !== message) { this.hovered = message; this.changed(); } }
  openLogs(index: number | undefined): void { this.index = index; this.changed(); }

  setFilter(change: (filter: Filter) => void): void { change(this.filter); this.refilter(); this.changed(); }
  showClients(all: boolean): void {
    const every = [...this.run.clients, ...this.run.topics], few = this.fewClients();
    this.clients = all ? every : few.length < every.length ? few : [];
    this.changed();
  }
  setLines(change: Partial<address.LinesWanted>): void { this.lines = { ...this.lines, ...change }; this.changed(); }
  get allClients(): boolean {
    return this.clients.length === this.run.clients.length + this.run.topics.length;
  }
  /** All clients and topics if they are few, or else those that the failure concerns, or else the first. */
  private fewClients(): readonly string[] {
    const { clients, topics, failure, focus } = this.run;
    const concerned = new Set([
      ...failure?.core.map(op => op.line.client) ?? [], ...focus?.trail.flatMap(m => [m.from, m.to]) ?? [],
      ...focus?.subject.split(", ") ?? [],
    ]);
    return [clients, topics].flatMap(names => {
      const chosen = names.filter(name => concerned.has(name));
      const narrow = names.length > CLIENTS_FEW || this.folds.has("unrelated");
      return narrow && chosen.length > 0 ? chosen : names.slice(0, CLIENTS_FEW);
    });
  }
  private refilter(): void {
    this.flights = new Flights(this.run, shown(this.run, this.filter, this.folds));
    this.stops = stops(this.run, this.filter, this.folds);
  }
  /** The steps that the filters show. */
  get visibleSteps(): readonly number[] { return this.stops; }
  get shownMessages(): number { return this.flights.count; }

  toFailure(): void { if (this.run.failure) { this.open(); this.changed(); } }
  /** Moves to the next or previous event that shows the failure. At the end of the list it starts again at the other end. */
  toEvidence(direction: 1 | -1): void {
    const { step, run: { failure } } = this;
    if (!failure) return;
    const steps = [...failure.evidence, failure.moment.step].sort((a, b) => a - b);
    this.moveAmong(steps, direction);
    if (this.step === step) this.moveTo(direction > 0 ? steps[0]! : steps.at(-1)!);
  }
  /** Moves to the next or previous change of a server's role or term. */
  toChange(direction: 1 | -1): void { this.moveAmong(this.changes, direction); }
  /** Moves to the next or previous request, or change of a server's configuration. */
  toMemberEvent(direction: 1 | -1): void { this.moveAmong(memberEvents(this.run).map(event => event.step), direction); }
  private moveAmong(steps: readonly number[], direction: 1 | -1): void {
    const step = direction > 0 ? steps.find(s => s > this.step) : steps.findLast(s => s < this.step);
    if (step !== undefined) this.moveTo(step);
  }

  /** Moves to the next stage of the selected call: request sent, request delivered, reply sent, reply delivered. */
  followCall(): void {
    const { run, selected } = this;
    if (!selected) return;
    const call = run.calls.get(selected.line.call);
    const stages = [call?.request, ...(call?.replies ?? []).slice(0, 1)].flatMap(m => m ? [[m, m.sent.step], [m, m.end?.step ?? m.sent.step]] as const : []);
    const next = stages.find(([, step]) => step > this.step) ?? stages[0];
    if (next) { this.selected = next[0]; this.moveTo(next[1]); }
  }

  address(): string {
    const { run, step, view, selected, filter, lines, axis } = this;
    const n = run.numbers[step];
    return address.write({
      ...(n !== undefined && { n }), ...(run.silent.has(step) && { at: run.times[step]! }),
      from: axis.t(view.from), to: axis.t(view.to), even: !axis.shortened,
      ...(selected && { m: selected.line.id }), filter, lines, folds: this.folds,
    });
  }
  goTo(hash: string): void {
    const { n, at, from, to, m, filter, folds, lines, even } = address.read(hash);
    if (folds || n !== undefined) this.folds = new Set(folds ?? firstFolds(this.run));
    if (!this.allClients) this.clients = this.fewClients();
    this.axis = this.axisOf(!even);
    // A link made by this page leaves out the filter and the message if they are not set.
    if (filter || n !== undefined) this.filter = filter ?? everything();
    this.refilter();
    if (lines || n !== undefined) this.lines = lines ?? address.allLines();
    const { numbers, times, silent } = this.run;
    if (n !== undefined) this.step = [...silent.keys()].find(step => numbers[step] === n && times[step] === at) ?? Math.max(0, above(numbers, n) - 1);
    if (from !== undefined && to !== undefined && from < to) this.view = fit({ from: this.axis.u(from), to: this.axis.u(to) }, this.axis.length);
    else if (n !== undefined) this.view = reveal(this.view, this.u, this.axis.length);
    if (m !== undefined || n !== undefined) this.selected = this.run.messages.find(message => message.line.id === m);
    this.changed();
  }
}
