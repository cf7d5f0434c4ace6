// The cards that appear when the pointer is on a server, an activity or an operation.
import { h } from "../dom.ts";
import { majority, setOf } from "../members.ts";
import type { Activity, Operation } from "../model.ts";
import { type ServerNow, condition } from "../moment.ts";
import { seconds } from "../words.ts";

export function serverCard(server: ServerNow, t: number): HTMLElement {
  const rows: [string, unknown][] = [["current_term", server.term], ["voted_for", server.voted_for ?? "not known"], [server.own ? "leader (inferred)" : "leader", server.leader ?? "not known"],
    ["log", server.last < server.first ? `empty${server.first > 1 ? `, snapshot up to ${server.first - 1}` : ""}` : `${server.first} to ${server.last}`],
    ["commit_index", server.commit], ["last_applied", server.applied ?? "not seen from outside"]];
  const { members } = server;
  if (members !== undefined) rows.push(["members", `${setOf(members)}${members?.includes(server.number) === false ? ", without itself" : ""}`]);
  if (members) rows.push(["majority", majority(members)]);
  const role = !server.known ? "not started" : !server.alive ? "crashed" : server.frozen ? `${server.role}, frozen` : server.role;
  return h("div", { class: "card" }, h("h2", {}, `${server.name} at ${seconds(t)}: ${role}`),
    h("table", {}, ...rows.map(([name, value]) => h("tr", {}, h("th", {}, name), h("td", {}, String(value))))),
    h("div", { class: "fate" }, server.own ? "your own variables" : "as far as can be known from outside"));
}

/** The card of a folded group, or of a server whose terms are not shown. */
export function conditionCard(servers: ServerNow[], t: number): HTMLElement {
  return h("div", { class: "card" },
    ...servers.map(s => h("h2", {}, `${s.name} at ${seconds(t)}: ${condition(s)}`)));
}

export function activityCard(lane: string, { name, from, to }: Activity): HTMLElement {
  return h("div", { class: "card" }, h("h2", {}, `${lane}: ${name}`),
    h("div", { class: "fate" }, `from ${seconds(from)} to ${seconds(to)}`));
}

export function operationCard({ line, from, to, value }: Operation): HTMLElement {
  const rows: [string, string][] = [["key", line.key], ...(line.value === undefined ? [] : [["value", line.value] as [string, string]]), ...(value == null ? [] : [["returned", value] as [string, string]])];
  return h("div", { class: "card" }, h("h2", {}, `${line.client}: ${line.op}`),
    h("table", {}, ...rows.map(([name, text]) => h("tr", {}, h("th", {}, name), h("td", {}, text)))),
    h("div", { class: "fate" }, to ? `from ${seconds(from.t)} to ${seconds(to.t)}` : `from ${seconds(from.t)}; had not returned at the end`));
}
