/** Computes the text that a planned file would have. */
import { createContext, runInContext } from 'node:vm';
import { systemClock } from '#runtime/time/clock.js';
import type { FileTexts } from './file-texts.js';
import type { Source } from './planned-files.js';

/** The time for all edits of one call. A pattern that a model wrote can take exponential time. */
const EDITS_MS_MAX = 1_000;
/** The longest planned text. It fits the largest event, and stops a text from doubling forever. */
const TEXT_LENGTH_MAX = 16 * 1024 * 1024;

export class PlannedTexts {
  private readonly edited = new Map<Source, string>();
  private editsLeftMs = EDITS_MS_MAX;
  private context: { run?: () => string } | undefined;

  constructor(private readonly files: FileTexts) {}

  /** An edit that fails or exceeds a bound leaves nothing, so its secrets count as dropped. */
  of(sources: readonly Source[]): string {
    try {
      const texts = sources.map((source) => this.textOf(source));
      const length = texts.reduce((sum, text) => sum + text.length, 0);
      return length > TEXT_LENGTH_MAX ? '' : texts.join('\n');
    } catch {
      // Thousands of edits of one file exceed the stack.
      return '';
    }
  }

  private textOf(source: Source): string {
    if (typeof source === 'string') return this.files.of(source);
    if ('text' in source) return source.text;
    return this.edited.getOrInsertComputed(source, () => {
      const input = this.of(source.input);
      return this.withinDeadline(() => source.edit(input));
    });
  }

  /** Only `node:vm` can interrupt a regular expression that is running. */
  private withinDeadline(run: () => string): string {
    if (this.editsLeftMs < 1) return '';
    this.context ??= createContext({});
    this.context.run = run;
    const startMs = systemClock.monotonicMs();
    try {
      return runInContext('run()', this.context, { timeout: Math.ceil(this.editsLeftMs) });
    } catch {
      return '';
    } finally {
      this.editsLeftMs -= systemClock.monotonicMs() - startMs;
    }
  }
}
