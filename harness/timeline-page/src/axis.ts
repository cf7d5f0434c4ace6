// The time axis. Messages take about a millisecond, and then nothing happens for a hundred. On an even axis a run would
// look like a row of bundles in which the arrows cannot be told apart. So quiet times are shortened, unless the reader
// switches this off.
//
// Positions on the axis are called `u`. Without shortening they are microseconds.
import { above } from "./changes.ts";

export interface Gap { from: number; to: number; u1: number; u2: number }

export class Axis {
  private readonly ts: number[] = [0];
  private readonly us: number[] = [0];
  /** The quiet times that are shortened. */
  readonly gaps: Gap[] = [];
  private readonly gapBegins: number[] = [];
  private readonly gapEnds: number[] = [];
  readonly length: number;

  /**
   * `times` must be in ascending order. Gaps longer than `unit` are shortened logarithmically: a gap ten times as long
   * as `unit` becomes about three times as wide.
   */
  constructor(times: readonly number[], readonly shortened: boolean, unit: number) {
    let last = 0;
    if (shortened) {
      for (const t of times) {
        if (t - last > unit) this.gap(last, t, unit * (1 + Math.log(((t - last) / unit))));
        last = t;
      }
    }
    this.length = this.u(times.at(-1) ?? 0);
  }

  private gap(from: number, to: number, width: number): void {
    const u1 = this.u(from), u2 = u1 + width;
    for (const [t, u] of [[from, u1], [to, u2]] as const) {
      if (this.ts.at(-1) === t) continue;
      this.ts.push(t);
      this.us.push(u);
    }
    this.gaps.push({ from, to, u1, u2 });
    this.gapBegins.push(u1);
    this.gapEnds.push(u2);
  }

  /** The shortened gaps that are at least partly between two positions. */
  gapsWithin(from: number, to: number): Gap[] {
    return this.gaps.slice(above(this.gapEnds, from), above(this.gapBegins, to));
  }

  u(t: number): number { return Axis.between(this.ts, this.us, t); }
  t(u: number): number { return Axis.between(this.us, this.ts, u); }

  /** Interpolates linearly between the known points. Outside of them, the slope is 1. */
  private static between(xs: number[], ys: number[], x: number): number {
    const i = above(xs, x) - 1;
    if (i < 0) return ys[0]! + (x - xs[0]!);
    const x1 = xs[i]!, y1 = ys[i]!;
    if (i === xs.length - 1) return y1 + (x - x1);
    return y1 + (x - x1) / (xs[i + 1]! - x1) * (ys[i + 1]! - y1);
  }
}

/** The median time that a message takes, in microseconds. */
export function usualFlight(flights: number[]): number {
  const sorted = flights.filter(t => t > 0).sort((a, b) => a - b);
  return Math.min(Math.max(sorted[sorted.length >> 1] ?? 1000, 50), 20_000);
}
