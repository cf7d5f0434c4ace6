// The picture of a service in one frame, and the observations beside it.
import { type Child, h, refill, withCode } from "../dom.ts";
import { tr } from "../language.ts";
import type { Run } from "../model.ts";
import type { Picture } from "../scene/cluster.ts";
import { capitalized, firstSentence } from "../scene/explanation.ts";
import type { Frame } from "../scene/frames.ts";
import { callOf } from "../words.ts";
import { configurations } from "./configurations.ts";
import { allowedText, history, resultText } from "./history.ts";
import type { Team } from "./lab.ts";
import { logs } from "./logs.ts";
import { drawStage } from "./stage.ts";
import { subjectOf } from "./subject.ts";

/** Both elements must be in the document, because the layout depends on their size. */
export function drawService(stage: HTMLElement, below: HTMLElement, picture: Picture): void {
  const { run, frame, frames } = picture, subject = subjectOf(run, frames), teams = drawStage(stage, picture, subject);
  // Without keys, the groups of a sharded store have only entries of their own. The log of a lesson leaves all entries out.
  const hasKeys = subject.keys.length > 0;
  const showsLogs = (hasKeys || run.groups.length === 0) && run.servers.some(server => server.cells.size > 0);
  const isFirst = (team: Team): number => Number(team.servers.some(({ number }) => number === picture.protagonist));
  const ordered = teams.toSorted((a, b) => isFirst(b) - isFirst(a));
  // A player has the history beside the picture, where the logs of three groups cannot push it off the screen.
  refill(below, ...hasKeys ? [] : configurations(run, frame.step),
    ...showsLogs ? logs(run, frame, subject, ordered, stage.clientWidth) : [], ...picture.moves ? [] : history(picture, subject));
}

/** The facts that show the failure. `frames` are all through which the reader steps. */
export function observations(run: Run, frame: Frame, frames: Frame[]): Child[] {
  const { wrong } = subjectOf(run, frames), { failure, diagnosis } = run;
  const { sentence = "", details = [] } = diagnosis?.line ?? {};
  // The headline has the first line of the finding. The others may name the bug, and so may the rule among its details.
  const finding = [...sentence.split("\n").slice(1), ...details.filter(line => line.startsWith("rule: "))];
  const facts = [
    ...finding.map(line => capitalized(line).replace(/^rule: /, "Rule: ").replace(/\.?$/, ".")),
    // The headline has the first wrong action, if one is known.
    failure && diagnosis?.line.wrong_step && !wrong && capitalized(firstSentence(failure.line.text)[0]).replace(/\.?$/, "."),
    wrong && tr`${capitalized(wrong.operation.line.client)}'s ${callOf(wrong.operation)} returned ${resultText(run, wrong.operation)} (${allowedText(run, wrong)}).`,
    frame.reading?.impossible && tr`After this move, new clerks get answers that no order of the operations explains. They ask in a copy of the run.`,
  ].filter(fact => typeof fact === "string");
  return facts.length === 0 ? [] : [h("h2", {}, tr`Observed`), ...facts.map(fact => h("p", {}, ...withCode(fact)))];
}
