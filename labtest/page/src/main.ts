// The main program of the page. It unpacks the log, builds the model, and updates pictures and panels when the reader
// does something.
import { App } from "./app.ts";
import { type CellsView, CELL, cellUnder, cellsOf } from "./cells.ts";
import { byId, h, prepare } from "./dom.ts";
import { hooks } from "./hooks.ts";
import { keyboard } from "./keyboard.ts";
import { AXIS, GUTTER, HEADING, THIN, distance, spaced } from "./lanes.ts";
import { unpack } from "./load.ts";
import { parse } from "./log.ts";
import { type Message, modelOf } from "./model.ts";
import { inView, serverAt } from "./moment.ts";
import { cellsHeight, paintCells } from "./paint/cells.ts";
import { OVERVIEW, overviewScale, paintOverview } from "./paint/overview.ts";
import { theme } from "./paint/theme.ts";
import { type Drawn, paintTimeline } from "./paint/timeline.ts";
import { card } from "./panels/card.ts";
import { activityCard, cellCard, conditionCard, operationCard, serverCard } from "./panels/cards.ts";
import { detail } from "./panels/detail.ts";
import { head } from "./panels/head.ts";
import { help } from "./panels/help.ts";
import { List } from "./panels/list.ts";
import { progress, raftChoice } from "./panels/progress.ts";
import { tools } from "./panels/tools.ts";
import { trail } from "./panels/trail.ts";
import { party } from "./words.ts";

class Page {
  private readonly timeline = byId<HTMLCanvasElement>("timeline");
  private readonly overview = byId<HTMLCanvasElement>("overview");
  private readonly cells = byId<HTMLCanvasElement>("cells");
  private readonly lanes = byId("lanes");
  private readonly logs = byId("logs");
  private readonly tip = byId("tip");
  private readonly list: List;
  private readonly updateTools: () => void;
  private readonly updateTrail: () => void;
  private look = theme();
  private frame = 0;
  private drawn: Drawn | undefined;
  private cellsView: CellsView | undefined;
  private detailed = "";

  constructor(private readonly app: App) {
    head(byId("head"), app);
    this.updateTrail = trail(byId("trail"), app);
    raftChoice(this.logs, app);
    const openHelp = help(byId<HTMLDialogElement>("help"), app.run);
    this.list = new List(byId("list"), app);
    this.updateTools = tools(byId("tools"), app, openHelp, () => this.list.refill());
    keyboard(app, openHelp, this.list);
    this.pointer();
    app.watch(() => this.draw());
    const again = () => { this.look = theme(); this.draw(); };
    new ResizeObserver(() => this.draw()).observe(this.lanes);
    new ResizeObserver(() => this.draw()).observe(this.logs);
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", again);
    // Dark backgrounds do not suit paper.
    const print = (yes: boolean) => { document.documentElement.classList.toggle("light", yes); this.look = theme(); this.paint(); };
    addEventListener("beforeprint", () => print(true));
    addEventListener("afterprint", () => print(false));
    addEventListener("hashchange", event => {
      // `keepAddress` may have overwritten `location.hash` since the change.
      const { hash } = new URL(event.newURL);
      if (hash !== app.address()) { app.goTo(hash); this.list.refill(); }
    });
    if (location.hash.length > 1) { app.goTo(location.hash); this.list.refill(); }
    this.paint();
    hooks(app, () => ({ drawn: this.drawn, cells: this.cellsView, rows: this.list }));
  }

  private draw(): void {
    if (this.frame === 0) this.frame = requestAnimationFrame(() => { this.frame = 0; this.paint(); });
  }

