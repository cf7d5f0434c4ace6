// The main program of the page of `cargo lab play`. It shows the latest view, and turns clicks and keys into lines.
import { App } from "../app.ts";
import { byId, h } from "../dom.ts";
import { type Log, parse } from "../log.ts";
import { type Message, type Run, modelOf } from "../model.ts";
import { theme } from "../paint/theme.ts";
import { grid } from "../panels/grid.ts";
import { LanesPanel } from "../panels/lanes.ts";
import { type Action, GENERAL, type Now, OF_MESSAGE, OF_SERVER, serversOf } from "./actions.ts";
import * as panels from "./panels.ts";
import { Session, type View } from "./session.ts";

/** In the animation: the time in which a message travels, and the rest after it, in milliseconds. */
const TRAVEL_MS = 450, REST_MS = 250;
/** How many messages the timeline shows before the changes of a move. */
const CONTEXT = 12;
/** A run without events, for one that has lost its process. */
const NO_LOG = '{"schema":"raft-labs-event-log","version":1}';

/** The last step before the last move, and the time at which that move began. The suite logs each statement first. */
function lastMove(run: Run): [since: number, began: number] {
  const moment = run.lines.findLast(({ line }) => line.target === "suite::scene")?.moment;
  return moment ? [moment.step - 1, moment.t] : [run.times.length - 1, run.duration];
}

/** Parses a log. Most of its lines are those of the log before, which need not be parsed again. */
function parseAfter(before: Now | undefined, text: string): Log {
  const [head, ...lines] = text.split("\n"), old = before?.view.log.trimEnd().split("\n").slice(1) ?? [];
  if (before?.run.log.lines.length !== old.length) return parse(text);
  const same = Math.max(0, lines.findIndex((line, i) => line !== old[i])), rest = parse([head, ...lines.slice(same)].join("\n"));
  return { ...rest, lines: before.run.log.lines.slice(0, same).concat(rest.lines) };
}

class Page {
  private readonly session = new Session(view => this.show(view), why => this.notice(why, true));
  private readonly dialog = byId<HTMLDialogElement>("help");
  private readonly field = byId<HTMLInputElement>("line");
  private now: Now | undefined;
  private lanes: LanesPanel | undefined;
  private server = 0;
  /** The place of the chosen message in the list. */
  private message = 0;
  /** The first index of the fold that is open. */
  private opened: number | undefined;
  /** Identifies the animation that runs, if any. */
  private animation: object | undefined;

