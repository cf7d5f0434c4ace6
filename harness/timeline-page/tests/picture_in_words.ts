// What a lesson's picture shows in one frame, in words. It asks the same functions as the page, and needs no browser.
import { cellsOf } from "../src/cells.ts";
import { type Run, entryKey } from "../src/model.ts";
import { serverAt } from "../src/moment.ts";
import type { Frame } from "../src/scene/frames.ts";
import { meaningsOf } from "../src/service/entries.ts";
import { isService, teamsOf } from "../src/service/lab.ts";
import { holdingsOf } from "../src/service/stores.ts";
import { subjectOf } from "../src/service/subject.ts";
import { unquoted } from "../src/words.ts";

/** With so much room, the grid folds no index. */
const WIDTH = 5000;

/** `S1 follower term 2 commit 1 applied 1 snapshot 0 log 1:x 2:y`. A deleted entry is `2:-y`, and one without a name `2:?`. */
function rowsOfRaft(run: Run, { since, step }: Frame): string[] {
  return cellsOf(run, WIDTH, { since, step }).rows.map(({ server, cells, progress }) => {
    const { number, role, term, voted_for, commit, applied, first, snapshot_lost } = server;
    const log = cells.map(({ from, kind, command }) => ` ${from}:${kind === "removed" ? "-" : ""}${unquoted(command ?? "?")}`).join("");
    const snapshot = snapshot_lost ? "lost" : first - 1, indexes = progress ? ` next ${progress.next} match ${progress.match}` : "";
    return `S${number} ${role} term ${term} vote ${voted_for} commit ${commit} applied ${applied} snapshot ${snapshot}${indexes} log${log}`;
  });
}

/** A row for each server, as for Raft, and one for each box with a store: `group 100 (S3 S4): k = "x"; in configuration 3`. */
function rowsOfService(run: Run, frame: Frame, frames: Frame[]): string[] {
  const { step } = frame, { keys } = subjectOf(run, frames);
  return teamsOf(run).flatMap(team => [
    ...team.servers.map(server => {
      const { number, role, term, commit } = serverAt(run, server, step);
      const log = [...server.cells].map(([index, changes]) => {
        const cell = changes.at(step);
        return cell ? ` ${index}:${meaningsOf(run).get(entryKey(run, number, index, cell.term))?.text ?? "?"}` : "";
      });
      return `S${number} of ${team.name} ${role} term ${term} commit ${commit} log${log.join("")}`;
    }),
    ...holdingsOf(run, team, step, keys).map(({ servers, facts }) => {
      const lines = facts.map(({ data, remarks }) => [...data === undefined ? [] : [data], ...remarks].join(" "));
      return `${team.name} (${servers.map(number => `S${number}`).join(" ")}): ${lines.join("; ")}`;
    }),
  ]);
}

export const pictureOf = (run: Run, frame: Frame, frames: Frame[]): string[] =>
  isService(run) ? rowsOfService(run, frame, frames) : rowsOfRaft(run, frame);
