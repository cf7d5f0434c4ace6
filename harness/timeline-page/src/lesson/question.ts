// The question of a lesson: first with its choices, and then with the reader's choice, the right answer and the rule.
import { type Child, h, withCode } from "../dom.ts";
import { type Bilingual, chosen, tr } from "../language.ts";
import { capitalized } from "../scene/explanation.ts";
import type { Lesson } from "./contents.ts";
import { NO_GUESS } from "./progress.ts";

export const box = (kind: string, heading: string, ...content: Child[]): HTMLElement =>
  h("div", { class: `box ${kind}`, tabindex: -1 }, h("h2", {}, heading), ...content);

export const paragraph = (text: Bilingual, kind = ""): HTMLElement => h("p", { class: kind }, ...withCode(chosen(text)));

export const ruleBox = ({ rule, paper }: Lesson): HTMLElement =>
  box("rule", tr`The rule`, paragraph(rule), h("p", { class: "soft" }, ...withCode(capitalized(chosen(paper)))));

const letter = (position: number): HTMLElement => h("b", { class: "letter" }, String.fromCharCode(65 + position));

export function questionBox({ flaw, question, choices }: Lesson, predict: (choice: string) => void): HTMLElement {
  const buttons = choices.map((choice, position) =>
    h("button", { class: "choice", click: () => predict(choice.text) }, letter(position), h("span", {}, ...withCode(chosen(choice)))));
  return box("question", tr`Predict what happens`, paragraph(flaw), paragraph(question, "asked"), h("div", { class: "choices" }, ...buttons),
    h("button", { class: "line no-guess", click: () => predict(NO_GUESS) }, tr`Show me, without a guess`));
}

/** The other choices are left out, so that the rule fits on the screen. After the decisive move, the explanation is folded. */
export function answerBox(lesson: Lesson, prediction: string, isFolded: boolean): HTMLElement {
  const { question, choices, right, explanation } = lesson, mine = choices.findIndex(choice => choice.text === prediction);
  const row = (position: number, kind: string, label: string): HTMLElement =>
    h("div", { class: `choice ${kind}` }, letter(position), h("span", {}, h("small", {}, label), ...withCode(chosen(choices[position]!))));
  const why = paragraph(explanation, "why");
  return box("answer", tr`The question`, paragraph(question, "asked"),
    mine >= 0 && mine !== right && row(mine, "mistaken", tr`✗ Your choice`),
    row(right, "right", mine === right ? tr`✓ Your choice, and the right answer` : tr`✓ The right answer`),
    isFolded ? h("details", {}, h("summary", {}, tr`Why`), why) : why);
}