  private paint(): void {
    const started = performance.now(), { app, look } = this;
    document.body.classList.toggle("plain", !app.showsRaft);
    // The lanes get the height that they need, up to half of the page. Captions need wider gaps, but the
    // list of calls below matters more.
    const most = innerHeight * (app.run.focus?.trail.length && !app.showsRaft ? 0.38 : 0.5);
    const roomy = spaced(app.run, app.clients, app.folds, app.showsRaft ? 32 : 62);
    const wanted = `${Math.min(roomy.height, most)}px`;
    if (this.lanes.style.flexBasis !== wanted) this.lanes.style.flexBasis = wanted;
    // Read all sizes before changing anything, so that the browser computes the layout only once.
    const width = this.lanes.clientWidth, height = this.lanes.clientHeight, logsWidth = Math.max(this.logs.clientWidth - 16, 0);
    this.list.follow();
    const given = Math.max(height, this.drawn?.lanes.height ?? 0);
    let g = prepare(this.timeline, width, given);
    this.drawn = paintTimeline(g, app, look, width, height);
    // If the lanes need a different height, paint them again with that height.
    const needed = Math.max(height, this.drawn.lanes.height);
    if (needed !== given) {
      g = prepare(this.timeline, width, needed);
      this.drawn = paintTimeline(g, app, look, width, height);
    }
    paintOverview(prepare(this.overview, width, OVERVIEW), app, look, width);
    const { failure } = app.run, wrong = failure?.line.index === undefined ? undefined : Number(failure.line.index);
    this.cellsView = cellsOf(app.run, app.step, logsWidth, app.index, failure && app.step >= (failure.evidence[0] ?? failure.moment.step) ? wrong : undefined, app.peer);
    paintCells(prepare(this.cells, logsWidth, cellsHeight(this.cellsView)), this.cellsView, look, logsWidth, wrong);
    this.updateTools();
    const shown = `${app.step} ${app.selected?.place} ${app.peer} ${[...app.folds]}`;
    if (shown !== this.detailed) {
      this.detailed = shown;
      this.updateTrail();
      progress(byId("progress"), app);
      detail(byId("detail"), app);
    }
    this.timeline.dataset["paintMs"] = (performance.now() - started).toFixed(1);
    this.keepAddress();
  }

  private addressTimer = 0;
  /** Updates the address once the reader pauses, because browsers refuse to change it too often. */
  private keepAddress(): void {
    clearTimeout(this.addressTimer);
    this.addressTimer = window.setTimeout(() => {
      const address = this.app.address();
      if (location.hash !== address) history.replaceState(null, "", address);
    }, 250);
  }

  private messageAt(x: number, y: number): Message | undefined {
    if (!this.drawn || x < GUTTER || y < AXIS) return undefined;
    const caption = this.drawn.captions
      .find(c => x >= c.x && x <= c.x + c.width && y >= c.y && y <= c.y + c.height);
    if (caption) return caption.message;
    let best: Message | undefined, least = 6;
    for (const arrow of this.drawn.arrows) {
      const d = distance(arrow, x, y);
      if (d < least) { least = d; best = arrow.message; }
    }
    return best;
  }

  /** The index of the group whose name is at this position, or -1. */
  private groupAt(x: number, y: number): number {
    const groups = x < GUTTER ? this.drawn?.lanes.groups ?? [] : [];
    return groups.findIndex(({ top, height, folded }) => y >= top && y <= top + (folded ? height : HEADING));
  }

  /** The card for the position of the pointer: an activity, the state of a server, or an operation. */
  private laneCard(x: number, y: number): HTMLElement | undefined {
    const { app: { run }, drawn } = this;
    const lane = x < GUTTER ? undefined : drawn?.lanes.lanes.find(lane => y >= lane.top && y <= lane.top + lane.height);
    if (!lane || !drawn) return undefined;
    const t = drawn.scale.t(x);
    const activity = run.activities.get(lane.party)?.find(({ from, to }) => from <= t && t <= to);
    if (activity && !lane.group && y < lane.top + THIN) return activityCard(party(run, lane.party), activity);
    if (typeof lane.party === "number") {
      const now = (lane.group?.servers ?? [run.servers[lane.party]!])
        .map(s => serverAt(run, s, this.app.stepAt(t)));
      return !lane.group && now[0]!.raft && this.app.showsRaft
        ? serverCard(now[0]!, t) : conditionCard(now, t);
    }
    const op = inView(run, [lane.party], t, t)[0];
    return op && operationCard(op);
  }

