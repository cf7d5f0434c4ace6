// The part of the run that is in view, and the conversion between times and positions on the screen.
import type { Axis } from "./axis.ts";

/** The part in view, in positions on the axis. */
export interface View {
  from: number;
  to: number;
}

/** The smallest part that can be in view, in microseconds. The clock's resolution is one microsecond. */
export const SPAN_MIN = 200;

/** How much empty space may be shown before the beginning and after the end, as a fraction of the whole run. */
const MARGIN = 0.02;

/** Moves a view so that it lies within a run of this length. */
export function fit(view: View, length: number): View {
  const margin = Math.max(length * MARGIN, SPAN_MIN);
  const span = Math.min(Math.max(view.to - view.from, SPAN_MIN), length + 2 * margin);
  const from = Math.min(Math.max((view.from + view.to - span) / 2, -margin), length + margin - span);
  return { from, to: from + span };
}

export const all = (length: number): View => fit({ from: 0, to: length + 4 * Math.max(length * MARGIN, SPAN_MIN) }, length);

/** Makes the part in view `factor` times as long. The position `at` stays at the same place on the screen. */
export function zoom(view: View, factor: number, at: number, length: number): View {
  const span = view.to - view.from;
  const most = all(length);
  const f = Math.min(Math.max(span * factor, SPAN_MIN), most.to - most.from) / span;
  return fit({ from: at - (at - view.from) * f, to: at + (view.to - at) * f }, length);
}

export function pan(view: View, by: number, length: number): View {
  return fit({ from: view.from + by, to: view.to + by }, length);
}

/** Moves the view just far enough to show `u` with some space around it. */
export function reveal(view: View, u: number, length: number): View {
  const room = (view.to - view.from) * 0.12;
  if (u < view.from + room) return pan(view, u - room - view.from, length);
  if (u > view.to - room) return pan(view, u + room - view.to, length);
  return view;
}

/** Converts times to pixels and back. */
export class Scale {
  constructor(readonly axis: Axis, readonly view: View, readonly left: number, readonly right: number) {}
  xOf(u: number): number { return this.left + (u - this.view.from) / (this.view.to - this.view.from) * (this.right - this.left); }
  uAt(x: number): number { return this.view.from + (x - this.left) / (this.right - this.left) * (this.view.to - this.view.from); }
  x(t: number): number { return this.xOf(this.axis.u(t)); }
  t(x: number): number { return this.axis.t(this.uAt(x)); }
  /** The times at the left and right end. */
  get from(): number { return this.t(this.left); }
  get to(): number { return this.t(this.right); }
  /** The length of a pixel on the axis. */
  get perPixel(): number { return (this.view.to - this.view.from) / (this.right - this.left); }
}

/** Divides the axis into pieces of `pixels` pixels, and returns the roundest time in each. */
export function ticks(scale: Scale, pixels: number): number[] {
  const out: number[] = [];
  for (let x = scale.left; x < scale.right; x += pixels) {
    const low = Math.max(0, scale.t(x)), high = scale.t(Math.min(x + pixels, scale.right));
    if (high <= low) continue;
    const t = roundest(low, high);
    if (t !== undefined && (out.length === 0 || scale.x(t) - scale.x(out.at(-1)!) >= pixels * 0.7)) out.push(t);
  }
  return out;
}

function roundest(low: number, high: number): number | undefined {
  for (let power = 10 ** Math.ceil(Math.log10(high + 1)); power >= 1; power /= 10) {
    for (const step of [power, power / 2, power / 5]) {
      const t = Math.ceil(low / step) * step;
      if (step >= 1 && t < high) return t;
    }
  }
  return undefined;
}
