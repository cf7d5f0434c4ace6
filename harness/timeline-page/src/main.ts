// The main program of the page. It unpacks the log, builds the model, and updates pictures and panels when the reader
// does something.
import { App } from "./app.ts";
import type { CellsView } from "./cells.ts";
import { byId, h } from "./dom.ts";
import { hooks } from "./hooks.ts";
import { keyboard } from "./keyboard.ts";
import { spaced } from "./lanes.ts";
import { unpack } from "./load.ts";
import { parse } from "./log.ts";
import { modelOf } from "./model.ts";
import { arePeers } from "./moment.ts";
import { OVERVIEW } from "./paint/overview.ts";
import { theme } from "./paint/theme.ts";
import { detail } from "./panels/detail.ts";
import { grid, neededWidth } from "./panels/grid.ts";
import { head } from "./panels/head.ts";
import { help } from "./panels/help.ts";
import { LanesPanel } from "./panels/lanes.ts";
import { List } from "./panels/list.ts";
import { progress, raftChoice } from "./panels/progress.ts";
import { tools } from "./panels/tools.ts";
import { trail } from "./panels/trail.ts";

/** The height of a row of the grid, in pixels. */
const LOG_HEIGHT = 39;
/** The height that the lanes never give up for the grid. */
const LANES_MIN = 260;

class Page {
  private readonly panel: LanesPanel;
  private readonly cells = byId("cells");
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
    // Every log should be in view too.
    const logs = app.showsRaft ? LOG_HEIGHT * (app.run.servers.filter(it => arePeers(app.run, it.number, app.peer)).length + 1) : 0;
    const wanted = `${Math.min(roomy.height, most, Math.max(LANES_MIN, innerHeight - this.lanes.offsetTop - OVERVIEW - logs))}px`;
    if (this.lanes.style.flexBasis !== wanted) this.lanes.style.flexBasis = wanted;
    // Read all sizes before changing anything, so that the browser computes the layout only once.
    const width = this.lanes.clientWidth, height = this.lanes.clientHeight, logsWidth = Math.max(this.logs.clientWidth - 16, 0);
    this.list.follow();
    this.panel.paint(look, width, height);
    this.updateTools();
    const shown = `${app.step} ${app.selected?.place} ${app.peer} ${[...app.folds]} ${app.index} ${logsWidth}`;
    if (shown !== this.detailed) {
      this.detailed = shown;
      const { run, step, peer } = app, wrong = run.failure?.line.index;
      this.cellsView = grid(this.cells, run, logsWidth, {
        step, since: step - 1, peer, selected: app.selected ?? run.about.get(step)?.[0], wrong: wrong === undefined ? undefined : Number(wrong),
        opened: app.index, open: index => app.openLogs(index),
      });
      // Many differences take room from the other panels. It is not given back, so that the page stays calm.
      const needed = neededWidth(this.cellsView);
      if (app.showsRaft && needed > logsWidth) this.logs.style.minWidth = `min(70vw, ${needed + this.logs.offsetWidth - logsWidth}px)`;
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
}

async function start(): Promise<void> {
  try {
    const run = modelOf(parse(await unpack(byId("data").textContent ?? "")));
    new Page(new App(run));
  } catch (error) {
    byId("head").replaceChildren(h("h1", {}, "This timeline cannot be shown"), h("p", {}, String(error)));
    throw error;
  }
}

void start();
