// A lesson: the run of code that lacks one rule, a question before its decisive move, and the same moves with the rule.
import { type Child, h } from "./dom.ts";
import { chosen, tr } from "./language.ts";
import { isInBook, tellBook } from "./lesson/book.ts";
import { type Contents, DOOR, type Lesson, addressOf, partOf, read, recorded, titleOf } from "./lesson/contents.ts";
import { chapterOf, showDoor } from "./lesson/door.ts";
import { glossary } from "./lesson/glossary.ts";
import { NO_GUESS, keepPrediction, predictionOf } from "./lesson/progress.ts";
import { answerBox, box, paragraph, questionBox, ruleBox } from "./lesson/question.ts";
import type { Run } from "./model.ts";
import { differences } from "./scene/differences.ts";
import { commandButton } from "./scene/failure.ts";
import type { Frame } from "./scene/frames.ts";
import { breakerOf, withMark } from "./scene/lesson_mark.ts";
import { type Sequel, Stepper } from "./scene/stepper.ts";
import { isService } from "./service/lab.ts";
import { type Shell, type Tab, lazily } from "./shell.ts";

const moved = (position: string): void => tellBook({ position });

/** The lesson of a service is not about Raft's variables. */
const changesIn = (run: Run, frame: Frame): Child[] => frame.moves.length === 0 || isService(run) ? [] : differences(run, frame);

class Player {
  /** Until the reader has made it, nothing after the question can be seen. */
  private prediction: string | undefined;
  private readonly tabs: Tab[] = [
    this.tab("flawed", tr`Without the rule`, lazily(() => this.flawed())),
    this.tab("corrected", tr`With the rule`, lazily(() => this.corrected())),
  ];

  constructor(private readonly shell: Shell, private readonly name: string, private readonly lesson: Lesson, private readonly sequel: Sequel) {
    // An address with a position comes from a reload or from the other language. A lesson that begins anew asks again.
    const kept = location.hash === "" ? undefined : predictionOf(name);
    this.prediction = kept === NO_GUESS || lesson.choices.some(({ text }) => text === kept) ? kept : undefined;
  }

  /** Once the reader has a choice of tabs, the address names the open one. */
  private tab(id: string, name: string, stepper: () => Stepper): Tab {
    const open = (): Stepper => {
      if (this.prediction !== undefined) stepper().writeAddress();
      return stepper();
    };
    return { id, name, open };
  }

  show(): Promise<void> {
    if (this.prediction === undefined) return this.shell.offer(this.tabs.slice(0, 1), "flawed");
    return this.shell.offer(this.tabs, location.hash.startsWith("#corrected") ? "corrected" : "flawed");
  }

  private flawed(): Stepper {
    const { lesson } = this, { run, frames: plain, decisive } = recorded(lesson, lesson.flawed), frames = withMark(run, plain);
    // The answer fills a small screen, so the harm never shares its frame.
    if (decisive === frames.length - 1) frames.push({ ...frames[decisive]!, text: tr`the run ends here`, effects: [], kind: "plain" });
    const predict = (choice: string): void => {
      keepPrediction(this.name, this.prediction = choice);
      stepper.go(decisive);
      void this.show().then(() => stepper.focus());
    };
    const beside = (frame: Frame, position: number): Child[] => {
      const { prediction } = this, rest = [glossary(lesson, run, position === 0), ...changesIn(run, frame)];
      const flaw = box("", tr`The mistake in this code`, paragraph(lesson.flaw));
      if (position < decisive - 1) return [flaw, ...rest];
      if (prediction === undefined) return [questionBox(lesson, predict), h("div", { class: "further" }, ...rest)];
      if (position < decisive) return [flaw, answerBox(lesson, prediction, true), ...rest];
      if (position === decisive) return [answerBox(lesson, prediction, false), ruleBox(lesson), ...rest];
      const harm = position === frames.length - 1 && box("harm", tr`✖ The harm`, paragraph(lesson.harm));
      return [harm, answerBox(lesson, prediction, true), ...rest];
    };
    const stepper: Stepper = new Stepper({
      id: "flawed", run, frames, opening: location.hash.startsWith("#corrected") && this.prediction === undefined ? decisive - 1 : 0, beside,
      isLesson: true, moved, hidesLater: true, protagonist: breakerOf(run), gate: () => this.prediction === undefined ? decisive - 1 : undefined,
      sequel: { label: tr`See the same moves with the rule →`, go: () => void this.shell.choose("corrected") },
    });
    return stepper;
  }

  private corrected(): Stepper {
    const { lesson, sequel } = this, { run, frames, decisive } = recorded(lesson, lesson.corrected);
    const beside = (frame: Frame, position: number): Child[] => [
      position === frames.length - 1 && box("outcome", tr`✓ With the rule`, paragraph(lesson.outcome)),
      ruleBox(lesson),
      frame.kind === "skipped" && h("p", {}, tr`With the rule, this move cannot happen.`),
      glossary(lesson, run, false),
      ...changesIn(run, frame),
    ];
    return new Stepper({
      id: "corrected", run, frames, opening: Math.max(decisive, 0), beside, sequel, isLesson: true, moved,
      protagonist: breakerOf(recorded(lesson, lesson.flawed).run),
      offer: () => commandButton("lesson", tr`Try it on your own code`, lesson.command),
    });
  }
}

export const hasLessons = (): boolean => partOf(DOOR) !== null;

/** Shows the lesson that the address names, or else the front door. */
export async function showLesson(shell: Shell): Promise<void> {
  const contents = await read<Contents>(DOOR), parameters = new URLSearchParams(location.search), name = parameters.get("lesson") ?? DOOR;
  if (name === DOOR || !partOf(name)) return showDoor(shell, contents);
  const isOnPath = parameters.has("path") && contents.path.includes(name);
  const order = isOnPath ? contents.path : contents.chapters.flatMap(({ lessons }) => lessons), position = order.indexOf(name);
  const next = order[position + 1] ?? DOOR;
  const go = (): void => isInBook ? tellBook({ lesson: next }) : location.assign(addressOf(next, isOnPath));
  const sequel = { label: next === DOOR ? tr`All lessons` : tr`Next lesson →`, go };
  const where = [chosen(chapterOf(contents, name).title), ...isOnPath ? [tr`Lesson ${position + 1} of ${order.length}`] : []];
  document.title = titleOf(name);
  document.body.classList.toggle("in-book", isInBook);
  shell.announce("plain", titleOf(name), where.map(part => `${part} \u00b7 `).join(""), h("a", { href: addressOf(DOOR) }, tr`All lessons`));
  return new Player(shell, name, await read<Lesson>(name), sequel).show();
}
