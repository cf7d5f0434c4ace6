// The main program of the page of `cargo lab play`. It gives each new state of the session to the views.
import { App } from "../app.ts";
import { isCovered, rewriteAddress } from "../dom.ts";
import { tr } from "../language.ts";
import { type Log, parse } from "../log.ts";
import { type Run, modelOf } from "../model.ts";
import { hasGoneWrong } from "../scene/explanation.ts";
import { failureView } from "../scene/failure.ts";
import type { Stepper } from "../scene/stepper.ts";
import { labOf } from "../service/lab.ts";
import { Shell } from "../shell.ts";
import { TimelineView } from "../timeline.ts";
import type { Now } from "./actions.ts";
import { announcement } from "./guidance.ts";
import { RaftTable } from "./raft_table.ts";
import { ServiceTable } from "./service_table.ts";
import { NO_LOG, Session, type Snapshot } from "./session.ts";
import type { Table } from "./table.ts";

/** How many messages the timeline shows before the changes of a move. */
const CONTEXT = 12;
/** The keys of the timeline that also work while the cluster is shown. */
const TIMELINE_KEYS = ["+", "-", "[", "]"];

/** Parses a log. Most of its lines are those of the log before, which need not be parsed again. */
function parseAfter(before: Now | undefined, text: string): Log {
  const [head, ...lines] = text.split("\n"), old = before?.view.log.trimEnd().split("\n").slice(1) ?? [];
  if (before?.run.log.lines.length !== old.length) return parse(text);
  // The last line is always parsed, or the parser would report that the end is missing.
  const same = Math.max(0, lines.findIndex((line, i) => line !== old[i] || i === old.length - 1)), rest = parse([head, ...lines.slice(same)].join("\n"));
  return { ...rest, lines: before.run.log.lines.slice(0, same).concat(rest.lines) };
}

class Page {
  private readonly shell = new Shell();
  private readonly session = new Session(view => this.take(view), why => this.complain(why));
  private now: Now | undefined;
  private table: Table | undefined;
  /** The view of a scenario that fails when it is opened, until the player makes a move. */
  private counterexample: Stepper | undefined;
  private timeline: TimelineView | undefined;
  /** The last state that has gone wrong. */
  private wrong: Now | undefined;

  constructor() {
    addEventListener("focus", () => void this.session.refresh());
    addEventListener("keydown", event => this.key(event));
    void this.session.refresh();
  }

  private complain(why: string): void {
    if (this.table && !this.counterexample) this.table.tell(why, true); else this.shell.announce("failed", why);
  }

  private take(view: Snapshot): void {
    const before = this.now, isSame = before?.view.log === view.log && before.view.done === view.done && before.view.builds === view.builds;
    const run = isSame ? before.run : modelOf(parseAfter(before, view.log || NO_LOG));
    // The servers are Rafts even before a message shows it.
    if (labOf(run) === undefined) for (const part of [run, ...run.servers]) part.raft = true;
    const now = this.now = { view, run }, table = this.tableFor(now);
    table.tell(view.notice.trim(), view.is_refused);
    if (isSame && JSON.stringify([before.view.moves, before.view.kept_rule]) === JSON.stringify([view.moves, view.kept_rule])) return;
    const explained = this.explained(now);
    this.shell.announce(...announcement(now, explained));
    this.counterexample = !before && run.failure && run.moves.length > 0 ? failureView(run, move => void this.resume(move)) : undefined;
    this.timeline?.close();
    this.timeline = undefined;
    table.update(now, explained);
    if (!table.element.isConnected) void this.offer(this.shell.current || "cluster");
  }

  /** A run that has lost its process has no log, and so it does not show that it is a service. */
  private tableFor(now: Now): Table {
    if (labOf(now.run) !== undefined && !(this.table instanceof ServiceTable)) this.table = new ServiceTable(this.session, now);
    return this.table ??= new RaftTable(this.session, now);
  }

  /** The run whose mistake the page explains. It stays while the player only undoes and redoes its moves, with the same code. */
  private explained(now: Now): Run | undefined {
    const made = this.wrong?.view.moves.slice(0, this.wrong.view.done) ?? [];
    const isAhead = now.view.builds === this.wrong?.view.builds && now.view.done < made.length
      && made.every((move, position) => move === now.view.moves[position]);
    this.wrong = hasGoneWrong(now.run) ? now : isAhead ? this.wrong : undefined;
    return this.wrong?.run;
  }

  private offer(id: string): Promise<void> {
    const name = this.counterexample ? tr`Counterexample` : this.table instanceof ServiceTable ? tr`Service` : tr`Cluster`;
    return this.shell.offer([
      { id: "cluster", name, open: () => this.counterexample ?? this.table! },
      { id: "timeline", name: tr`Timeline`, open: () => this.timeline ??= this.newTimeline() },
    ], id);
  }

  private async resume(move: number): Promise<void> {
    this.counterexample = undefined;
    rewriteAddress(location.pathname + location.search);
    await Promise.all([this.offer("cluster"), this.session.send(() => `goto ${move}`)]);
  }

  private newTimeline(): TimelineView {
    const { run } = this.now!, app = new App(run), move = run.moves.at(-1);
    // The filters of the pause would have lanes.
    app.clients = labOf(run) === undefined ? [] : run.clients;
    // The address still has the position in the last timeline.
    rewriteAddress(location.pathname + location.search);
    if (!run.failure) app.toMove(move ? move.step - 1 : run.times.length - 1, move?.line.t ?? run.duration, CONTEXT);
    return new TimelineView(app);
  }

  /** Lets a key work that belongs to another view. */
  private key(event: KeyboardEvent): void {
    const isForControl = event.target instanceof HTMLInputElement || isCovered();
    if (event.defaultPrevented || isForControl || event.ctrlKey || event.metaKey || event.altKey || !this.table) return;
    if (TIMELINE_KEYS.includes(event.key)) return void this.offer("timeline").then(() => this.timeline?.key(event));
    if (this.table.element.isConnected || !/^[\w:?]$/.test(event.key)) return;
    event.preventDefault();
    // In a counterexample, the key acts after the move that is in view.
    const opened = this.counterexample ? this.resume(this.counterexample.frame.moves.at(-1) ?? 0) : this.offer("cluster");
    void opened.then(() => this.table?.key(event));
  }
}

new Page();
