// The list of sentences at the left. It is one control: a click or an arrow key chooses a sentence.
import { h, withCode } from "../dom.ts";
import { tr } from "../language.ts";
import type { Run } from "../model.ts";
import { isService, shardsOf } from "../service/lab.ts";
import { capitalized } from "./explanation.ts";
import type { Frame } from "./frames.ts";

export type Sentence = Pick<Frame, "label" | "text" | "kind" | "effects">;

/** The lines below a service's list, which say what is not observed. Effects and the rows of a finding speak of entries. */
export function basisOf(run: Run, frames: Frame[]): HTMLElement[] {
  if (run.log.head.probed) return [];
  const namesEntries = isService(run) && (frames.some(({ effects }) => effects?.length) || run.diagnosis?.line.text !== undefined);
  return [
    namesEntries && tr`Entries and shards are inferred from the bytes of messages, and commits from a majority's replies.`,
    run.groups.length > 0 && shardsOf(run).length > 0 && tr`A group's shards are those of the newest configuration that was reported to the test.`,
  ].flatMap(text => text ? [h("p", { class: "basis" }, text)] : []);
}

export class SentenceList {
  readonly element: HTMLElement;
  /** The sentence in each row, as JSON. */
  private shown: string[] = [];

  constructor(private readonly id: string, name: string, private readonly choose: (position: number) => void) {
    this.element = h("ol", { id, class: "sentences", role: "listbox", tabindex: 0, "aria-label": name });
  }

  /** Changes only the rows that differ, because laying out a long list takes much of a move's time. */
  show(sentences: Sentence[], current: number): void {
    const { element } = this, rows = [...element.children];
    const wanted = sentences.map(({ label, text, kind, effects }) => JSON.stringify([label, text, kind, effects]));
    sentences.forEach((sentence, position) => {
      if (wanted[position] === this.shown[position]) return;
      const row = this.row(sentence, position);
      if (rows[position]) rows[position].replaceWith(row); else element.append(row);
    });
    rows.slice(sentences.length).forEach(row => row.remove());
    this.shown = wanted;
    element.querySelector("[aria-selected=true]")?.setAttribute("aria-selected", "false");
    const row = element.children[current] as HTMLElement | undefined;
    if (!row) return;
    row.ariaSelected = "true";
    element.setAttribute("aria-activedescendant", row.id);
    // `scrollIntoView` would also move a narrow page away from the picture.
    const latest = row.offsetTop, earliest = latest + row.offsetHeight * 2 - element.clientHeight;
    element.scrollTop = Math.min(Math.max(element.scrollTop, earliest), latest);
  }

  private row({ label, text, kind, effects = [] }: Sentence, position: number): HTMLElement {
    const click = (): void => this.choose(position);
    return h("li", { id: `${this.id}-${position}`, class: kind, role: "option", "aria-selected": "false", click },
      h("span", { class: "label" }, label),
      h("span", {}, ...withCode(capitalized(text)), ...effects.map(effect => h("small", {}, ...withCode(capitalized(effect))))));
  }
}
