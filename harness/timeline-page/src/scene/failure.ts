// The view of a failure: its counterexample, or else the few events of its report.
import { type Child, h } from "../dom.ts";
import { tr } from "../language.ts";
import type { Run } from "../model.ts";
import { isService } from "../service/lab.ts";
import { observations } from "../service/picture.ts";
import { eventBeforeInstant } from "../witness.ts";
import { executedLines, locations, namesOnlyFunction, prints } from "./code.ts";
import { differences } from "./differences.ts";
import { paperRule, reportDetails } from "./explanation.ts";
import { type Frame, framesOf, openingOf } from "./frames.ts";
import { Stepper } from "./stepper.ts";

/** A command goes into a shell, and the code under test may have written the log. So it may have no other characters. */
const PLAIN_WORDS = /^[\w ;>|:.~@=-]*$/;

/** The paper's rule stays while the reader steps. In Raft, the code and the changes follow the frame. */
export function explanationOf(run: Run, frame: Frame, frames: Frame[]): Child[] {
  if (isService(run)) {
    return [...observations(run, frame, frames), ...locations(run), ...paperRule(run), ...prints(run, frame), ...reportDetails(run)];
  }
  const isOfFault = frame.hasHeadline || frame.moves.length === 0, named = isOfFault ? locations(run, frame) : [];
  const showsLines = named.length === 0 || namesOnlyFunction(run) && frame.moves.length > 0;
  return [
    ...paperRule(run), ...differences(run, frame), ...named, ...showsLines ? executedLines(run, frame) : [],
    ...prints(run, frame), ...isOfFault ? reportDetails(run) : [],
  ];
}

/** The command that opens `cargo lab play` after a frame. */
function commandFor(run: Run, frame: Frame): string | undefined {
  const { setup, play } = run.log.head, last = frame.moves.at(-1);
  if (last === undefined) return play && PLAIN_WORDS.test(play) ? `${play} ${eventBeforeInstant(run, frame.step)}` : undefined;
  const made = run.moves.filter(({ line }) => line.number <= last && !line.skipped).map(({ line }) => line.statement);
  const moves = [setup, ...made].join("; ");
  return setup !== "" && PLAIN_WORDS.test(moves) ? `cargo lab play --moves "${moves}"` : undefined;
}

/** A file cannot run the student's code, so its button shows a command that does. */
export function commandButton(id: string, label: string, command: string): HTMLElement {
  const code = h("code", {}, command);
  const copy = h("button", { class: "primary", click: () => {
    getSelection()?.selectAllChildren(code);
    // Without a clipboard, as in a frame of another site, the selected text is ready for the reader's own key.
    navigator.clipboard?.writeText(command).then(() => { copy.textContent = tr`Copied`; }, () => undefined);
  } }, tr`Copy`);
  return h("span", { class: "offer" }, h("button", { id: `${id}-offer`, popovertarget: `${id}-command` }, label),
    h("div", { id: `${id}-command`, class: "command", popover: "auto" }, h("p", {}, tr`Run this in your project:`), code, copy));
}

/** `resume` continues after the move with this number. Only `cargo lab play` has it. */
export function failureView(run: Run, resume?: (move: number) => void): Stepper {
  const frames = framesOf(run), label = tr`Make your own moves from here`;
  const offer = (frame: Frame): Child => {
    if (resume) return h("button", { id: "resume", class: "offer", click: () => resume(frame.moves.at(-1) ?? 0) }, label);
    const command = commandFor(run, frame);
    return command !== undefined && commandButton("frame", label, command);
  };
  return new Stepper({ id: "frame", run, frames, opening: openingOf(frames), beside: frame => explanationOf(run, frame, frames), offer });
}
