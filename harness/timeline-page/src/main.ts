// The main program of the page that is a file. harness/suite-protocol/src/page.rs puts its logs into it.
import { App } from "./app.ts";
import { type Child, byId, h } from "./dom.ts";
import { tr } from "./language.ts";
import { hasLessons, showLesson } from "./lesson.ts";
import { runIn } from "./load.ts";
import type { Run } from "./model.ts";
import { brokenRule, headline, linkTo } from "./scene/explanation.ts";
import { failureView } from "./scene/failure.ts";
import { type Announcement, Shell, type Tab, type View, lazily } from "./shell.ts";
import { TimelineView } from "./timeline.ts";

/** The second tab of a counterexample whose failed test is too long to share its file. */
function elsewhere(file: string): View {
  const text = tr`The failed test is long, so its timeline has a file of its own:`;
  return { element: h("p", { class: "elsewhere" }, text, " ", linkTo(file, file)), show: () => {}, key: () => false };
}

const announcementOf = (run: Run, caveat?: Child): Announcement =>
  [run.failure ? "failed" : run.end?.ok ? "passed" : "plain", headline(run), caveat, ...brokenRule(run, true)];

async function showRun(shell: Shell): Promise<void> {
  const test = byId("data"), counterexample = document.getElementById("counterexample");
  const testRun = lazily(() => runIn(test)), { file } = test.dataset;
  const run: Run = await (counterexample ? runIn(counterexample) : testRun());
  const timeline: Tab = {
    id: "timeline", name: counterexample ? tr`Timeline of the failed test` : tr`Timeline`,
    open: lazily(async () => file === undefined ? new TimelineView(new App(await testRun())) : elsewhere(file)),
    announcement: async () => file === undefined ? announcementOf(await testRun()) : ["failed", tr`Timeline of the failed test`],
  };
  const isOther = counterexample?.dataset["other"] !== undefined;
  const caveat = isOther && `${tr`This run fails in another way than the test. One mistake may lead to both, so repair this first.`} `;
  if (!run.failure) return shell.offer([timeline], timeline.id);
  const name = run.moves.length > 0 ? tr`Counterexample` : tr`What went wrong`;
  // A link to a moment of the timeline has its event or its period.
  const first = /[#&](n|from)=/.test(location.hash) ? timeline.id : "failure";
  const failure: Tab = { id: "failure", name, open: lazily(() => failureView(run)), announcement: async () => announcementOf(run, caveat) };
  return shell.offer([failure, timeline], first);
}

const shell = new Shell();
const shown = hasLessons() ? showLesson(shell) : showRun(shell);
shown.catch((error: unknown) => shell.fail(error));
