// The mark "goes wrong" in a lesson. staff/mutants/lesson_mark.py derives it from the two runs, and writes it into a move.
import type { Party } from "../log.ts";
import type { Run } from "../model.ts";
import type { Frame } from "./frames.ts";

const markedMove = (run: Run) => run.moves.find(({ line }) => line.breaker !== undefined)?.line;

/** The party that breaks the rule. */
export const breakerOf = (run: Run): Party | undefined => markedMove(run)?.breaker;

/** Marks the frame in which a party breaks the rule, and no other one. */
export function withMark(run: Run, frames: Frame[]): Frame[] {
  const { number = 0, breaker } = markedMove(run) ?? {};
  const party = typeof breaker === "string" ? { faulty: undefined, faultyClient: breaker } : { faulty: breaker };
  return frames.map(frame => frame.moves.includes(number)
    ? { ...frame, ...party, kind: "wrong", goesWrong: true }
    : { ...frame, kind: frame.kind === "wrong" ? "plain" : frame.kind, faulty: undefined });
}