  private pointer(): void {
    const { app, timeline, overview, cells } = this;
    let drag: { x: number; from: number; to: number; moved: boolean } | undefined;
    const place = (e: MouseEvent) => { const box = timeline.getBoundingClientRect(); return [e.clientX - box.left, e.clientY - box.top] as const; };
    timeline.addEventListener("pointerdown", e => { drag = { x: e.clientX, from: app.view.from, to: app.view.to, moved: false }; timeline.setPointerCapture(e.pointerId); timeline.focus(); });
    timeline.addEventListener("pointermove", e => {
      const [x, y] = place(e);
      if (drag) {
        if (Math.abs(e.clientX - drag.x) > 3) drag.moved = true;
        const by = (drag.x - e.clientX) * (this.drawn?.scale.perPixel ?? 0);
        if (drag.moved) { this.hideTip(); app.setView({ from: drag.from + by, to: drag.to + by }); }
        return;
      }
      const message = this.messageAt(x, y);
      timeline.style.cursor = message || this.groupAt(x, y) >= 0 ? "pointer" : "crosshair";
      app.hover(message);
      const shown = message ? card(app.run, message, true) : this.laneCard(x, y);
      if (shown) this.showTip(e, shown); else this.hideTip();
    });
    timeline.addEventListener("pointerup", e => {
      const clicked = drag && !drag.moved;
      drag = undefined;
      if (!clicked || !this.drawn) return;
      const [x, y] = place(e), message = this.messageAt(x, y), group = this.groupAt(x, y);
      if (group >= 0) return app.fold(group, !app.folds.has(group));
      if (!message) { if (x > GUTTER) { app.select(undefined); app.moveTo(app.stepAt(this.drawn.scale.t(x))); } return; }
      app.selected = message;
      const arrow = this.drawn.arrows.find(a => a.message === message)!;
      const end = message.end && Math.abs(x - arrow.x2) + Math.abs(y - arrow.y2) < Math.abs(x - arrow.x1) + Math.abs(y - arrow.y1);
      app.moveTo(end ? message.end!.step : message.sent.step);
    });
    timeline.addEventListener("pointercancel", () => { drag = undefined; });
    timeline.addEventListener("pointerleave", () => { app.hover(undefined); this.hideTip(); });
    timeline.addEventListener("wheel", e => {
      e.preventDefault();
      this.hideTip();
      if (e.shiftKey || Math.abs(e.deltaX) > Math.abs(e.deltaY)) app.pan((e.deltaX || e.deltaY) / timeline.clientWidth);
      else app.zoom(Math.exp(e.deltaY * 0.0018), this.drawn?.scale.uAt(place(e)[0]));
    }, { passive: false });
    const jump = (e: PointerEvent) => {
      if (e.type === "pointermove" && e.buttons === 0) return;
      const t = overviewScale(app, overview.clientWidth).uAt(e.clientX - overview.getBoundingClientRect().left);
      const half = (app.view.to - app.view.from) / 2;
      app.setView({ from: t - half, to: t + half });
    };
    overview.addEventListener("pointerdown", jump);
    overview.addEventListener("pointermove", jump);
    cells.addEventListener("pointermove", e => {
      const box = cells.getBoundingClientRect();
      const hit = this.cellsView && cellUnder(this.cellsView, e.clientX - box.left, e.clientY - box.top);
      if (hit) this.showTip(e, cellCard(hit)); else this.hideTip();
    });
    cells.addEventListener("pointerleave", () => this.hideTip());
    cells.addEventListener("wheel", e => {
      const by = e.shiftKey ? e.deltaY || e.deltaX : e.deltaX;
      if (by === 0 || !this.cellsView) return;
      e.preventDefault();
      app.scrollLogs(Math.max(1, this.cellsView.first + Math.sign(by) * Math.max(1, Math.round(Math.abs(by) / CELL))));
    }, { passive: false });
    cells.addEventListener("dblclick", () => app.scrollLogs(undefined));
  }

  private showTip(e: MouseEvent, content: HTMLElement): void {
    const { tip } = this;
    tip.replaceChildren(content);
    tip.style.display = "block";
    tip.style.left = `${Math.max(4, Math.min(e.clientX + 16, innerWidth - tip.offsetWidth - 8))}px`;
    const below = e.clientY + 18;
    tip.style.top = `${Math.max(4, below + tip.offsetHeight > innerHeight ? Math.min(e.clientY - tip.offsetHeight - 12, innerHeight - tip.offsetHeight - 4) : below)}px`;
  }
  private hideTip(): void { this.tip.style.display = "none"; }
}

async function start(): Promise<void> {
  try {
    const run = modelOf(parse(await unpack(byId("data").textContent ?? "")));
    new Page(new App(run));
  } catch (error) {
    byId("head").replaceChildren(h("h1", {}, "This page cannot be shown"), h("p", {}, String(error)));
    throw error;
  }
}

void start();
