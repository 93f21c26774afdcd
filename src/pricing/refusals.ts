/**
 * Decides which declined attempts of an Anthropic call are free, for `UsageReader`. A model can
 * decline a request, and hand it over to a fallback model. Whether Anthropic bills an attempt that
 * produced no output depends on the refusal's category.
 */
import { isSameModel } from '#policy/names/aliases.js';

/** The categories that are not billed. `null` is a refusal without a named category. */
const FREE: readonly unknown[] = [null, 'cyber', 'cryptanalysis', 'general_harms'];
const BILLED: readonly unknown[] = ['bio', 'frontier_llm', 'reasoning_extraction'];
/** The most handovers kept, which is more than the three fallbacks that a request can name. */
const HANDOVERS_MAX = 8;

interface Turn {
  readonly model?: string;
  readonly output: number;
  readonly isUnbilled?: true;
  readonly hasUnpricedTokens?: true;
}

export class Refusals {
  /** The category of each model that declined, and then handed over to a fallback. */
  private readonly handovers: { readonly model: string; readonly category: unknown }[] = [];
  /** The refusal of the last attempt, if that declined too. */
  private last: { readonly category: unknown } | undefined;

  get isEmpty(): boolean {
    return this.last === undefined && this.handovers.length === 0;
  }

  addHandover(model: string, category: unknown): void {
    if (this.handovers.length < HANDOVERS_MAX) this.handovers.push({ model, category });
  }

  setLast(category: unknown): void {
    this.last = { category };
  }

  /**
   * Marks the turns of the attempts that were declined before any output. A category that is newer
   * than these lists is charged, as an estimate.
   */
  apply<Step extends Turn>(turns: readonly Step[]): Step[] {
    const withOutput = new Set(turns.filter(({ output }) => output > 0).map(({ model }) => model));
    return turns.map((turn, at) => {
      const { model = '' } = turn;
      const refusal =
        at === turns.length - 1
          ? this.last
          : this.handovers.find((one) => isSameModel(one.model, model));
      if (refusal === undefined || withOutput.has(turn.model)) return turn;
      if (FREE.includes(refusal.category)) return { ...turn, isUnbilled: true };
      return BILLED.includes(refusal.category) ? turn : { ...turn, hasUnpricedTokens: true };
    });
  }
}