  constructor() {
    this.dialog.replaceChildren(...panels.help(() => this.dialog.close()));
    byId("typed").addEventListener("submit", event => {
      event.preventDefault();
      const line = this.field.value;
      this.field.value = "";
      void this.send(() => line).then(isAccepted => { if (!isAccepted) this.field.value ||= line; });
    });
    addEventListener("keydown", event => this.key(event));
    addEventListener("focus", () => void this.session.refresh());
    addEventListener("resize", () => this.render());
    new ResizeObserver(() => this.paint()).observe(byId("lanes"));
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.paint());
    void this.session.refresh();
  }

  private send(line: (now: Now) => string | undefined, sequel?: () => string | undefined): Promise<boolean> {
    this.animation = undefined;
    return this.session.send(() => {
      const text = this.now && line(this.now);
      if (text === "build") this.notice("Building\u2026", false);
      return text;
    }, sequel);
  }

  private act<T>(action: Action<T>, find: (now: Now) => T | undefined): void {
    let target: T | undefined;
    void this.send(now => (target = find(now)) === undefined ? undefined : action.line(target, now), () => action.sequel?.(target!, this.now!));
  }

  private get selected(): Message | undefined {
    const id = this.now?.view.position?.messages[this.message]?.id;
    return this.now?.run.messages.findLast(message => message.line.id === id);
  }

  private async animate(): Promise<void> {
    const mine = this.animation = this.animation ? undefined : {};
    this.render();
    while (mine && this.animation === mine) {
      const headline = (): string | null | undefined => document.querySelector("h1")?.textContent, before = headline();
      const oldest = this.message = this.now?.view.position?.messages.findIndex(it => !it.is_aside) ?? -1;
      this.render();
      if (oldest >= 0 && this.selected) await panels.travel(this.selected, TRAVEL_MS);
      if (this.animation !== mine) break;
      // A goal, a wrong step and a failure each end the animation.
      if (!await this.session.send(() => "next") || headline() !== before) this.animation = undefined;
      await new Promise(done => setTimeout(done, REST_MS));
    }
    this.render();
  }

  private show(view: View): void {
    const isSame = this.now?.view.log === view.log && this.now.view.done === view.done;
    const run = isSame ? this.now!.run : modelOf(parseAfter(this.now, view.log || NO_LOG));
    // The servers are Rafts even before a message shows it.
    for (const it of [run, ...run.servers]) it.raft = true;
    const isNews = !isSame || JSON.stringify(this.now?.view.moves) !== JSON.stringify(view.moves);
    const earlier = this.selected;
    this.now = { view, run };
    this.notice(view.notice.trim(), view.is_refused);
    if (!isNews) return;
    // If the chosen message has arrived, its answer is chosen, so that one key follows an exchange.
    const waiting = view.position?.messages ?? [], [since, began] = lastMove(run);
    const answer = run.messages.find(it => it.sent.step > since && it.from === earlier?.to && it.to === earlier.from);
    this.message = [earlier, answer].map(it => waiting.findIndex(({ id }) => id === it?.line.id)).find(place => place >= 0) ?? 0;
    const app = new App(run);
    // The rules of the pause would have lanes.
    app.clients = [];
    if (!run.failure) app.toMove(since, began, CONTEXT);
    app.watch(() => this.paint());
    (this.lanes ??= new LanesPanel(app)).app = app;
    byId("head").className = view.report !== null || run.diagnosis?.line.wrong_step ? "failed" : view.position?.goal?.reached ? "passed" : "";
    byId("head").replaceChildren(...panels.head(this.now));
    byId("output").textContent = panels.output(this.now);
    this.render();
    // `scrollIntoView` would also move a narrow page away from the buttons.
    const moves = byId("moves");
    moves.scrollTop = byId(`move-${view.done}`).offsetTop - byId("move-0").offsetTop - moves.clientHeight / 2;
    const list = byId("messages"), chosen = list.querySelector<HTMLElement>(".chosen");
    if (chosen) list.scrollTop = chosen.offsetTop - list.offsetTop + chosen.offsetHeight - list.clientHeight;
    this.paint();
  }

  private notice(text: string, isRefused: boolean): void {
    byId("notice").textContent = text;
    byId("notice").className = isRefused ? "refused" : "";
  }

  private paint(): void {
    const { clientWidth, clientHeight } = byId("lanes");
    this.lanes?.paint(theme(), clientWidth, clientHeight);
  }

  private render(): void {
    if (!this.now) return;
    const { view, run } = this.now, waiting = view.position?.messages ?? [], focused = document.activeElement?.id;
    this.message = Math.max(0, Math.min(this.message, waiting.length - 1));
    const server = serversOf(run)[this.server], width = byId("servers").clientWidth, wrong = run.failure?.line.index;
    const isAnimated = this.animation !== undefined;
    byId("tools").replaceChildren(h("span", {}, h("b", {}, `server ${this.server}:`), ...server ? this.buttons("server", view.position ? OF_SERVER : [], server) : []),
      h("span", {}, ...this.buttons("all", GENERAL, null)), h("span", {},
      h("button", { id: "animate", class: isAnimated ? "on" : "", "aria-pressed": String(isAnimated), title: "repeat next (a)", click: () => void this.animate() }, "animate"),
      h("button", { id: "keys", click: () => this.dialog.showModal() }, "? keys")));
    grid(byId("servers"), run, width, {
      step: run.times.length - 1, since: view.done > 0 ? lastMove(run)[0] : run.times.length - 1, selected: this.selected, wrong: wrong === undefined ? undefined : Number(wrong),
      opened: this.opened, open: index => { this.opened = index; this.render(); },
      choice: { server: this.server, choose: number => { if (number !== this.server) this.choose(() => { this.server = number; }, "servers"); } },
    });
    const sent = new Map(run.messages.map(message => [message.line.id, message]));
    byId("messages").replaceChildren(h("h2", {}, waiting.length > 0 || !view.position ? "Messages in flight" : "No message is in flight"), ...waiting.map((it, place) => {
      const buttons = h("span", { class: "actions" }, ...this.buttons(`message-${place}`, OF_MESSAGE, it)), message = sent.get(it.id);
      return h("div", { class: place === this.message ? "item chosen" : "item", click: () => { this.message = place; this.render(); } },
        h("div", {}, h("code", {}, h("b", {}, it.words)), it.is_aside && h("i", {}, "put aside"), buttons),
        h("div", { class: "soft" }, ...message ? panels.content(message) : [it.content]));
    }));
    this.listMoves(view);
    if (focused) document.getElementById(focused)?.focus({ preventScroll: true });
  }

  /** Changes only the buttons that differ, because laying out a long list takes much of a move's time. */
  private listMoves({ moves, done }: View): void {
    const list = byId("moves"), buttons = [...list.children];
    ["the beginning", ...moves].forEach((move, count) => {
      const text = `${String(count).padStart(3)} ${move}`;
      const button = buttons[count] ?? list.appendChild(h("button", { id: `move-${count}`, click: () => void this.send(() => `goto ${count}`) }));
      if (button.textContent !== text) button.textContent = text;
      button.classList.toggle("here", count === done);
    });
    for (const button of buttons.slice(moves.length + 1)) button.remove();
  }

  /** The buttons for the actions on one target. */
  private buttons<T>(name: string, actions: Action<T>[], target: T): HTMLElement[] {
    return actions.map(action => h("button", {
      id: `${name}-${action.key}`, title: `${action.help} (${action.key})`, disabled: action.line(target, this.now!) === undefined,
      click: () => this.act(action, () => target),
    }, action.label(target)));
  }

  private key(event: KeyboardEvent): void {
    if (event.ctrlKey || event.metaKey || event.altKey || this.dialog.open) return;
    if (event.target === this.field) {
      if (event.key === "Escape") this.field.blur();
      return;
    }
    const app = this.lanes?.app;
    const own: Record<string, () => void> = {
      a: () => void this.animate(), ":": () => this.field.focus(), "?": () => this.dialog.showModal(),
      ArrowUp: () => this.choose(() => { this.message--; }, "messages"), ArrowDown: () => this.choose(() => { this.message++; }, "messages"),
      "+": () => app?.zoom(0.6), "-": () => app?.zoom(1 / 0.6), "[": () => app?.pan(-0.25), "]": () => app?.pan(0.25),
    };
    const { key } = event, find = <T>(actions: Action<T>[]): Action<T> | undefined => actions.find(action => action.key === key);
    const general = find(GENERAL), ofServer = find(OF_SERVER), ofMessage = find(OF_MESSAGE);
    if (Object.hasOwn(own, key)) own[key]!();
    else if (/^\d$/.test(key) && Number(key) < (this.now?.run.servers.length ?? 0)) this.choose(() => { this.server = Number(key); }, "servers");
    else if (general) this.act(general, () => null);
    else if (ofServer) this.act(ofServer, now => serversOf(now.run)[this.server]);
    else if (ofMessage) this.act(ofMessage, now => now.view.position?.messages[this.message]);
    else return;
    event.preventDefault();
  }

  /** Changes the choice of a server or a message, after the moves that are under way. */
  private choose(change: () => void, list: string): void {
    void this.send(() => {
      change();
      this.render();
      byId(list).querySelector(".chosen")?.scrollIntoView({ block: "nearest" });
      return undefined;
    });
  }
}

new Page();
