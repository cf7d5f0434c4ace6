// The data and the configurations that the servers of a group have. Only a lesson knows them, from its probes.
import { clerkLetter } from "../clerks.ts";
import { h } from "../dom.ts";
import { tr } from "../language.ts";
import type { Part, Store } from "../log.ts";
import type { Run, Server } from "../model.ts";
import { serverAt } from "../moment.ts";
import { ranges } from "../words.ts";
import { partition } from "./calls.ts";
import { type Team, shardOfKey } from "./lab.ts";

/** A line in a group's box. */
interface Fact { data?: string; remarks: string[] }

/** The running servers of a group that have the same state. */
export interface Holding { servers: number[]; facts: Fact[] }

function factOfPart({ values, versions, status, clerks }: Part): Fact {
  const data = Object.entries(values).map(([key, value]) => {
    const text = `${key} = "${value}"`;
    return versions ? tr`${text}, version ${versions[key]!}` : text;
  });
  const remarks = [
    status === "frozen" && tr`frozen`, status === "outgoing" && tr`to be sent`,
    clerks && tr`table of requests: ${clerks.map(clerkLetter).join(", ") || tr`empty`}`,
  ];
  return { data: data.join(", "), remarks: remarks.filter(text => typeof text === "string") };
}

/** The shards of each group, with the keys that are in them. */
function factOfConfiguration(run: Run, name: string, owners: number[], keys: string[]): Fact {
  const groups = [...new Set(owners)].filter(group => group !== 0).sort((a, b) => a - b);
  const shardsOf = (group: number): string => ranges(owners.flatMap((owner, shard) => owner === group ? [shard] : []));
  const assigned = keys.flatMap(key => owners[shardOfKey(run, key) ?? -1] ? [key] : []);
  const remarks = [
    name, ...groups.map(group => tr`${group}: shards ${shardsOf(group)}`),
    ...assigned.map(key => tr`assigns ${key} to ${owners[shardOfKey(run, key)!]!}`),
  ];
  return { remarks };
}

function factsOf(run: Run, store: Store, keys: string[]): Fact[] {
  const { configuration, owners, next } = store;
  if (owners) return [
    factOfConfiguration(run, tr`configuration ${configuration!}`, owners, keys),
    ...next ? [factOfConfiguration(run, tr`unpublished configuration ${next.configuration}`, next.owners, keys)] : [],
  ];
  const awaited = keys.filter(key => store.awaited?.includes(shardOfKey(run, key)!));
  const remarks = [
    ...store.parts.length === 0 ? [tr`no keys`] : [], ...awaited.map(key => tr`waits for the shard with ${key}`),
    ...configuration === undefined ? [] : [tr`in configuration ${configuration}`],
  ];
  return [...store.parts.map(factOfPart), ...remarks.map(text => ({ remarks: [text] }))];
}

/** A follower that has yet to learn of a commit is left out, if it only shows what another server had earlier. */
export function holdingsOf(run: Run, team: Team, step: number, keys: string[]): Holding[] {
  const running = team.servers.filter(server => server.alive.at(step) && server.store.at(step));
  const textOf = (store: Store): string => JSON.stringify(factsOf(run, store, keys));
  const lags = (server: Server): boolean => {
    const { role, commit } = serverAt(run, server, step), text = textOf(server.store.at(step)!);
    return role !== "leader" && running.some(other => Number(serverAt(run, other, step).commit) > Number(commit)
      && other.store.values.some((store, position) => other.store.steps[position]! <= step && textOf(store) === text));
  };
  return partition(running, server => textOf(server.store.at(step)!)).filter(same => !same.every(lags))
    .map(same => ({ servers: same.map(({ number }) => number), facts: factsOf(run, same[0]!.store.at(step)!, keys) }));
}

export function stores(run: Run, team: Team, step: number, keys: string[]): HTMLElement[] {
  const line = ({ data, remarks }: Fact): HTMLElement =>
    h("div", {}, data !== undefined && h("code", {}, data), ...remarks.map(text => h("small", {}, text)));
  return holdingsOf(run, team, step, keys).map(({ servers, facts }) => h("div", { class: team.isKeeper ? "store assignment" : "store" },
    servers.length < team.servers.length && h("b", {}, tr`on ${servers.map(number => `S${number}`).join(" ")}`), ...facts.map(line)));
}
