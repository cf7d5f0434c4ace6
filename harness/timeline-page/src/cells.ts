// The layout of the picture of the servers' logs: one row per server, one cell per index.
import type { Numeral } from "./log.ts";
import { type ServerNow, arePeers, cellAt, leaderAt, progressAt, serverAt } from "./moment.ts";
import type { Run } from "./model.ts";

export const LABEL = 190;
export const CELL = 30;
export const HEAD = 22;
export const ROW = 42;

/** How many entries after the end of the leader's log are shown, if another server has them. */
const BEHIND = 3;

export interface CellView {
  index: number;
  kind: "entry" | "unknown" | "snapshot";
  term: Numeral;
  command: string | null;
  configuration: boolean;
  committed: boolean;
  applied: boolean;
  /** Whether the step at the cursor wrote this entry. */
  fresh: boolean;
}
export interface RowView {
  server: ServerNow;
  cells: CellView[];
  /** The last index of the server's log, if it is beyond the last cell. */
  beyond: number | undefined;
  /** The leader's next_index and match_index for this follower. */
  next?: number;
  match?: number;
}
export interface CellsView { first: number; count: number; rows: RowView[]; leader: ServerNow | undefined; applies: boolean; membership: boolean }

/**
 * Lays out as many indexes as fit. The last one is a little beyond the end of the leader's log, where most changes
 * happen, or at the end of the longest log if there is no leader. If a failure is about an `index`, the range includes
 * it. If the reader has scrolled, the range begins at `wanted`. Only the Raft of server `peer` is shown.
 */
export function cellsOf(
  run: Run, step: number, width: number, wanted: number | undefined, index?: number, peer = 0,
): CellsView {
  const count = Math.max(4, Math.floor((width - LABEL - 8) / CELL));
  const states = run.servers.filter(s => arePeers(run, s.number, peer)).map(s => serverAt(run, s, step));
  const leader = leaderAt(run, step, peer), longest = Math.max(0, ...states.map(s => s.last));
  const end = Math.min(leader ? leader.last + BEHIND : longest, longest) + 1;
  let from = end - count + 1;
  if (index !== undefined && index < from) from = index - 2;
  if (index !== undefined && index >= from + count) from = index - count + 3;
  const first = Math.max(1, Math.min(wanted ?? from, longest + 1));
  const rows = states.map((server): RowView => {
    const progress = leader && leader.number !== server.number ? progressAt(run, leader, server.number, step) : undefined;
    const cells: CellView[] = [];
    for (let index = first; index < first + count; index++) {
      const cell = cellAt(run.servers[server.number]!, server, index, step);
      if (cell === null || !server.known) continue;
      cells.push({
        index, kind: cell === undefined ? "snapshot" : cell.term === 0 ? "unknown" : "entry",
        term: cell?.term ?? 0, command: cell?.command ?? null, configuration: cell?.members !== undefined,
        committed: index <= Number(server.commit), applied: index <= Number(server.applied ?? 0),
        fresh: cell !== undefined && (run.servers[server.number]!.cells.get(index)?.changedAt(step) ?? false),
      });
    }
    return { server, cells, beyond: server.known && server.last >= first + count ? server.last : undefined, ...(progress && { next: Number(progress.next), match: Number(progress.match) }) };
  });
  return { first, count, rows, leader, applies: run.applies, membership: run.membership };
}

export interface CellHit { row: RowView; cell: CellView }

export function cellUnder(view: CellsView, x: number, y: number): CellHit | undefined {
  const row = view.rows[Math.floor((y - HEAD) / ROW)];
  const index = view.first + Math.floor((x - LABEL) / CELL);
  const cell = x < LABEL ? undefined : row?.cells.find(cell => cell.index === index);
  return row && cell && { row, cell };
}
