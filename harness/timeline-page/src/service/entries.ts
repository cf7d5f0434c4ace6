// The meaning of the entries in a service's logs: an operation, a shard, or the service's own business.
import { above } from "../changes.ts";
import { tr } from "../language.ts";
import type { Deed, LineOf } from "../log.ts";
import { type Message, type Operation, type Run, entryKey } from "../model.ts";
import { callOf, kindOf, shortened } from "../words.ts";
import { activityAt, labOf, shardsOf } from "./lab.ts";

export interface Meaning {
  kind: "operation" | "shard" | "own"; text: string; operation?: Operation; shard?: number;
  /** The id of the group whose log has the shard. */
  receiver?: string | undefined;
  /** The step in which a majority had the entry, with one of its leader's term. */
  committed?: number;
}

/** A leader sends an entry at the latest with its next heartbeat, so an older request is not its source. */
const SOURCE_AGE_MAX_MICROS = 200_000;

const ofClient = (client: string, call: string): string => `${client.split(" ").at(-1)}: ${call}`;

function ofOperation(operation: Operation): Meaning {
  return { kind: "operation", text: ofClient(operation.line.client, callOf(operation, 10)), operation };
}

/** A lesson knows what each command does. */
function ofDeed({ does, shard = 0, configuration = 0, groups }: Deed): Meaning {
  if (groups) return { kind: "operation", text: `${does}(${[...does === "move" ? [shard] : [], ...groups].join(", ")})` };
  const ofShard: Record<string, string> = { install: tr`install shard ${shard}`, freeze: tr`freeze shard ${shard}`, delete: tr`delete shard ${shard}` };
  if (does in ofShard) return { kind: "shard", shard, text: ofShard[does]! };
  return { kind: "own", text: does === "enter" ? tr`enter config ${configuration}` : does === "fill" ? tr`long value` : tr`no-op` };
}

function ofLine(run: Run, line: LineOf<"entry">): Meaning | undefined {
  const { op, shard, server, sender, own, does } = line;
  if (does !== undefined) return ofDeed({ ...line, does });
  const groupOf = (member = -1): string | undefined => /\d+$/.exec(run.servers[member]?.group?.name ?? "")?.[0];
  const operation = run.operations.get(op ?? -1), source = groupOf(sender);
  if (operation) return ofOperation(operation);
  // In lab RSM4, no message carries an operation, so every entry looks like one of the servers' own.
  if (shard === undefined) return own && labOf(run) !== "RSM4" ? { kind: "own", text: tr`its own entry` } : undefined;
  return { kind: "shard", shard, receiver: groupOf(server), text: source === undefined ? tr`shard ${shard}` : tr`shard ${shard} from group ${source}` };
}

function fromLog(run: Run): Map<string, Meaning> {
  return new Map(run.namedEntries.flatMap((line): [string, Meaning][] => {
    const meaning = ofLine(run, line), committed = line.committed === undefined ? Infinity : above(run.numbers, line.committed) - 1;
    return meaning ? [[entryKey(run, line.server, Number(line.index), line.term), { ...meaning, committed }]] : [];
  }));
}

/** A change of the configuration is the first request of its activity. The query after it keeps the name of its procedure. */
function ofRequest(run: Run, { operation, from, method, sent, line }: Message): Meaning {
  if (operation) return ofOperation(operation);
  const activity = activityAt(run, `${from}`, sent.step);
  const first = activity && run.messages.find(message => message.from === from && message.sent.step >= activity.step);
  return { kind: "operation", text: ofClient(`${from}`, activity && first?.line.text === line.text ? activity.name : shortened(method, 16)) };
}

/** Names an entry after the request that waited at its leader, if only one without an entry did. */
function fromRequests(run: Run): Map<string, Meaning> {
  const firsts = new Map<string, { server: number; step: number }>();
  for (const { number: server, cells } of run.servers) for (const [index, { steps, values }] of cells) {
    values.forEach((cell, position) => {
      const key = cell && entryKey(run, server, index, cell.term), step = steps[position]!;
      if (key && step < (firsts.get(key)?.step ?? Infinity)) firsts.set(key, { server, step });
    });
  }
  const arrivals = run.messages.filter(message => typeof message.from === "string" && message.fate === "delivered" && kindOf(run, message) === "other")
    .sort((a, b) => b.end!.step - a.end!.step);
  const meanings = new Map<string, Meaning>();
  let waiting: Message[] = [];
  for (const [key, { server, step }] of [...firsts].sort(([, a], [, b]) => a.step - b.step)) {
    while (arrivals.length > 0 && arrivals.at(-1)!.end!.step <= step) waiting.push(arrivals.pop()!);
    waiting = waiting.filter(({ line, end }) => run.times[step]! - end!.t < SOURCE_AGE_MAX_MICROS
      && !run.calls.get(line.call)!.replies.some(reply => end!.step <= reply.sent.step && reply.sent.step < step));
    const [source, rival] = waiting.filter(request => request.to === server);
    if (!source || rival) continue;
    waiting = waiting.filter(request => request !== source);
    meanings.set(key, ofRequest(run, source.original ?? source));
  }
  return meanings;
}

const known = new WeakMap<Run, Map<string, Meaning>>();

/** The meanings by `entryKey`. The log names entries by their keys, so it names none of the shard controller. */
export function meaningsOf(run: Run): Map<string, Meaning> {
  const isController = shardsOf(run).length > 0 || run.activities.has("configuration");
  const needsRequests = !run.log.head.probed && run.groups.length === 0 && (run.namedEntries.length === 0 || isController);
  if (!known.has(run)) known.set(run, needsRequests ? fromRequests(run) : fromLog(run));
  return known.get(run)!;
}
