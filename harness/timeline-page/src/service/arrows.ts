// Draws the calls of a frame between the boxes of a service. The senders' boxes say the same in words.
import { svg } from "../dom.ts";
import type { Party } from "../log.ts";
import type { Message } from "../model.ts";
import { type Point, between } from "../scene/space.ts";
import { type Call, type Way, partition } from "./calls.ts";

/** The distance between two arrows at a client and at a server, and the height of an arc between groups, in pixels. */
const AT_CLIENT = 20, AT_SERVER = 8, ARC = 20;

/** A curve with one control point. */
type Curve = [from: Point, control: Point, to: Point];

/** A call that was answered is one line with two heads. */
type Style = "request" | "reply" | "both";

function arrow([from, control, to]: Curve, way: Way, style: Style): Element {
  const part = way === "arrived" ? 1 : 0.55, bend = between(from, control, part), { x, y } = between(bend, between(control, to, part), part);
  const kind = `arrow ${style}${way === "lost" || way === "held" ? " lost" : ""}`;
  return svg("g", {}, svg("path", { class: kind, d: `M${from.x} ${from.y}Q${bend.x} ${bend.y} ${x} ${y}` }),
    way === "lost" && svg("path", { class: "cross", d: `M${x - 6} ${y - 6}l12 12m0 -12l-12 12` }),
    way === "held" && svg("path", { class: "pause", d: `M${x - 3} ${y - 7}v14m6 0v-14` }));
}

/** `elements` has the box of each party. The stage must be in the document. */
export function arrows(stage: HTMLElement, elements: Map<Party, HTMLElement>, calls: Call[]): Element {
  const origin = stage.getBoundingClientRect(), boxOf = (party: Party): DOMRect | undefined => elements.get(party)?.getBoundingClientRect();
  const top = Math.min(...[...elements.keys()].filter(party => typeof party === "number").map(server => boxOf(server)!.top));
  // An arrow to a second row of groups would cross the text of the first.
  const isReachable = (party: Party): boolean => elements.has(party) && (typeof party === "string" || boxOf(party)!.top < top + 8);
  const legs = calls.filter(({ request }) => isReachable(request.from) && isReachable(request.to))
    .flatMap(({ request, ways }): { request: Message; way: Way; style: Style }[] => ways[1] === "arrived" ? [{ request, way: "arrived", style: "both" }]
      : ways.map((way, position) => ({ request, way: way!, style: position === 0 ? "request" : "reply" })));
  const point = (party: Party, offset: number): Point => {
    const box = boxOf(party)!, x = box.left + box.width / 2 - origin.left;
    return typeof party === "string" ? { x: x + offset * AT_CLIENT, y: box.bottom + 2 - origin.top } : { x: x + offset * AT_SERVER, y: box.top - 3 - origin.top };
  };
  // The arrows of one client begin apart, each on the side of its server.
  const lean = ({ from, to }: Message): number => Math.max(-1, Math.min(1, (point(to, 0).x - point(from, 0).x) / 150));
  const drawn = partition(legs, ({ request }) => `${request.from} ${request.to}`).flatMap(all => all.map(({ request, way, style }, position) => {
    const offset = position - (all.length - 1) / 2, isArc = typeof request.from === "number";
    // Arcs lie inside each other, so that they do not cross.
    const outwards = Math.sign(point(request.to, 0).x - point(request.from, 0).x);
    const from = point(request.from, isArc ? -outwards * offset : offset + lean(request)), to = point(request.to, isArc ? outwards * offset : offset);
    const middle = between(from, to, 0.5), control = isArc ? { x: middle.x, y: middle.y - 2 * (ARC + offset * 9) } : middle;
    return arrow(style === "reply" ? [to, control, from] : [from, control, to], way, style);
  }));
  // The boxes were measured on the screen, where a lesson may show the stage smaller.
  return svg("svg", { class: "links", viewBox: `0 0 ${origin.width} ${origin.height}`, "aria-hidden": "true" }, ...drawn);
}
