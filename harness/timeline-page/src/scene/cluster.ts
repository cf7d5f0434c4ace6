// The picture of the cluster in one frame: its nodes and links, the message that moves, and the messages that wait.
import { h, refill, svg } from "../dom.ts";
import { inferredLegend } from "../inferred.ts";
import { tr } from "../language.ts";
import type { Party } from "../log.ts";
import type { Message, Run } from "../model.ts";
import { groupOf, serverAt } from "../moment.ts";
import type { ServiceControls } from "../service/stage.ts";
import { withCommas } from "../words.ts";
import { type Frame, arrowsIn, drawnIn, faultLabel } from "./frames.ts";
import { addedFields, brief, isEarlier, isInFlight, isRejection, route, signedTitle, whereabouts } from "./messages.ts";
import { type Node, nodesOf } from "./nodes.ts";
import { type Box, type Point, type Size, Space, beside, between, distance, ring } from "./space.ts";

/** What a click does, in `cargo lab play`. Each function gets the element or the point that was clicked. */
export interface Controls {
  server: (server: number, at: Element) => void;
  message: (message: Message, at: Element) => void;
  link: (one: number, other: number) => void;
  /** The server and the message on which the keys act. */
  chosen: { server: number; message: Message | undefined };
  /** A suggestion beside the chosen server. */
  hint: string | undefined;
}

export interface Picture {
  run: Run;
  frame: Frame;
  /** All frames through which the reader steps. */
  frames: Frame[];
  waiting: Message[];
  /** Whether the frame has just appeared, so that its messages travel. */
  isNew: boolean;
  controls?: Controls;
  /** The controls of a service. */
  moves?: ServiceControls;
  /** Whether the picture must give nothing away that happens after the frame. */
  hidesLater?: boolean | undefined;
  /** The party that a lesson is about. The log of its group comes first, because a phone has no room for all. */
  protagonist?: Party | undefined;
}

/** Up to this number of waiting messages, a token has room for its name. */
const NAMED_TOKENS_MAX = 4;
/** How far a token or a note may be from its link or node, in pixels. */
const TOKEN_REACH = 54, NOTE_REACH = 130;
export const TRAVEL_MS = 450;

class Drawing {
  private readonly nodes: Node[];
  private readonly boxes = new Map<Node, Box>();
  private readonly space: Space;
  /** The signs of the tokens, and the titles for which they stand. */
  private readonly signs = new Map<string, Set<string>>();
  private readonly lines = svg("svg", { class: "links", "aria-hidden": "true" });

  constructor(private readonly stage: HTMLElement, private readonly size: Size, private readonly picture: Picture) {
    const { run, frame, frames, controls } = picture;
    this.nodes = nodesOf(run, frame, frames, controls !== undefined);
    this.space = new Space(size);
  }

  /** Returns the card for which the stage has no room. */
  draw(): HTMLElement | undefined {
    const { frame, waiting } = this.picture;
    this.stage.classList.toggle("crowded", this.nodes.length > 5);
    refill(this.stage, this.lines, ...this.nodes.map(node => node.element));
    this.placeNodes();
    this.drawLinks();
    arrowsIn(frame).sort((a, b) => frame.witness ? a.place - b.place : 0).forEach((message, position) => this.drawArrow(message, position));
    waiting.forEach(message => this.addToken(message));
    this.addNote(frame.faulty, "wrong", faultLabel(frame));
    const leftOver = this.addCards();
    this.addNotes();
    this.addLegend();
    this.stage.style.height = `${this.size.height}px`;
    return leftOver;
  }

  /** Explains the signs that the picture has now. */
  private addLegend(): void {
    const lines = [...this.signs].map(([sign, titles]) => tr`${sign}: ${withCommas(...titles)}`);
    if (this.stage.querySelector(".inferred")) lines.push(inferredLegend());
    for (const text of lines) this.add(h("p", { class: "legend" }, text), { x: 0, y: 0 }, this.size.width);
  }

  private boxOf(party: Party | undefined): Box | undefined {
    const node = this.nodes.find(({ parties }) => parties.includes(party!));
    return node && this.boxes.get(node);
  }

  private placeNodes(): void {
    const { frame, controls } = this.picture, sizes = this.nodes.map(node => sizeOf(node.element));
    const largest = { width: Math.max(...sizes.map(size => size.width)), height: Math.max(...sizes.map(size => size.height)) };
    const centres = ring(this.nodes.length, largest, this.size);
    this.nodes.forEach((node, position) => {
      const { element, server, parties } = node, box = { ...centres[position]!, ...sizes[position]! };
      this.boxes.set(node, box);
      this.space.take(box);
      moveTo(element, box);
      element.classList.toggle("faulty", parties.includes(frame.faulty!));
      element.classList.toggle("chosen", controls !== undefined && controls.chosen.server === server);
      if (controls && server !== undefined) element.addEventListener("click", () => controls.server(server, element));
    });
  }

