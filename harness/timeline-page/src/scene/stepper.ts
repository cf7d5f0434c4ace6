// The view in which a reader steps through frames: sentences, the cluster, and an explanation beside them.
import { type Child, h, refill, rewriteAddress, withCode } from "../dom.ts";
import { tr } from "../language.ts";
import type { Message, Run } from "../model.ts";
import type { View } from "../shell.ts";
import { Board } from "./board.ts";
import type { Picture } from "./cluster.ts";
import { capitalized } from "./explanation.ts";
import { type Frame, drawnIn } from "./frames.ts";
import { SentenceList, basisOf } from "./list.ts";
import { isInFlight } from "./messages.ts";

export interface Sequel { label: string; go: () => void }

export interface Guide {
  /** Distinguishes the elements of two steppers on one page. */
  id: string;
  run: Run;
  frames: Frame[];
  /** The position of the frame that is shown first. */
  opening: number;
  /** The explanation beside a frame. */
  beside: (frame: Frame, position: number) => Child[];
  /** A further control at the bottom right. */
  offer?: (frame: Frame) => Child;
  /** Whether the list grows as the reader steps, so that it gives nothing away. */
  hidesLater?: boolean;
  /** Takes the place of Next after the last frame. Without it, the reader starts again. */
  sequel?: Sequel;
  /** The position of a frame with an open question. No later frame is shown until the question is answered. */
  gate?: () => number | undefined;
  /** Whether the picture and the explanation share the screen, however small it is. */
  isLesson?: boolean;
  protagonist?: Picture["protagonist"];
  /** Called with each new address of the page. */
  moved?: (address: string) => void;
}

export class Stepper implements View {
  readonly element: HTMLElement;
  private readonly board = new Board();
  private readonly list: SentenceList;
  private readonly now = h("p", { class: "now", "aria-live": "polite" });
  private readonly aside = h("section", { class: "aside", tabindex: 0, "aria-label": tr`Explanation` });
  private readonly footer = h("div", { class: "footer" });
  private position: number;
  private furthest: number;

  constructor(private readonly guide: Guide) {
    const wanted = Number(new URLSearchParams(location.hash.slice(1)).get(guide.id) ?? NaN) - 1;
    this.position = this.furthest = this.allowed(guide.frames[wanted] ? wanted : guide.opening);
    this.list = new SentenceList(guide.id, tr`What happens`, position => this.go(position));
    const left = h("section", { class: "events", "aria-label": tr`What happens` }, h("h2", {}, tr`What happens`), this.list.element,
      ...basisOf(guide.run, guide.frames));
    this.element = h("div", { class: guide.isLesson ? "scene lesson" : "scene" }, left, this.now, this.board.element, this.aside, this.footer);
  }

  get frame(): Frame { return this.guide.frames[this.position]!; }

  private allowed(position: number): number { return Math.min(position, this.guide.gate?.() ?? Infinity); }

  go(wanted: number): void {
    if (!this.guide.frames[wanted] || wanted === this.position) return;
    const position = this.allowed(wanted);
    if (position === this.position) return this.focus();
    const isForward = position > this.position;
    this.position = position;
    this.furthest = Math.max(this.furthest, position);
    this.writeAddress();
    this.show(isForward);
    this.aside.scrollTop = 0;
  }

  writeAddress(): void {
    const address = `#${this.guide.id}=${this.position + 1}`;
    rewriteAddress(address);
    this.guide.moved?.(address);
  }

  /** Gives the keyboard to the first box of a lesson, which has the question or the answer. */
  focus(): void {
    this.aside.scrollTop = 0;
    this.aside.querySelector<HTMLElement>(".box")?.focus({ preventScroll: true });
  }

  key({ key, target }: KeyboardEvent): boolean {
    const isInList = target === this.list.element;
    if (key === "ArrowLeft" || isInList && key === "ArrowUp") this.go(this.position - 1);
    else if (key === "ArrowRight" || isInList && key === "ArrowDown") this.go(this.position + 1);
    else if (key === "Home") this.go(0);
    else if (key === "End") this.go(this.guide.frames.length - 1);
    else return false;
    return true;
  }

  show(isNew = false): void {
    const { run, frames, beside, offer, hidesLater, protagonist } = this.guide, { position } = this, frame = frames[position]!;
    const back = h("button", { id: `${this.guide.id}-back`, "aria-disabled": String(position === 0), click: () => this.go(position - 1) },
      tr`← Back`);
    refill(this.footer, back, this.next(), h("span", { class: "count" }, this.count(frame)), offer?.(frame));
    refill(this.aside, ...beside(frame, position));
    refill(this.now, ...withCode(capitalized(frame.text)), ...(frame.effects ?? []).map(effect => h("small", {}, ...withCode(capitalized(effect)))));
    this.list.show(hidesLater ? frames.slice(0, this.furthest + 1) : frames, position);
    this.board.show({ run, frame, frames, waiting: this.waiting(frame), isNew, hidesLater, protagonist });
  }

  private next(): HTMLElement {
    const { id, frames, sequel, gate } = this.guide, forward = gate?.() === this.position ? tr`Predict first` : tr`Next →`;
    const isLast = this.position === frames.length - 1;
    const { label, go } = !isLast ? { label: forward, go: () => this.go(this.position + 1) }
      : sequel ?? { label: tr`↺ Step through from the start`, go: () => this.go(0) };
    // The second half of a double click must not leave a last frame that the reader has not seen yet.
    const click = (event: Event): void => { if (!isLast || (event as MouseEvent).detail < 2) go(); };
    return h("button", { id: `${id}-next`, class: "primary", "aria-disabled": String(frames.length === 1), click }, label);
  }

  private count({ label }: Frame): string {
    const { frames } = this.guide, moves = frames.at(-1)!.moves.at(-1);
    return moves === undefined ? tr`${this.position + 1} of ${frames.length}` : tr`move ${label} of ${moves}`;
  }

  /** The messages that are on their way now and move in a later frame. The others would only distract. */
  private waiting(frame: Frame): Message[] {
    const later = this.guide.frames.slice(this.position + 1).flatMap(({ messages }) => messages);
    return [...new Set(later)].filter(message => isInFlight(message, frame.step) && !drawnIn(frame).includes(message));
  }
}
