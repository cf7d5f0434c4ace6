// The frame around every view: the headline, the tabs, and the choice of the language.
import { type Child, byId, h, isCovered, refill, withCode } from "./dom.ts";
import { addressWith, isChinese, tr } from "./language.ts";

export interface View {
  readonly element: HTMLElement;
  /** Draws the view, which is in the document by then. It is called again when the window changes its size. */
  show(): void;
  /** Returns whether the view has used the key. */
  key(event: KeyboardEvent): boolean;
}

export interface Tab {
  id: string;
  name: string;
  /** Called each time that the tab is chosen. A long log is read only then. */
  open: () => View | Promise<View>;
  /** Its own headline. A tab needs one if the tabs show different runs. */
  announcement?: () => Promise<Announcement>;
}

export type Mood = "failed" | "passed" | "plain";
export type Announcement = [mood: Mood, headline: string, ...below: Child[]];

export class Shell {
  private tabs: Tab[] = [];
  private view: View | undefined;
  /** The id of the tab that is chosen. */
  current = "";

  constructor() {
    document.documentElement.lang = isChinese ? "zh-CN" : "en";
    const language = byId<HTMLAnchorElement>("language");
    Object.assign(language, isChinese ? { textContent: "English", lang: "en" } : { textContent: "中文", lang: "zh-CN" });
    const pointHere = (): void => { language.href = addressWith("lang", isChinese ? "en" : "zh") + location.hash; };
    language.addEventListener("click", pointHere);
    pointHere();
    addEventListener("resize", () => this.view?.show());
    addEventListener("keydown", event => this.key(event));
  }

  announce(mood: Mood, headline: string, ...below: Child[]): void {
    byId("head").className = mood;
    refill(byId("headline"), ...withCode(headline));
    refill(byId("subline"), ...below);
  }

  async offer(tabs: Tab[], id: string): Promise<void> {
    this.tabs = tabs;
    await this.choose(id);
  }

  async choose(id: string): Promise<void> {
    const tab = this.tabs.find(offered => offered.id === id)!, panel = byId("view"), hasChoice = this.tabs.length > 1;
    this.current = id;
    byId("tabs").hidden = !hasChoice;
    refill(byId("tabs"), ...this.tabs.map(offered => h("button", {
      id: `tab-${offered.id}`, role: "tab", "aria-selected": String(offered === tab), "aria-controls": "view",
      click: () => void this.choose(offered.id),
    }, offered.name)));
    try {
      const view = await tab.open(), announcement = await tab.announcement?.();
      if (this.current !== id) return;
      if (announcement) this.announce(...announcement);
      Object.assign(panel, { role: hasChoice ? "tabpanel" : null, ariaLabel: hasChoice ? tab.name : null });
      if (view !== this.view) panel.replaceChildren(view.element);
      this.view = view;
      view.show();
    } catch (error) {
      this.fail(error);
    }
  }

  fail(error: unknown): never {
    this.announce("failed", tr`This page cannot be shown`, String(error));
    throw error;
  }

  private key(event: KeyboardEvent): void {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const target = event.target as HTMLElement;
    if (/^(INPUT|SELECT)$/.test(target.tagName)) {
      if (event.key === "Escape") target.blur();
      return;
    }
    if (isCovered()) return;
    if (this.view?.key(event)) event.preventDefault();
  }
}

/** Makes a value when it is first needed. */
export function lazily<T>(make: () => T): () => T {
  let made: T | undefined;
  return () => made ??= make();
}
