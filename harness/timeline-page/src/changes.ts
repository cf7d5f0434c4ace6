// A value over time, as the list of its changes.

/** The first position in a sorted list whose value is greater than `x`. */
export function above(sorted: ArrayLike<number>, x: number): number {
  let low = 0, high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sorted[middle]! <= x) low = middle + 1; else high = middle;
  }
  return low;
}

/** Changes must be added in the order of their steps. If a step changes the value several times, only its last value is kept. */
export class Changes<T> {
  readonly steps: number[] = [];
  readonly values: T[] = [];

  set(step: number, value: T): void {
    if (this.steps.at(-1) === step) this.values[this.values.length - 1] = value;
    else { this.steps.push(step); this.values.push(value); }
  }

  /** The value at the end of `step`; `undefined` before the first change. */
  at(step: number): T | undefined {
    return this.values[above(this.steps, step) - 1];
  }

  get last(): T | undefined { return this.values.at(-1); }

  /** Whether the value changed in this step. */
  changedAt(step: number): boolean {
    return this.steps[above(this.steps, step) - 1] === step;
  }
}
