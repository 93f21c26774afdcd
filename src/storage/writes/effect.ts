/**
 * Side effects outside storage. Each effect carries an idempotency key (a webhook's event ID, a
 * marker in a pull request's body), so that the receiver can detect duplicates.
 */
import { CodedError } from '#runtime/failure.js';

/** Whether the effect with a given key has already been performed. */
export type EffectStatus = 'done' | 'not-done' | 'unknown';

export interface Effect {
  /** Such as `webhook`. */
  readonly kind: string;
  /** Called before retrying an effect that may already have been performed. */
  lookUp(key: string, payload: string, signal: AbortSignal): Promise<EffectStatus>;
  /** Rejects with a `CodedError`, in which case the effect may still have happened. */
  perform(key: string, payload: string, signal: AbortSignal): Promise<void>;
}

export class EffectRegistry {
  private readonly effects: ReadonlyMap<string, Effect>;

  constructor(effects: readonly Effect[]) {
    this.effects = new Map(effects.map((effect) => [effect.kind, effect]));
  }

  named(kind: string): Effect {
    const effect = this.effects.get(kind);
    if (effect !== undefined) return effect;
    throw new CodedError('effect_unknown', `Unknown effect kind ${kind}.`);
  }
}
