// The panel about the cursor's position: the event, the changes it made, and the selected call.
import type { App } from "../app.ts";
import { h } from "../dom.ts";
import { type Message, linesOf } from "../model.ts";
import { effects, ownEffects } from "../moment.ts";
import { kindOf, party, seconds, sentence, stepSentence } from "../words.ts";
import { card } from "./card.ts";

export function detail(element: HTMLElement, app: App): void {
  const { run, step, selected } = app;
  const { failure } = run, { debug } = run.log.head, fails = failure?.moment.step === step;
  const about = (run.about.get(step) ?? []).concat(fails ? failure.evidence.toReversed().flatMap(seen => run.about.get(seen) ?? []) : []);
  const told = linesOf(run, step).flatMap(line => {
    if (line.kind === "save") return [h("li", { class: "soft" }, `before it, ${party(run, line.server)} saved at `, h("code", {}, line.place), ` (${line.state_bytes} bytes of state)`)];
    // The text of the failure is already at the top of the page.
    const text = line.kind === "failure" ? "the failure" : line.kind === "end" && fails ? undefined : sentence(run, step, line);
    return text === undefined ? [] : [h("li", {}, text)];
  });
  const changes = (app.showsRaft ? run.servers : []).flatMap(server => {
    const done = effects(run, step, server.number).filter(text => !text.startsWith("applies") && !text.startsWith("hands"));
    return done.map(text => h("li", {}, `${server.name}: ${text}`));
  });
  const own = (app.showsRaft ? run.servers : []).flatMap(server => ownEffects(server, step).map(text => h("li", {}, `${server.name}: ${text}`)));
  const lone = fails && failure.line.servers?.length === 1 ? failure.line.servers[0] : undefined;
  const heard = lone === undefined ? answered(app) : lastTo(app, lone);
  const shown = selected ?? about[0] ?? heard;
  const title = selected ? "the selected call (Esc lets go, c follows it)" : !fails ? heard === shown ? "the last answer to it" : "its call"
    : heard === shown ? `the last message that reached ${party(run, lone!)}` : "the last call that shows it";
  element.replaceChildren(
    h("h2", {}, `Event ${run.numbers[step] ?? 0}, ${seconds(app.t)}`),
    h("ul", {}, ...told),
    ...(debug === "" ? [] : [h("div", { class: "soft" }, "your variables here: ", h("code", {}, `${debug} --print --at ${run.numbers[step] ?? 0}`))]),
    ...(own.length > 0 ? [h("h3", {}, "your variables changed"), h("ul", {}, ...own)] : []),
    ...(changes.length > 0 ? [h("h3", {}, "it changed (inferred)"), h("ul", {}, ...changes)] : []),
    ...(fails && about.length === 0 ? before(app) : []),
    ...(shown ? [h("h3", { class: "soft" }, title), card(run, shown, true)] : []),
  );
}

/** How many earlier events are listed for a failure that no event shows. */
const BEFORE = 8;

/** The latest events before the cursor, without heartbeats. */
function before(app: App): HTMLElement[] {
  const { run, step, visibleSteps } = app, found: number[] = [];
  for (let i = visibleSteps.length - 1; i >= 0 && found.length < BEFORE; i--) {
    const at = visibleSteps[i]!, about = run.about.get(at);
    if (at < step && !about?.every(message => kindOf(run, message) === "heartbeat") && stepSentence(run, at) !== "") found.unshift(at);
  }
  const line = (at: number) => h("li", {}, h("button", { class: "line", click: () => app.moveTo(at) }, `${seconds(run.times[at]!)}  ${stepSentence(run, at)}`));
  return found.length === 0 ? [] : [h("h3", {}, app.showsRaft ? "before it, heartbeats left out" : "before it"), h("ul", {}, ...found.map(line))];
}

/** The last message that was delivered to this party. Raft's messages count only if they are shown. */
function lastTo({ run, step, showsRaft }: App, who: number | string, since = -1): Message | undefined {
  for (let at = step; at > since; at--) {
    const message = run.about.get(at)?.find(m => m.to === who && m.fate === "delivered" && m.end!.step === at);
    if (message && (showsRaft || kindOf(run, message) === "other")) return message;
  }
  return undefined;
}

/** If an operation ends in this step, the message with its answer. */
function answered(app: App): Message | undefined {
  const { run, step } = app;
  for (const line of linesOf(run, step)) {
    const op = line.kind === "op-end" ? run.operations.get(line.id) : undefined;
    if (op) return lastTo(app, op.line.client, op.from.step);
  }
  return undefined;
}
