// The main program of the page of `cargo lab play`. It shows the latest view, and turns clicks and keys into lines.
import { App } from "../app.ts";
import { byId, h } from "../dom.ts";
import { parse } from "../log.ts";
import { modelOf } from "../model.ts";
import { theme } from "../paint/theme.ts";
import { LanesPanel } from "../panels/lanes.ts";
import { type Action, GENERAL, type Now, OF_MESSAGE, OF_SERVER, serversOf } from "./actions.ts";
import * as panels from "./panels.ts";
import { Session, type View } from "./session.ts";

/** The time between two moves of the animation, in milliseconds. */
const FRAME_MS = 350;
/** How many of the last messages the timeline shows. */
const IN_VIEW = 32;
/** A run without events, for one that has lost its process. */
const NO_LOG = '{"schema":"raft-labs-event-log","version":1}';

class Page {
  private readonly session = new Session(view => this.show(view), why => this.notice(why, true));
  private readonly dialog = byId<HTMLDialogElement>("help");
  private readonly field = byId<HTMLInputElement>("line");
  private now: Now | undefined;
  private lanes: LanesPanel | undefined;
  private server = 0;
  /** The place of the chosen message in the list. */
  private message = 0;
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
    new ResizeObserver(() => this.paint()).observe(byId("lanes"));
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.paint());
    void this.session.refresh();
  }

  private send(line: (now: Now) => string | undefined): Promise<boolean> {
    this.animation = undefined;
    return this.session.send(() => {
      const text = this.now && line(this.now);
      if (text === "build") this.notice("Building\u2026", false);
      return text;
    });
  }

  private async animate(): Promise<void> {
    const mine = this.animation = this.animation ? undefined : {};
    this.render();
    while (mine && this.animation === mine) {
      const hadReached = this.now?.view.position?.goal?.reached;
      const position = await this.session.send(() => "next") && this.now?.view.position;
      if (!position || position.goal?.reached !== hadReached) this.animation = undefined;
      await new Promise(done => setTimeout(done, FRAME_MS));
    }
    this.render();
  }

  private show(view: View): void {
    const isSame = this.now?.view.log === view.log && this.now.view.done === view.done;
    const run = isSame ? this.now!.run : modelOf(parse(view.log || NO_LOG));
    const isNews = !isSame || JSON.stringify(this.now?.view.moves) !== JSON.stringify(view.moves);
    this.now = { view, run };
    this.notice(view.notice.trim(), view.is_refused);
    if (!isNews) return;
    const app = new App(run);
    // The rules of the pause would have lanes.
    app.clients = [];
    if (!run.failure) app.toEnd(IN_VIEW);
    app.watch(() => this.paint());
    (this.lanes ??= new LanesPanel(app)).app = app;
    byId("head").className = view.report !== null ? "failed" : view.position?.goal?.reached ? "passed" : "";
    byId("head").replaceChildren(...panels.head(this.now));
    byId("output").textContent = panels.output(this.now);
    this.render();
    // `scrollIntoView` would also move a narrow page away from the buttons.
    const moves = byId("moves");
    moves.scrollTop = byId(`move-${view.done}`).offsetTop - byId("move-0").offsetTop - moves.clientHeight / 2;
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
    const item = (isChosen: boolean, ...parts: HTMLElement[]): HTMLElement => h("div", { class: isChosen ? "item chosen" : "item" }, ...parts);
    const isAnimated = this.animation !== undefined;
    byId("tools").replaceChildren(this.buttons("all", GENERAL, undefined, () => {}), h("span", {},
      h("button", { id: "animate", class: isAnimated ? "on" : "", "aria-pressed": String(isAnimated), title: "repeat next (a)", click: () => void this.animate() }, "animate"),
      h("button", { id: "keys", click: () => this.dialog.showModal() }, "? keys")));
    byId("servers").replaceChildren(h("h2", {}, "Servers"), ...serversOf(run).map(server => {
      const buttons = this.buttons(`server-${server.number}`, view.position ? OF_SERVER : [], server, () => { this.server = server.number; });
      return item(server.number === this.server, ...panels.server(run, server, buttons));
    }));
    const sent = new Map(run.messages.map(message => [message.line.id, message]));
    byId("messages").replaceChildren(h("h2", {}, waiting.length > 0 || !view.position ? "Messages in flight" : "No message is in flight"), ...waiting.map((it, place) => {
      const buttons = this.buttons(`message-${place}`, OF_MESSAGE, it, () => { this.message = place; }), message = sent.get(it.id);
      return item(place === this.message, h("div", {}, h("code", {}, h("b", {}, it.words)), it.is_aside && h("i", {}, "put aside"), buttons),
        h("div", { class: "soft", title: message?.line.text ?? "" }, message ? panels.content(message) : it.content));
    }));
    byId("moves").replaceChildren(...["the beginning", ...view.moves].map((text, count) =>
      h("button", { id: `move-${count}`, class: count === view.done ? "here" : "", click: () => void this.send(() => `goto ${count}`) }, `${String(count).padStart(3)} ${text}`)));
    if (focused) document.getElementById(focused)?.focus({ preventScroll: true });
  }

  /** The buttons for the actions on one target. */
  private buttons<T>(name: string, actions: Action<T>[], target: T, choose: () => void): HTMLElement {
    return h("span", { class: name === "all" ? "" : "actions" }, ...actions.map(action => h("button", {
      id: `${name}-${action.key}`, title: `${action.help} (${action.key})`, disabled: action.line(target, this.now!) === undefined,
      click: () => { choose(); void this.send(now => action.line(target, now)); },
    }, action.label(target))));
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
    else if (general) void this.send(now => general.line(undefined, now));
    else if (ofServer) void this.send(now => { const it = serversOf(now.run)[this.server]; return it && ofServer.line(it, now); });
    else if (ofMessage) void this.send(now => { const it = now.view.position?.messages[this.message]; return it && ofMessage.line(it, now); });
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
