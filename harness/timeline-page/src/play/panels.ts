// Turns a view into elements. All text becomes text nodes, because much of it comes from the code under test.
import { byId, h } from "../dom.ts";
import type { Message } from "../model.ts";
import { span } from "../panels/grid.ts";
import { fields, ownFields, seconds } from "../words.ts";
import { GENERAL, type Now, OF_MESSAGE, OF_SERVER } from "./actions.ts";

/** How many log lines are shown. */
const LINES_MAX = 200;

export function head({ view, run }: Now): HTMLElement[] {
  const goal = view.position?.goal;
  const about = h("div", { class: "run" }, `${view.title}, at ${seconds(run.duration)}`);
  if (view.report !== null) {
    const headline = (run.failure?.line.text ?? view.report).trim().split("\n", 1)[0]!;
    const advice = view.done > 0 ? "Undo the move (u), or change your code and build again (b)." : "Change your code and build again (b).";
    return [about, h("h1", {}, `Failed: ${headline}`), h("p", {}, advice), h("pre", { tabindex: 0 }, view.report)];
  }
  const wrong = run.diagnosis?.line;
  if (wrong?.wrong_step) return [about, h("h1", {}, wrong.text), h("pre", { tabindex: 0 }, wrong.details?.join("\n"))];
  if (goal?.reached) return [about, h("h1", {}, "Goal reached"), h("p", {}, goal.reached)];
  return [about, h("h1", {}, goal?.task ?? "Your Raft is paused. Fire a server's timer, and decide what happens to its messages.")];
}

/** The fields of a message, and then those that the solution has added. A solution's own kind is shown as it prints itself. */
export function content(message: Message): (HTMLElement | string)[] {
  const prev = Number(message.line.prev_log_index), { count } = message.line, carried = count ? `[${span(prev + 1, prev + count)}]` : "[]";
  const known = fields(message).map(([name, value]) => `${name} ${name === "entries" ? carried : value}`);
  if (known.length === 0) return [message.line.text ?? message.method];
  return [known.join(", "), ...ownFields(message).map(text => h("span", { class: "own" }, text))];
}

/** Lets a message travel from its sender's row of the grid to its receiver's. */
export async function travel({ from, to, line }: Message, ms: number): Promise<void> {
  const traveller = byId("servers").appendChild(h("b", { class: "traveller" }, `${line.type} ${from} \u2192 ${to}`));
  const places = [from, to].map(server => ({ transform: `translateY(${byId(`server-${server}`).offsetTop}px)` }));
  await traveller.animate(places, { duration: ms, easing: "ease-in-out" }).finished;
  traveller.remove();
}

export function output({ view, run }: Now): string {
  const lines = run.lines.slice(-LINES_MAX).map(({ line }) => `${seconds(line.t)} ${line.thread} ${line.level} ${line.text}\n`);
  return view.output + lines.join("");
}

export function help(close: () => void): HTMLElement[] {
  const table = (rows: { key: string; help: string }[]): HTMLElement =>
    h("table", {}, ...rows.map(({ key, help }) => h("tr", {}, h("th", {}, h("kbd", {}, key)), h("td", {}, help))));
  return [
    h("p", {}, h("button", { click: close }, "close")),
    h("h2", {}, "Servers"), table([{ key: "0 to 8", help: "choose a server" }, ...OF_SERVER]),
    h("h2", {}, "Messages"), table([{ key: "\u2191 \u2193", help: "choose a message" }, ...OF_MESSAGE]),
    h("h2", {}, "Time and moves"),
    table([...GENERAL, { key: "a", help: "animate: repeat next, until the next key" }, { key: ":", help: "type a statement; Esc leaves the field" },
      { key: "+ - [ ]", help: "zoom and move the timeline" }]),
    h("p", {}, "Click a move to go to the moment after it. Click a server or a message to choose it, and the indexes of a fold to open it. docs/play.md says more."),
  ];
}
