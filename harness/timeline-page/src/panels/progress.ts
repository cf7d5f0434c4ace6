// The table of each leader's progress with its followers, at the cursor.
import type { App } from "../app.ts";
import { h } from "../dom.ts";
import { majority, setOf } from "../members.ts";
import { type ServerNow, arePeers, leadersAt, progressAt, serverAt } from "../moment.ts";
import { members } from "./members.ts";

/** Says which servers count for a leader's majority, if the members can change. */
function quorum({ number, members }: ServerNow): string {
  return members ? `; it needs ${majority(members)} members, ${setOf(members)}${members.includes(number) ? "" : ", and does not count itself"}` : "";
}

/** Offers the choice between the groups' logs, if there are several Rafts. */
export function raftChoice(element: HTMLElement, app: App): void {
  const groups = app.run.groups.filter(group => group.servers[0]!.raft);
  if (groups.length < 2) return;
  const choice = h("select",
    { "aria-label": "whose logs", change: () => app.showLogsOf(Number(choice.value)) });
  for (const { name, servers } of groups) {
    const { number } = servers[0]!;
    choice.add(new Option(`logs of ${name}`, String(number), false, arePeers(app.run, number, app.peer)));
  }
  element.prepend(choice);
}

export function progress(element: HTMLElement, app: App): void {
  const { run, step } = app;
  const leaders = leadersAt(run, step).filter(leader => arePeers(run, leader.number, app.peer));
  const names = ["follower", "next_index", "match_index", "its last", "its commit", ""];
  const table = (leader: ServerNow) => h("table", { class: "now" },
    h("tr", {}, ...names.map(name => h("th", {}, name))),
    ...run.servers.filter(s => s.number !== leader.number && arePeers(run, s.number, app.peer)).map(server => {
      const known = progressAt(run, leader, server.number, step), now = serverAt(run, server, step);
      const behind = known ? leader.last - Number(known.match) : undefined;
      const lacks = server.lacks.at(step);
      const how = lacks !== undefined ? `lacks entry ${lacks}` : leader.members?.includes(server.number) === false ? "not a member"
        : !now.alive ? "crashed" : now.frozen ? "frozen" : now.group !== leader.group || now.group < 0 ? "cut off from it"
        : behind === undefined ? "" : behind <= 0 ? "up to date" : `${behind} unconfirmed`;
      const marked = (value: unknown) => leader.own && !now.own ? `${value} (inferred)` : value;
      const cells = [`server ${server.number}`, known?.next ?? "?", known?.match ?? "?", lacks === undefined ? marked(now.last) : "?", marked(now.commit), how];
      return h("tr", {}, ...cells.map(text => h("td", {}, String(text))));
    }));
  element.replaceChildren(...members(run, step), ...leaders.flatMap(leader => [
    h("h3", {}, `What leader ${leader.number} knows of its followers, in term ${leader.term}`),
    h("div", { class: "soft" }, `${leader.own ? "your own variables" : "inferred from messages"}: its own log ends at ${leader.last}, commit_index ${leader.commit}${quorum(leader)}`), table(leader),
  ]), leaders.length === 0 ? h("p", { class: "soft" }, "No server leads at this moment.") : "");
}
