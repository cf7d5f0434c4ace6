// The configurations at the cursor, each with its majority and the servers that follow it.
import { h } from "../dom.ts";
import { configurationsAt, majority, setOf } from "../members.ts";
import type { Run } from "../model.ts";

/** Returns nothing if the members are fixed. */
export function members(run: Run, step: number): HTMLElement[] {
  const rows = configurationsAt(run, step).map(({ members, holders }) => [
    setOf(members), members ? majority(members) : "?", holders.map(server => `S${server}${members?.includes(server) === false ? " (not a member)" : ""}`).join(", "),
  ]);
  return rows.length === 0 ? [] : [h("table", { id: "members" },
    h("tr", {}, ...["members", "majority", "by the log of"].map(name => h("th", {}, name))),
    ...rows.map(row => h("tr", {}, ...row.map(text => h("td", {}, text)))))];
}
