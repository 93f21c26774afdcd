/**
 * Bounds the work of reading one call. The size of a command does not: variables can multiply its
 * text, and a nested script can run others in turn. A hook that outlasts its client's timeout does
 * not block the call.
 */
import { UnusableCall } from '../hooks/actions.js';

/** A step is about the cost of expanding one character, or of copying one variable. */
export const STEPS_MAX = 16_000_000;
/** The fixed cost of a word, which can need a look at the disk. */
const WORD_STEPS = 64;
/** The least that a nested script costs, however short it is. */
const SCRIPT_STEPS_MIN = 4_000;

export class Work {
  private steps = 0;

  /** Counts work toward the call's limit, and throws once that is exceeded. */
  spend(steps: number): void {
    this.steps += steps;
    if (this.steps <= STEPS_MAX) return;
    throw new UnusableCall('it is too complex to analyze: split it up');
  }

  spendOnWords(words: readonly string[]): void {
    this.spend(words.reduce((steps, { length }) => steps + WORD_STEPS + length, 0));
  }

  spendOnScript(script: string): void {
    this.spend(Math.max(script.length, SCRIPT_STEPS_MIN));
  }
}
