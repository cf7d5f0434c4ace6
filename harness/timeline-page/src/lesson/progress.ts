// The reader's predictions, which the browser keeps between visits. A browser may refuse that, above all for a file.

/** The prediction of a reader who has asked for the answer without a guess. */
export const NO_GUESS = "";

const keyOf = (lesson: string): string => `raft-labs-lesson-${lesson}`;

/** The English text of the reader's choice. A position would mean another choice once the lesson is rewritten. */
export function predictionOf(lesson: string): string | undefined {
  try { return localStorage.getItem(keyOf(lesson)) ?? undefined; } catch { return undefined; }
}

/** A look at the answer does not replace an earlier prediction. */
export function keepPrediction(lesson: string, choice: string): void {
  if (choice === NO_GUESS && isAnswered(lesson)) return;
  try { localStorage.setItem(keyOf(lesson), choice); } catch { /* The lesson works without it. */ }
}

export const isAnswered = (lesson: string): boolean => (predictionOf(lesson) ?? NO_GUESS) !== NO_GUESS;
