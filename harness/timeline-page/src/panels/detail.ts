// The panel about the cursor's position: the event, the changes it made, and the selected RPC.
import type { App } from "../app.ts";
import { h } from "../dom.ts";
import { tr } from "../language.ts";
import { type Message, type Server, linesOf } from "../model.ts";
import { effects, ownEffects } from "../moment.ts";
import { kindOf, party, seconds, sentence, stepSentence } from "../words.ts";
import { card } from "./card.ts";

export function detail(element: HTMLElement, app: App): void {
  const { run, step } = app, { debug } = run.log.head, event = run.numbers[step] ?? 0;
  const fails = run.failure?.moment.step === step, isSilent = run.silent.has(step);
  const evidence = fails ? run.failure!.evidence.toReversed() : [];
  const about = [step, ...evidence].flatMap(seen => run.about.get(seen) ?? [])[0];
  // What a server applies is among the sentences already.
  const lines = linesOf(run, step).filter(({ kind }) => kind !== "apply" && kind !== "apply-snapshot");
  const changes = (title: string, of: (server: Server) => string[]) => {
    const items = (app.showsRaft ? run.servers : [])
      .flatMap(server => of(server).map(text => h("li", {}, tr`${party(run, server.number)}: ${text}`)));
    return items.length === 0 ? [] : [h("h3", {}, title), h("ul", {}, ...items)];
  };
  const command = h("code", {}, `${debug} --print --at ${event}`), [title, shown] = messageToShow(app, fails, about);
  element.replaceChildren(
    h("h2", {}, isSilent ? tr`Before event ${event}, ${seconds(app.t)}` : tr`Event ${event}, ${seconds(app.t)}`),
    h("ul", {}, ...sentences(app, fails)),
    ...changes(tr`your variables changed`, server => ownEffects(server, step, app.since)),
    // The debugger can stop only at an event.
    ...(debug === "" || isSilent ? [] : [h("div", { class: "soft" }, tr`your variables here: `, command)]),
    ...changes(tr`it changed (inferred)`, server => effects(run, step, server.number, lines)),
    ...(fails && !about ? before(app) : []),
    ...(shown ? [h("h3", { class: "soft" }, title), card(run, shown, true)] : []),
  );
}

function sentences({ run, step }: App, fails: boolean): HTMLElement[] {
  return linesOf(run, step).flatMap(line => {
    if (line.kind === "save") {
      const text = tr`before it, ${party(run, line.server)} saved ${line.state_bytes} bytes of state at `;
      return [h("li", { class: "soft" }, text, h("code", {}, line.place))];
    }
    if (line.kind === "end" && fails) return [];
    // The text of the failure is already at the top of the page.
    const text = line.kind === "failure" ? tr`the failure` : sentence(run, step, line);
    return text === undefined ? [] : [h("li", {}, text)];
  });
}

/** The message whose card is shown, with its title. `about` is a message of the event, or of the failure's evidence. */
function messageToShow(app: App, fails: boolean, about: Message | undefined): [string, Message | undefined] {
  if (app.selected) return [tr`the selected RPC (Esc deselects it, c follows it)`, app.selected];
  const { messages: [found] = [], isOnlyListed } = app.finding ?? {};
  if (found) return [isOnlyListed ? tr`one of the last RPCs that the report lists` : tr`the RPC that the report points to`, found];
  if (about) return [fails ? tr`the last RPC that shows it` : tr`its RPC`, about];
  const [suspect, ...others] = fails ? app.run.failure!.line.servers ?? [] : [];
  if (suspect === undefined || others.length > 0) return [tr`the last reply to it`, lastReply(app)];
  return [tr`the last message that reached ${party(app.run, suspect)}`, lastTo(app, suspect)];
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
  const title = app.showsRaft ? tr`before it, heartbeats left out` : tr`before it`;
  return found.length === 0 ? [] : [h("h3", {}, title), h("ul", {}, ...found.map(line))];
}

/** The last message that was delivered to this party. Raft's messages count only if they are shown. */
function lastTo({ run, step, showsRaft }: App, who: number | string, since = -1): Message | undefined {
  for (let at = step; at > since; at--) {
    const message = run.about.get(at)?.find(m => m.to === who && m.fate === "delivered" && m.end!.step === at);
    if (message && (showsRaft || kindOf(run, message) === "other")) return message;
  }
  return undefined;
}

/** If an operation ends in this step, the message with its reply. */
function lastReply(app: App): Message | undefined {
  const { run, step } = app;
  for (const line of linesOf(run, step)) {
    const op = line.kind === "op-end" ? run.operations.get(line.id) : undefined;
    if (op) return lastTo(app, op.line.client, op.from.step);
  }
  return undefined;
}
