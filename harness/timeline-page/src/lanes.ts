// The layout of the timeline: a lane for each server, thinner lanes for clients, and arrows between them.
import type { Axis } from "./axis.ts";
import { above } from "./changes.ts";
import type { Fold, Folds } from "./folds.ts";
import type { Party } from "./log.ts";
import type { Group, Message, Run } from "./model.ts";
import type { Scale } from "./view.ts";

/** Width of the area to the left of the lanes, which has their names. */
export const GUTTER = 150;
/** Height of the area above the lanes, which has the times and the phases of the test. */
export const AXIS = 52;
/** Height of a server's lane. `THIN` is that of a client's. */
export const BAND = 24;
export const THIN = 13;
/** Height of the name above an open group. */
export const HEADING = 17;
/** The least and the greatest distance between two servers. */
const GAP_MIN = 20, GAP_MAX = 90;
/** The least distance if there are no captions and no members to write between the lanes. */
const GAP_BARE = 12;

/** A lane with a `group` stands for all servers of that folded group. */
export interface Lane { party: Party; top: number; height: number; group?: Group }
export interface GroupBand { group: Group; top: number; height: number; folded: boolean }
export interface Lanes { lanes: Lane[]; groups: GroupBand[]; height: number; of: Map<Party, Lane> }

/**
 * Spreads the lanes over `height`. The result may be higher, because lanes keep a minimum distance.
 * `others` are the clients and topics that have a lane.
 */
export function lanesOf(run: Run, others: readonly string[], height: number, folds = new Set<Fold>()): Lanes {
  const least = spaced(run, others, folds, 0).height, gaps = spaced(run, others, folds, 1).height - least;
  const gap = Math.floor((height - least) / Math.max(gaps, 1));
  return spaced(run, others, folds, Math.min(Math.max(gap, run.raft && !run.membership && run.clients.length === 0 ? GAP_BARE : GAP_MIN), GAP_MAX));
}

/** The lanes with this distance between servers. Clients are twice as far, to leave room for captions. */
export function spaced(run: Run, others: readonly string[], folds: Folds, gap: number): Lanes {
  const lanes: Lane[] = [], groups: GroupBand[] = [], of = new Map<Party, Lane>();
  let top = AXIS + 8;
  const add = (parties: Party[], height: number, below: number, group?: Group) => {
    const lane = { party: parties[0]!, top, height, ...(group && { group }) };
    lanes.push(lane);
    for (const party of parties) of.set(party, lane);
    top += height + below;
  };
  for (const { number, group } of run.servers) {
    if (!group) add([number], BAND, gap);
    if (!group || of.has(number)) continue;
    const begin = top, folded = folds.has(run.groups.indexOf(group));
    const members = group.servers.map(s => s.number);
    if (folded) add(members, BAND, gap, group);
    else {
      top += HEADING;
      for (const member of members) add([member], BAND, gap);
    }
    groups.push({ group, top: begin, height: top - gap - begin + 4, folded });
  }
  top += others.some(other => run.clients.includes(other)) ? gap : 18 - gap;
  // The activities of a client lie above its operations.
  for (const other of others) {
    add([other], run.activities.has(other) && run.operationsOf.has(other) ? 2 * THIN : THIN, 3);
  }
  return { lanes, groups, height: Math.max(top + 4, AXIS + BAND), of };
}

export interface Arrow { message: Message; x1: number; y1: number; x2: number; y2: number; broken: boolean }
type Segment = Pick<Arrow, "x1" | "y1" | "x2" | "y2">;

/** The arrow of a message that has not arrived ends this many pixels before its receiver, so that no other lane seems meant. */
const SHORT = 2;

/** The arrow of a message; `undefined` if the sender or the receiver has no lane. */
export function arrowOf(run: Run, message: Message, lanes: Lanes, scale: Scale): Arrow | undefined {
  const a = lanes.of.get(message.from), b = lanes.of.get(message.to);
  if (!a || !b || a === b) return undefined;
  const down = b.top > a.top;
  const y1 = down ? a.top + a.height : a.top, y2 = down ? b.top : b.top + b.height;
  const x1 = scale.x(message.sent.t);
  if (message.fate === "delivered") return { message, x1, y1, x2: scale.x(message.end!.t), y2, broken: false };
  const short = down ? y2 - SHORT : y2 + SHORT;
  if (message.fate === "on its way") return { message, x1, y1, x2: scale.x(run.duration), y2: short, broken: true };
  const x2 = Math.max(scale.x(message.end!.t), x1 + Math.min(14, Math.abs(y2 - y1) * 0.2));
  return { message, x1, y1, x2, y2: short, broken: true };
}

