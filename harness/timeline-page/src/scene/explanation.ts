// What went wrong in a run, and what the paper says about it. The report has written these sentences.
import { type Child, h, withCode } from "../dom.ts";
import { isChinese, tr } from "../language.ts";
import type { Advice } from "../log.ts";
import type { Run } from "../model.ts";
import { lacksAction } from "../witness.ts";

/** A relative address of a page. Nothing else becomes a link, because the code under test may have written the log. */
const RELATIVE_PAGE = /^(\.\.\/)*[\w~-][\w.~/-]*\.(md|html(\?lesson=[\w-]+)?)$/;

export function linkTo(address: string | undefined, text: string): Child {
  if (address === undefined || !RELATIVE_PAGE.test(address)) return false;
  const language = `${address.includes("?") ? "&" : "?"}lang=${isChinese ? "zh" : "en"}`;
  return h("a", { href: address + language }, text);
}

export const capitalized = (text: string): string => text.replace(/^[a-z]+(?= )/, word => word[0]!.toUpperCase() + word.slice(1));

export const hasGoneWrong = ({ failure, diagnosis }: Run): boolean => failure !== undefined || diagnosis?.line.wrong_step === true;

/** The first sentence of a report's text, and the rest of its first line. */
export function firstSentence(text: string): [sentence: string, rest: string] {
  const line = text.trim().split("\n", 1)[0]!, end = line.search(/(?<=[\w`)])\. [A-Z]/);
  return end < 0 ? [line, ""] : [line.slice(0, end), line.slice(end + 2)];
}

/** The first wrong action, or else the failure. */
function finding({ failure, diagnosis }: Run): string | undefined {
  const { wrong_step, sentence, text } = diagnosis?.line ?? {};
  return (wrong_step ? sentence ?? text : undefined) ?? failure?.line.text;
}

export function headline(run: Run): string {
  const text = finding(run);
  if (text !== undefined) return capitalized(firstSentence(text)[0]);
  return run.end?.ok ? tr`The test has passed` : tr`How this run ended is not known`;
}

/** The rule of the first wrong action, or else that of the failure. */
function ruleOf({ failure, diagnosis }: Run): { rule?: string; says?: string; says_zh?: string; paper?: string; lesson?: string } {
  return diagnosis?.line.wrong_step && diagnosis.line.rule !== undefined ? diagnosis.line : failure?.line ?? {};
}

/** The line below the headline. `hasFiles` says whether the page is a file, from which links to others work. */
export function brokenRule(run: Run, hasFiles: boolean): Child[] {
  const { says, says_zh, lesson } = ruleOf(run), stuck = run.diagnosis?.line.wrong_step ? undefined : run.diagnosis?.line.text;
  const sentences = [firstSentence(finding(run) ?? "")[1], stuck ?? ""].filter(text => text !== "");
  return [
    ...sentences.flatMap(text => withCode(capitalized(text).replace(/\.?$/, ". "))),
    lacksAction(run) && `${tr`The run is long, so this page begins after that action.`} `,
    says !== undefined && h("span", {}, ...withCode(`${tr`The rule: ${isChinese && says_zh || says.replace(/\.?$/, ".")}`} `)),
    hasFiles && linkTo(lesson, tr`Why this rule exists`),
  ];
}

/** The page of a rule, as a link if the manual is within reach. */
function usualCauses({ log: { head } }: Run, rule: string): HTMLElement {
  const page = `${isChinese ? "zh/" : ""}rules/${rule}.md`, name = `docs/${page}`;
  // The page of `cargo lab play` comes from a server, and cannot open a file.
  const link = head.manual !== "" && location.protocol === "file:" && linkTo(`${head.manual}/${page}`, name);
  return h("p", { class: "soft" }, tr`Usual causes:`, " ", h("code", {}, link || name));
}

export function paperRule(run: Run): Child[] {
  const { rule, paper } = ruleOf(run), demand = run.diagnosis?.line.demand;
  return rule === undefined && demand === undefined ? [] : [
    h("h2", {}, tr`The paper`),
    h("p", {}, capitalized(demand ?? paper ?? "")),
    rule !== undefined && usualCauses(run, rule),
  ];
}

/** The advice on `inspect`. In Chinese, only a reason with facts of the run stays in the report's words. */
function adviceText({ text, kind = "", reason, lines = [] }: Advice): string {
  if (!isChinese || reason === undefined) return text;
  const code = `\`${lines.join(" ")}\``;
  switch (kind) {
    case "absent": return tr`Your Raft does not show its variables. To get the exact line, copy the code from "Show your variables" in docs/reports.md.`;
    case "unreadable": return tr`Your variables could not be read (${reason}).`;
    case "left-out": return tr`Some variables are missing (${reason}). To get the exact line, add ${code}, adapted to your fields and types.`;
    case "contradiction": return tr`Your variables were not used (${reason}). Either that is your bug, or inspect() is wrong: check ${code}.`;
    case "placeholder": return tr`Your variables were not used (${reason}). If that is your design, let log_terms list only the entries after snapshot_index.`;
    default: return text;
  }
}

/** The rest of the report: the advice on `inspect`, its further lines, the threads that hang, and what the log lacks. */
export function reportDetails({ failure, diagnosis, log }: Run): Child[] {
  // The further lines would only repeat a diagnosis or the table of operations. The timeline has them.
  const isExplained = diagnosis?.line.text !== undefined || Boolean(failure?.core.length);
  const more = !isExplained && failure?.line.text.trim().split("\n").slice(1).join("\n").trim();
  const stuck = failure?.line.stuck ?? [];
  const advice = diagnosis?.line.advice ? adviceText(diagnosis.line.advice) : diagnosis?.line.fault;
  return [
    ...advice ? [h("h2", {}, tr`Your variables`), h("p", {}, ...withCode(capitalized(advice)))] : [],
    ...more ? [h("h2", {}, tr`The report`), h("pre", {}, more)] : [],
    ...stuck.length > 0 ? [h("h2", {}, tr`Threads that hang`), h("pre", {}, stuck.join("\n"))] : [],
    ...log.notes.map(note => h("p", { class: "soft" }, note)),
  ];
}