  private drawLinks(): void {
    const { run, frame, controls } = this.picture;
    const servers = this.nodes.flatMap(({ server }) => server !== undefined && run.servers[server]!.raft ? [server] : []);
    for (const one of servers) for (const other of servers.filter(number => number > one)) {
      if (run.servers[one]!.group !== run.servers[other]!.group) continue;
      const side = groupOf(run, one, frame.step), isReachable = side >= 0 && side === groupOf(run, other, frame.step);
      if (!isReachable) continue;
      const from = this.boxOf(one)!, to = this.boxOf(other)!;
      const isCut = frame.cut.some(pair => pair.includes(one) && pair.includes(other));
      const action = isCut ? tr`Repair the link between servers ${one} and ${other}` : tr`Cut the link between servers ${one} and ${other}`;
      this.lines.append(svg("g", { id: `link-${one}-${other}`, class: isCut ? "link cut" : "link" },
        line(from, to, "wire"), isCut && cross(between(from, to, 0.5)),
        controls && svg("g", { click: () => controls.link(one, other) }, svg("title", {}, action), line(from, to, "grip"))));
    }
  }

  /** The ends of a message's way, at the borders of its nodes. A reply runs beside its request. */
  private way({ from, to }: Message): [Point, Point] | undefined {
    const sender = this.boxOf(from), receiver = this.boxOf(to);
    if (!sender || !receiver || sender === receiver) return undefined;
    const ends = [border(sender, receiver), border(receiver, sender)] as const;
    return [beside(ends[0], sender, receiver, 7), beside(ends[1], sender, receiver, 7)];
  }

  private drawArrow(message: Message, position: number): void {
    const way = this.way(message), { frame, isNew } = this.picture;
    if (!way) return;
    // A frame of a test shows a whole call, even if its reply comes later.
    const waits = (frame.moves.length > 0 || frame.witness?.includes(message)) && isInFlight(message, frame.step);
    const hasArrived = !waits && message.fate === "delivered";
    const from = way[0], to = hasArrived ? way[1] : between(way[0], way[1], 0.55), isLost = !waits && message.fate === "dropped";
    const isPast = frame.witness?.includes(message) && isEarlier(message, frame);
    const arrow = line(from, to, `arrow${lookOf(message)}${isLost ? " lost" : ""}${isPast ? " earlier" : ""}`);
    this.lines.append(svg("g", { "data-message": message.line.id }, arrow, isLost && cross(to)));
    this.space.takeLine(from, to);
    if (isNew && !isPast) this.travel(from, to, position);
  }

  private travel(from: Point, to: Point, position: number): void {
    if (matchMedia("(prefers-reduced-motion: reduce)").matches) return;
    const dot = this.stage.appendChild(h("i", { class: "traveller" }));
    const path = [from, to].map(({ x, y }) => ({ transform: `translate(${x}px, ${y}px)`, opacity: 1 }));
    dot.animate(path, { duration: TRAVEL_MS, delay: position * TRAVEL_MS, easing: "ease-in-out" }).onfinish = () => dot.remove();
  }

  /** Adds an element near a point. Returns its position, if there was room. */
  private add(element: HTMLElement, near: Point, reach: number): Point | undefined {
    const size = sizeOf(this.stage.appendChild(element)), found = this.space.place(size, near, reach);
    if (found) moveTo(element, { ...size, ...found }); else element.remove();
    return found;
  }

  /** A message without room for a token is still in the list of `cargo lab play`. */
  private addToken(message: Message): void {
    const way = this.way(message), { run, waiting, controls } = this.picture, { title, sign } = brief(message);
    if (!way) return;
    const name = `${title}, ${route(run, message)}`, isChosen = controls?.chosen.message === message;
    const kind = `token${lookOf(message)}${isChosen ? " chosen" : ""}`;
    const near = between(way[0], way[1], 0.42);
    for (const text of waiting.length <= NAMED_TOKENS_MAX ? [...this.outdatedTitle(message), signedTitle(message), sign] : [sign]) {
      const token = h(controls ? "button" : "div", { id: `token-${message.line.id}`, class: kind, title: name }, text);
      if (!this.add(token, near, text === sign ? TOKEN_REACH : TOKEN_REACH / 2)) continue;
      if (text === sign) this.signs.set(sign, new Set(this.signs.get(sign)).add(title));
      if (controls) token.ariaLabel = name;
      token.addEventListener("click", () => controls?.message(message, token));
      this.lines.append(line(way[0], between(way[0], way[1], 0.8), `arrow waiting${lookOf(message)}`));
      return;
    }
  }

  /** In a lesson, a message that its receiver's term has overtaken says so. Otherwise it would pass for a present one. */
  private outdatedTitle(message: Message): string[] {
    const { run, frame } = this.picture, { term } = message.line, receiver = run.servers[Number(message.to)];
    const isOutdated = run.log.head.probed && receiver && Number(term) < Number(serverAt(run, receiver, frame.step).term);
    return isOutdated ? [withCommas(signedTitle(message), tr`term ${term!}`)] : [];
  }

