// The moves that a player can make in a service. harness/raft-testbed/scenarios.md describes their statements.
import { tr } from "../language.ts";
import type { Run } from "../model.ts";
import { serverAt } from "../moment.ts";
import type { Frame } from "../scene/frames.ts";
import { type Team, labOf, ownerOf, shardsOf } from "../service/lab.ts";
import { isCutByMove } from "../service/stage.ts";
import { BUILD, REDO, RUN_LONG, UNDO, general, ifRunning } from "./actions.ts";
import type { General } from "./table.ts";

/** An entry of a menu, and the statement that it sends. */
export type Choice = [label: string, statement: string];

export const GENERAL: General = {
  frequent: [
    UNDO, REDO,
    general("l", tr`Release`, tr`deliver the messages that are held`, ifRunning("release")),
    general("c", tr`Calm`, tr`end all lasting troubles and filters`, ifRunning("calm")),
    general("s", tr`Run 300 ms`, tr`let messages flow and all clocks run for 300 ms`, ifRunning("sleep 300ms")),
  ],
  rare: [RUN_LONG, BUILD, general("w", tr`Save the moves`, tr`save the moves as a new scenario of the lab`, () => "save")],
};

/** The troubles of an operation, each with the words after its statement. */
const TROUBLES: Choice[] = [
  [tr`none`, ""], [tr`lose its reply`, "drop reply"], [tr`lose its request`, "drop request"],
  [tr`hold its reply`, "hold reply"], [tr`hold its request`, "hold request"],
  [tr`hold a copy of its request`, "copy request"], [tr`hold a copy of each request`, "copy requests"],
  [tr`lose all its requests`, "drop requests"], [tr`lose its reply, and all later calls`, "drop link"],
  [tr`reach only servers that are cut off`, "reach minority"], [tr`reach no server that is cut off`, "reach majority"],
];

/** The labs that have only some of the troubles. */
const FEWER_TROUBLES: Record<string, RegExp> = { KV2: /^$|^drop |^hold reply$/, RSM4: /^$|^reach minority$/ };

export const troublesOf = (run: Run): Choice[] => TROUBLES.filter(([, words]) => FEWER_TROUBLES[labOf(run) ?? ""]?.test(words) ?? true);

/** The move that a new scenario offers. */
export function firstMoveOf(run: Run): Choice {
  if (labOf(run) === "4A") return [tr`Let group ${100} join`, "join-group A 100"];
  return labOf(run) === "RSM4" ? [tr`Let clerk A submit an operation`, "submit A"] : [tr`Let clerk A begin put(k, x)`, "put A k x"];
}

/** Lab 4A has no servers for its groups, so the log does not name them. */
const GROUPS_OF_4A = ["100", "101", "102", "103"];

/** All groups of the lab, whether or not they have started. */
export const groupIds = (run: Run): string[] =>
  labOf(run) === "4A" ? GROUPS_OF_4A : [...new Set(run.log.head.cast.flatMap(({ group }) => /\d+$/.exec(group ?? "") ?? []))];

/** The letters of the clients that use the store, and of those that change the configuration. */
export function lettersOf(run: Run): [clerks: string, administrators: string] {
  const lab = labOf(run);
  return lab === "4A" ? ["", "ABCDEFGH"] : ["ABCDEFGH", lab === "5A" ? "X" : run.groups.length > 0 ? "XYZW" : ""];
}

export const nameOf = (run: Run, letter: string): string =>
  `${labOf(run)?.startsWith("5") && lettersOf(run)[1].includes(letter) ? "controller" : "clerk"} ${letter}`;

/** Whether a group has shards in the latest configuration. */
export const hasShards = (run: Run, id: string): boolean => shardsOf(run).some(shard => ownerOf(run, shard, run.times.length) === id);

/** The joins and leaves that a client can begin. The log does not show whether a group without shards is a member, so it may get both. */
export function joinsAndLeaves(run: Run, letter: string, ids = groupIds(run)): Choice[] {
  const hasHadShards = (id: string): boolean => shardsOf(run).some(shard => run.activities.get(`shard ${shard}`)!.some(({ name }) => name.endsWith(` ${id}`)));
  return ids.flatMap((id): Choice[] => [
    ...hasShards(run, id) ? [] : [[tr`Let group ${id} join`, `join-group ${letter} ${id}`] satisfies Choice],
    ...hasHadShards(id) ? [[tr`Let group ${id} leave`, `leave-group ${letter} ${id}`] satisfies Choice] : [],
  ]);
}

const suffix = ({ id, isKeeper }: Team): string => isKeeper ? " of controller" : id === undefined ? "" : ` of ${id}`;

/** A move names the leader by its role, so that it also fits other code. A follower needs its number. */
export function ofServer(run: Run, frame: Frame, team: Team, number: number): Choice[] {
  const { alive, role } = serverAt(run, run.servers[number]!, frame.step), of = suffix(team);
  const repairs: Choice[] = [
    ...alive ? [] : [[tr`Restart all servers that are down`, "restart down"] satisfies Choice],
    ...isCutByMove(frame, team, number) ? [[tr`Connect all servers that are cut off`, "join all"] satisfies Choice] : [],
  ];
  if (repairs.length > 0) return repairs;
  return role === "leader" ? [
    [tr`Cut the leader off`, `cut leader${of}`], [tr`Crash the leader`, `crash leader${of}`], [tr`Restart the leader`, `restart leader${of}`],
  ] : [
    [tr`Cut it off`, `cut S${number}${of}`], [tr`Crash it`, `crash S${number}${of}`], [tr`Restart it`, `restart S${number}${of}`],
  ];
}

/** The faults of a whole group. */
export function ofTeam(run: Run, team: Team): Choice[] {
  const of = suffix(team), canSnapshot = !team.isKeeper && run.log.head.setup.split("; ").includes("snapshots");
  const filters: Choice[] = labOf(run) !== "4B" || team.isKeeper ? [] : [
    [tr`Lose its requests to other groups`, `drop requests${of}`], [tr`Hold its requests to other groups`, `hold requests${of}`],
    [tr`Hold copies of its requests to other groups`, `copy requests${of}`], [tr`Lose the replies of other groups`, `drop replies${of}`],
    [tr`Hold the replies of other groups`, `hold replies${of}`], [tr`Lose its queries to the controller`, `drop queries${of}`],
  ];
  return [
    [tr`Crash all its servers`, `crash all${of}`], [tr`Restart all its servers`, `restart all${of}`], [tr`Elect a follower`, `elect follower${of}`],
    ...canSnapshot ? [[tr`Fill its log until it makes snapshots`, `snapshot${of}`] satisfies Choice] : [], ...filters,
  ];
}
