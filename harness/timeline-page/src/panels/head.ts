// The top of the page: the run and its result, the rule that was broken, and the events that show it.
import type { App } from "../app.ts";
import { h } from "../dom.ts";
import type { Run } from "../model.ts";
import { counted, seconds, stepSentence } from "../words.ts";

export function head(element: HTMLElement, app: App): void {
  const { run } = app, { head, notes } = run.log, { failure, diagnosis } = run;
  const passed = run.end?.ok === true;
  element.className = failure ? "failed" : passed ? "passed" : "";
  const lines = failure?.line.text.trim().split("\n") ?? [];
  const title = failure ? `Failed: ${lines[0] ?? ""}` : passed ? "Passed" : "How this run ended is not known";
  const rule = failure?.line.rule, { place, thread, stuck = [], places = [], clear } = failure?.line ?? {};
  // In a service, a failure without a place was found by a thread of the harness.
  const where = run.focus && !place ? ""
    : [place && `at ${place}`, thread && `in thread ${thread}`].filter(Boolean).join(", ");
  const left = run.end?.left_out;
  const missing = [
    (left?.events ?? head.left_out) > 0 && `The first ${(left?.events ?? head.left_out).toLocaleString("en")} events were left out to keep the file small; what they led to is there.`,
    (left?.lines ?? 0) > 0 && `${left!.lines.toLocaleString("en")} log lines were left out.`, ...notes,
  ].filter(note => note !== false);
  element.replaceChildren();
  element.append(...[
    h("div", { class: "run" }, `${head.test}, seed ${head.seed}${head.time === "real" ? ", in real time" : ""}, ${counted(run.servers.length, "server")}, ${seconds(run.duration)}${failure ? `, failed at ${seconds(failure.moment.t)}` : ""}`),
    h("h1", {}, title),
    rule !== undefined && h("p", {}, h("b", {}, `Rule ${rule}: `), `${failure?.line.says ?? ""} `,
      h("span", { class: "soft" }, `(${failure?.line.paper ? `${failure.line.paper}; ` : ""}docs/rules/${rule}.md tells the usual causes)`)),
    diagnosis?.line.text !== undefined && h("details", { id: "diagnosis" },
      h("summary", {}, h("button", { class: "chip", click: () => app.moveTo(diagnosis.step) }, diagnosis.line.text)), h("pre", {}, diagnosis.line.details?.join("\n"))),
    where !== "" && h("p", { class: "soft" }, where),
    places.length > 0 && h("details", { id: "places", open: true },
      h("summary", {}, clear === true ? "in your code" : "where the bug showed: its cause may be in other code"),
      ...places.map(it => h("div", {}, h("code", {}, it.at), " ", h("b", {}, it.function), `${it.basis === "guessed" ? " (a guess)" : ""} ${it.did}`,
        h("span", { class: "soft" }, it.call?.occasion === undefined ? "" : ` (${it.call.occasion})`)))),
    failure && failure.evidence.length > 0 && h("div", { id: "evidence" }, "Seen in:", ...failure.evidence.map((step, i) =>
      h("button", { class: "chip", click: () => app.moveTo(step) }, h("b", {}, `${i + 1} `), `event ${run.numbers[step]}, ${seconds(run.times[step]!)}  ${meaning(run, step)}`))),
    lines.length > 1 && h("details", { open: rule === undefined }, h("summary", {}, "all that was said about it"), h("pre", {}, lines.slice(1).join("\n"))),
    stuck.length > 0 && h("details", { open: true }, h("summary", {}, "threads that hang"), h("pre", {}, stuck.join("\n"))),
    ...missing.map(note => h("p", { class: "soft" }, note)),
    head.replay !== "" && h("p", { class: "soft" }, "Again: ", h("code", {}, head.replay)),
    head.play !== "" && takeOver(app),
  ].filter(part => part instanceof HTMLElement));
}

/** The report's words for a piece of evidence, or else the event itself. */
function meaning(run: Run, step: number): string {
  return run.failure?.line.labels?.find(label => label.event === run.numbers[step])?.text ?? stepSentence(run, step);
}

/** The least time, in microseconds, between an event and the moment that it has not caused. Half the shortest latency. */
const INSTANT = 250;

/** The command that takes the run over just before the cursor, so that the reader decides what happens there. */
function takeOver(app: App): HTMLElement {
  const { run } = app, command = h("code", { id: "take-over" });
  const update = (): void => {
    let step = app.step;
    while (step > 0 && run.times[step]! - run.times[step - 1]! < INSTANT) step--;
    const text = `${run.log.head.play} ${run.numbers[Math.max(step - 1, 0)] ?? 0}`;
    if (command.textContent !== text) command.textContent = text;
  };
  app.watch(update);
  update();
  return h("p", { class: "soft" }, "Take over just before the cursor: ", command);
}