/** The part of an arrow's line that lies between 0 and `width`. Arrows never point to the left. */
export function clipped({ x1, y1, x2, y2 }: Segment, width: number): Segment {
  if (x1 === x2) return { x1, y1, x2, y2 };
  const y = (x: number) => y1 + (y2 - y1) * (x - x1) / (x2 - x1);
  const left = Math.min(Math.max(x1, 0), x2), right = Math.max(Math.min(x2, width), x1);
  return { x1: left, y1: y(left), x2: right, y2: y(right) };
}

/** Messages that take longer than this, in microseconds, are so rare that we check each of them. */
const LONG = 150_000;

const isRare = (message: Message): boolean => message.method === "RequestVote" || message.method === "InstallSnapshot";

/** How many results of `density` are kept: the one for the whole run, and a few others. */
const COUNTED = 8;

/** Finds the messages on their way in a period, among the messages shown. */
export class Flights {
  private readonly sent: Float64Array;
  private readonly long: number[];
  /** Messages for votes and snapshots. */
  private readonly rare: Message[];
  private readonly rareSent: number[];
  /**
   * The position on the axis at which each message was sent. It is kept with the latest counts, because the same
   * picture is often painted again.
   */
  private on: { axis: Axis; sent: Float64Array } | undefined;
  private readonly counted = new Map<string, { sent: Uint32Array; lost: Uint32Array }>();

  constructor(private readonly run: Run, private readonly places: number[]) {
    this.sent = Float64Array.from(places, place => run.messages[place]!.sent.t);
    this.long = places.filter(place => this.until(run.messages[place]!) - run.messages[place]!.sent.t > LONG);
    this.rare = places.map(place => run.messages[place]!).filter(isRare);
    this.rareSent = this.rare.map(m => m.sent.t);
  }

  get count(): number { return this.places.length; }

  private until(message: Message): number { return message.end?.t ?? this.run.duration; }

  /**
   * Returns all messages of the period if there are at most `limit`. Otherwise it returns only votes and snapshots, and
   * if even these are too many, an even selection of them. `total` is the number of all messages of the period.
   */
  within(from: number, to: number, limit: number): { messages: Message[]; total: number } {
    const { run } = this;
    const first = above(this.sent, from - LONG), begun = above(this.sent, from), last = above(this.sent, to);
    const before = this.long.map(place => run.messages[place]!).filter(m => m.sent.t <= from - LONG && this.until(m) >= from);
    for (let i = first; i < begun; i++) {
      const message = run.messages[this.places[i]!]!;
      if (this.until(message) >= from) before.push(message);
    }
    const total = before.length + last - begun;
    if (total <= limit) return { messages: before.concat(this.places.slice(begun, last).map(place => run.messages[place]!)), total };
    const rare = before.filter(isRare).concat(this.rare.slice(above(this.rareSent, from), above(this.rareSent, to)));
    const every = Math.ceil(rare.length / limit);
    return { messages: rare.filter((_, i) => i % Math.max(every, 1) === 0), total };
  }

  /** How many messages were sent in each of `count` columns of equal width, and how many of them were lost. */
  density(scale: Scale, count: number): { sent: Uint32Array; lost: Uint32Array } {
    if (this.on?.axis !== scale.axis) {
      this.on = { axis: scale.axis, sent: this.sent.map(t => scale.axis.u(t)) };
      this.counted.clear();
    }
    const { from, to } = scale.view, key = `${from} ${to} ${count}`, known = this.counted.get(key);
    if (known) return known;
    const us = this.on.sent, sent = new Uint32Array(count), lost = new Uint32Array(count);
    const first = us.findIndex(u => u >= from), columns = count / (to - from);
    for (let i = first < 0 ? us.length : first; i < us.length && us[i]! <= to; i++) {
      const at = Math.min(count - 1, Math.floor((us[i]! - from) * columns));
      sent[at]!++;
      if (this.run.messages[this.places[i]!]!.fate === "dropped") lost[at]!++;
    }
    if (this.counted.size > COUNTED) this.counted.clear();
    this.counted.set(key, { sent, lost });
    return { sent, lost };
  }
}

/** The distance of a point from an arrow. */
export function distance(a: Arrow, x: number, y: number): number {
  const dx = a.x2 - a.x1, dy = a.y2 - a.y1, length = dx * dx + dy * dy;
  const along = length === 0 ? 0 : Math.min(Math.max(((x - a.x1) * dx + (y - a.y1) * dy) / length, 0), 1);
  return Math.hypot(x - a.x1 - along * dx, y - a.y1 - along * dy);
}