  private addNote(party: Party | undefined, kind: string, text: string): void {
    const box = this.boxOf(party);
    if (!box) return;
    const outwards = { x: box.x + (box.x < this.size.width / 2 - 1 ? -1 : 1) * box.width / 2, y: box.y };
    const note = h("div", { class: `note ${kind}` }, text);
    // A node at the edge of a narrow stage may have room only on its inner side.
    if (!this.add(note, outwards, NOTE_REACH)) this.add(note, box, NOTE_REACH + box.width / 2);
  }

  private addNotes(): void {
    const { run, frame, controls } = this.picture, sides = run.links.at(frame.step)?.filter(side => side.length > 1) ?? [];
    if (controls?.hint) this.addNote(controls.chosen.server, "hint", controls.hint);
    for (const { server } of this.nodes) {
      if (server === undefined || !run.servers[server]!.alive.at(frame.step) || run.servers.length === 1) continue;
      const side = sides.findIndex(members => members.includes(server));
      if (groupOf(run, server, frame.step) < 0) this.addNote(server, "side", tr`cut off`);
      else if (sides.length > 1) this.addNote(server, "side", tr`side ${String.fromCharCode(65 + side)}`);
    }
  }

  /**
   * The card of the frame's first message, which is returned if it has no room. A finding may have a second one, if
   * there is room. A request and its reply share a card.
   */
  private addCards(): HTMLElement | undefined {
    const { frame } = this.picture, [first, ...others] = drawnIn(frame);
    if (!first) return undefined;
    const isPlaced = this.placeCard(this.cardOf(first), first);
    const second = frame.witness?.length ? others.find(({ line }) => line.call !== first.line.call) : undefined;
    if (second && !this.placeCard(this.cardOf(second), second) && arrowsIn(frame).includes(second)) {
      this.placeCard(h("div", { class: `token${lookOf(second)}` }, signedTitle(second)), second);
    }
    return isPlaced ? undefined : this.cardOf(first, true);
  }

  /** A card that is away from its arrow must name the two ends. */
  private cardOf(message: Message, isAway = false): HTMLElement {
    const { run, frame } = this.picture, call = run.calls.get(message.line.call)!;
    const reply = call.replies.findLast(sent => drawnIn(frame).includes(sent))
      ?? call.replies.find(({ sent }) => frame.since < sent.step && sent.step <= frame.step);
    const other = message.reply ? call.request : reply;
    const way = frame.witness?.length ? whereabouts(run, message, frame) : isAway && route(run, message);
    return h("div", { class: "message" }, way && h("div", { class: "route" }, way), describe(message, false), other && describe(other, true));
  }

  /** Returns whether there was room. */
  private placeCard(card: HTMLElement, message: Message): boolean {
    const way = this.way(message), near = way ? between(way[0], way[1], 0.5) : this.boxOf(message.to);
    const found = near && this.add(card, near, this.size.width);
    if (found) this.lines.append(line(near, found, "pointer-line"));
    return found !== undefined;
  }
}

/** `isOther` is true for the other half of the call. */
function describe(message: Message, isOther: boolean): HTMLElement {
  const { lines } = brief(message), title = signedTitle(message);
  const heading = !isOther || title === tr`reply` ? title : message.reply ? tr`reply: ${title}` : tr`in reply to: ${title}`;
  return h("div", { class: isOther ? "other" : "" }, h("b", { class: isRejection(message) ? "rejection" : "" }, heading),
    ...lines.map(text => h("div", {}, text)), ...addedFields(message).map(text => h("div", { class: "own" }, text)));
}

/** The classes that a message adds to its arrow and its token. */
const lookOf = (message: Message): string => `${message.reply ? " reply" : ""}${isRejection(message) ? " rejection" : ""}`;

const sizeOf = (element: HTMLElement): Size => ({ width: element.offsetWidth, height: element.offsetHeight });

function moveTo(element: HTMLElement, { x, y, width, height }: Box): void {
  // Unlike `left`, a transform does not narrow an element near the right edge.
  element.style.transform = `translate(${Math.round(x - width / 2)}px, ${Math.round(y - height / 2)}px)`;
}

/** The point just outside a node on the way to another. */
function border(node: Box, towards: Point): Point {
  const isRound = node.width === node.height;
  const toEdge = Math.min(node.width / 2 / Math.abs(towards.x - node.x), node.height / 2 / Math.abs(towards.y - node.y));
  const length = distance(node, towards);
  return between(node, towards, (isRound ? node.width / 2 / length : toEdge) + 5 / length);
}

const line = (from: Point, to: Point, kind: string): Element =>
  svg("line", { class: kind, x1: from.x, y1: from.y, x2: to.x, y2: to.y });

const cross = ({ x, y }: Point): Element => svg("path", { class: "cross", d: `M${x - 7} ${y - 7}l14 14m0 -14l-14 14` });

/** Returns the card of a message, if the stage has no room for it. */
export function drawCluster(stage: HTMLElement, size: Size, picture: Picture): HTMLElement | undefined {
  const focused = stage.contains(document.activeElement) ? document.activeElement?.id : undefined;
  const leftOver = new Drawing(stage, size, picture).draw();
  if (focused) document.getElementById(focused)?.focus({ preventScroll: true });
  return leftOver;
}
