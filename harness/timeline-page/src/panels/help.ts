// The help for keys, pointer and pictures.
import { h } from "../dom.ts";
import type { Run } from "../model.ts";

export const KEYS: [keys: string, meaning: string][] = [
  ["\u2190 \u2192", "one event back or on, of those that the filters show; with Shift ten"],
  ["Home End", "the first and the last event"],
  ["f", "back to the first view: the first wrong action, the failure, or what led to it"],
  ["e E", "the next and the one before of the events that show the failure, in turn"],
  ["c", "follow the selected call: request sent, delivered, reply sent, delivered"],
  ["Esc", "select nothing"],
  ["+ \u2212", "zoom in and out at the cursor; 0 shows the whole run"],
  ["g", "quiet times shorter than they are, or even time"],
  ["[ ]", "move the view to the left and to the right"],
  ["/", "search the lines"],
  ["1 to 9", "only messages of server 0 to 8, or no longer"],
  ["?", "this"],
];

const PICTURES: [what: string, meaning: string][] = [
  ["lane", "a server, a client, or something that the lab follows, such as a shard"],
  ["filter 1, filter 2", "what the test does with certain messages, for as long as the bar lasts"],
  ["bar with a name", "an activity, such as a task, a held lock or the owner of a shard"],
  ["\u25b8 \u25be", "a group: click its name to fold or unfold it. Folded, it has a stripe for each server"],
  ["crashed, frozen, cut off", "hatched one way, dotted, hatched the other way above and below the lane; of a split network, the parts have letters"],
  ["arrow", "a message, from its sending to its delivery. The box on it has the request and its reply"],
  ["#1, #2", "the calls that concern the failure, as listed below the lanes. Repeats are drawn once"],
  ["dashed, open head", "a reply; one that says no"],
  ["ends in a cross", "lost on its way to that lane; hover to see why"],
  ["dotted, long dashes", "delayed or held back; a copy that the network made"],
  ["ends in a ring", "it came when the caller no longer waited"],
  ["ticks under a lane", "log lines, red for warnings and errors; \u270e notes made with log::info!(target: \"note\", ...)"],
  ["hatched axis", "a quiet or folded time, drawn shorter than it is; how long it was stands above"],
  ["red line", "the failure; numbers in red circles are the events that show it, as listed at the top"],
  ["lanes of clients", "an operation each: puts and appends in one colour, gets in another, hatched if it never returned; framed in red, those that contradict each other"],
];

/** Only for runs with a Raft. */
const RAFT_KEYS: typeof KEYS = [["l L", "the next and the last change of a role or a term"]];
const RAFT_PICTURES: typeof PICTURES = [
  ["coloured lane", "one colour per term: a leader is tall and framed, a candidate hatched, a follower thin"],
  ["grey lane", "a leader, while terms are folded away. The button Raft shows them"],
  ["V, A, S, h", "RequestVote, AppendEntries with entries, InstallSnapshot; a heartbeat, if pointed at"],
  ["cells", "the logs at the cursor: your own variables, or else inferred from messages, as the line above them says. Click the indexes of a fold to open it"],
];

/** Only for runs whose members can change. */
const MEMBER_KEYS: typeof KEYS = [["m M", "the next and the previous change of the members, transfer or refusal"]];
const MEMBER_PICTURES: typeof PICTURES = [
  ["in, not in {0,1,2}", "under a server's name: the latest configuration in its own log, committed or not"],
  ["pale lane, dashed frame", "the server is not a member of that configuration"],
  ["\u25c6 \u25c7", "under a lane: the server's configuration changes; it refuses a request, or is asked to hand over. On a cell: the entry is a configuration"],
];

export function help(dialog: HTMLDialogElement, { raft, membership }: Run): () => void {
  const allKeys = [...membership ? MEMBER_KEYS : [], ...raft ? RAFT_KEYS : [], ...KEYS];
  const pictures = [...PICTURES, ...raft ? RAFT_PICTURES : [], ...membership ? MEMBER_PICTURES : []];
  const table = (rows: [string, string][], keys: boolean) => h("table", {}, ...rows.map(([a, b]) => h("tr", {}, h("th", {}, ...(keys ? a.split(" ").flatMap((k, i) => i > 0 ? [" ", k === "to" ? k : h("kbd", {}, k)] : [h("kbd", {}, k)]) : [a])), h("td", {}, b))));
  dialog.replaceChildren(
    h("p", {}, h("button", { click: () => dialog.close() }, "close")),
    h("h2", {}, "Keys"), table(allKeys, true),
    h("h2", {}, "Pointer"), h("p", {}, "Click sets the cursor, or selects a message; drag moves; the wheel zooms, with Shift it moves. The strip below the lanes is the whole run. The address in the browser always names what is in view: copy it to show somebody else this moment of the same file."),
    h("h2", {}, "Pictures"), table(pictures, false),
  );
  return () => { if (dialog.open) dialog.close(); else dialog.showModal(); };
}
