// The configurations that the test has seen, each with the owner of every shard. A later answer for the same number may
// differ, if the replicas disagree.
import { type Child, h } from "../dom.ts";
import { tr } from "../language.ts";
import type { Run } from "../model.ts";
import { activityAt, ownerOf, shardsOf } from "./lab.ts";

const ROWS_MAX = 4, COLOURS = 8;

export function configurations(run: Run, step: number): Child[] {
  const shards = shardsOf(run), lanes = ["configuration", ...shards.map(shard => `shard ${shard}`)];
  const changes = [...new Set(lanes.flatMap(lane => run.activities.get(lane) ?? []).map(activity => activity.step))];
  const row = (at: number): HTMLElement => h("tr", {}, h("th", { scope: "row" }, activityAt(run, "configuration", at)?.name ?? "?"),
    ...shards.map(shard => {
      const owner = ownerOf(run, shard, at), hasMoved = owner !== ownerOf(run, shard, at - 1);
      const cell = h("td", { class: hasMoved ? "moved" : "" }, owner ?? "\u2013");
      if (owner !== undefined) cell.style.background = `var(--term${Number(owner) % COLOURS})`;
      return cell;
    }));
  const rows = changes.filter(at => at <= step).sort((a, b) => a - b).slice(-ROWS_MAX).map(row);
  return shards.length === 0 || rows.length === 0 ? [] : [
    h("h2", {}, tr`Configurations`,
      h("small", {}, tr`the group of each shard, as first answered \u00b7 bold: changed`)),
    h("table", { class: "configurations" },
      h("tr", {}, h("th", { scope: "col" }, tr`number`), ...shards.map(shard => h("th", { scope: "col" }, `${shard}`))), ...rows),
  ];
}
