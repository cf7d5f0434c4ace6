// Turns a view into elements. All text becomes text nodes, because much of it comes from the code under test.
import { h } from "../dom.ts";
import type { Message, Run } from "../model.ts";
import { type ServerNow, cellAt } from "../moment.ts";
import { fields, seconds } from "../words.ts";
import { GENERAL, type Now, OF_MESSAGE, OF_SERVER, sidesOf } from "./actions.ts";

/** How many entries at the end of a log are shown, and how many log lines. */
const ENTRIES_MAX = 12, LINES_MAX = 200;

export function head({ view, run }: Now): HTMLElement[] {
  const goal = view.position?.goal;
  const about = h("div", { class: "run" }, `${view.title}, at ${seconds(run.duration)}`);
  if (view.report !== null) {
    const headline = (run.failure?.line.text ?? view.report).trim().split("\n", 1)[0]!;
    const advice = view.done > 0 ? "Undo the move (u), or change your code and build again (b)." : "Change your code and build again (b).";
    return [about, h("h1", {}, `Failed: ${headline}`), h("p", {}, advice), h("pre", { tabindex: 0 }, view.report)];
  }
  if (goal?.reached) return [about, h("h1", {}, "Goal reached"), h("p", {}, goal.reached)];
  return [about, h("h1", {}, goal?.task ?? "Your Raft is paused. Fire a server's timer, and decide what happens to its messages.")];
}

export function server(run: Run, now: ServerNow, buttons: HTMLElement): HTMLElement[] {
  const step = run.times.length - 1, sides = sidesOf(run).filter(side => side.length > 1);
  const others = sides.find(side => side.includes(now.number))?.filter(other => other !== now.number);
  const reach = !now.alive ? "" : !others ? "cut off" : sides.length > 1 ? `reaches only ${others.join(", ")}` : "";
  const from = Math.max(now.first, now.last - ENTRIES_MAX + 1);
  const entries = Array.from({ length: Math.max(now.last - from + 1, 0) }, (_, i) => {
    const index = from + i, { term, command } = cellAt(run.servers[now.number]!, now, index, step)!;
    const isCommitted = index <= Number(now.commit);
    const title = `index ${index}, term ${term || "?"}, ${isCommitted ? "committed" : "not known to be committed"}`;
    const entry = h("span", { class: isCommitted ? "entry committed" : "entry", title }, `${index}: ${command?.replaceAll("`", "") ?? "?"} (term ${term || "?"})`);
    if (Number(term) > 0) entry.style.background = `var(--term${(Number(term) - 1) % 8})`;
    return entry;
  });
  const facts = [now.voted_for != null && `voted for ${now.voted_for}`, `commit ${now.commit}`].filter(Boolean).join(", ");
  return [
    h("div", {}, h("b", {}, now.name), h("span", { class: now.role }, now.alive ? now.role : "crashed"), `term ${now.term}`, buttons),
    h("div", { class: "log" }, from > 1 && h("span", { class: "soft" }, `\u2026 ${from - 1}`), ...entries,
      h("span", { class: "soft" }, entries.length > 0 || from > 1 ? facts : `empty log, ${facts}`), h("span", { class: "no" }, reach)),
  ];
}

/** The fields of a message in one line. A solution's own kind is shown as it prints itself. */
export function content(message: Message): string {
  const known = fields(message).map(([name, value]) => `${name} ${value.replaceAll("\n", "; ")}`);
  return known.length > 0 ? known.join(", ") : message.line.text ?? message.method;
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
    h("p", {}, "Click a move to go to the moment after it. Logs, votes and commit indexes are inferred from messages. A dashed entry is not known to be committed. docs/play.md says more."),
  ];
}
