// The main program of the page. It unpacks the log, builds the model, and updates pictures and panels when the reader
// does something.
import { App } from "./app.ts";
import { type CellsView, CELL, cellUnder, cellsOf } from "./cells.ts";
import { byId, h, prepare } from "./dom.ts";
import { hooks } from "./hooks.ts";
import { keyboard } from "./keyboard.ts";
import { spaced } from "./lanes.ts";
import { unpack } from "./load.ts";
import { parse } from "./log.ts";
import { modelOf } from "./model.ts";
import { cellsHeight, paintCells } from "./paint/cells.ts";
import { theme } from "./paint/theme.ts";
import { cellCard } from "./panels/cards.ts";
import { detail } from "./panels/detail.ts";
import { head } from "./panels/head.ts";
import { help } from "./panels/help.ts";
import { LanesPanel } from "./panels/lanes.ts";
import { List } from "./panels/list.ts";
import { progress, raftChoice } from "./panels/progress.ts";
import { hideTip, showTip } from "./panels/tip.ts";
import { tools } from "./panels/tools.ts";
import { trail } from "./panels/trail.ts";

class Page {
  private readonly panel: LanesPanel;
  private readonly cells = byId<HTMLCanvasElement>("cells");
  private readonly lanes = byId("lanes");
  private readonly logs = byId("logs");
  private readonly list: List;
  private readonly updateTools: () => void;
  private readonly updateTrail: () => void;
  private look = theme();
  private frame = 0;
  private cellsView: CellsView | undefined;
  private detailed = "";

  constructor(private readonly app: App) {
    this.panel = new LanesPanel(app);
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
    hooks(app, () => ({ drawn: this.panel.drawn, cells: this.cellsView, rows: this.list }));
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
    this.panel.paint(look, width, height);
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
    this.panel.timeline.dataset["paintMs"] = (performance.now() - started).toFixed(1);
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

  private pointer(): void {
    const { app, cells } = this;
    cells.addEventListener("pointermove", e => {
      const box = cells.getBoundingClientRect();
      const hit = this.cellsView && cellUnder(this.cellsView, e.clientX - box.left, e.clientY - box.top);
      if (hit) showTip(e, cellCard(hit)); else hideTip();
    });
    cells.addEventListener("pointerleave", () => hideTip());
    cells.addEventListener("wheel", e => {
      const by = e.shiftKey ? e.deltaY || e.deltaX : e.deltaX;
      if (by === 0 || !this.cellsView) return;
      e.preventDefault();
      app.scrollLogs(Math.max(1, this.cellsView.first + Math.sign(by) * Math.max(1, Math.round(Math.abs(by) / CELL))));
    }, { passive: false });
    cells.addEventListener("dblclick", () => app.scrollLogs(undefined));
  }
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
