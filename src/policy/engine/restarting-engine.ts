/**
 * Holds the engine for one policy and replaces it after a crash. A WebAssembly instance that has
 * run out of stack or memory fails permanently, for every request.
 */

import { type Log, silentLog } from '../../runtime/log/log.js';
import { type Clock, systemClock } from '../../runtime/time/clock.js';
import type { ReadyPolicy } from '../validation/check-policy.js';
import { type Cedar, newCedar } from './cedar.js';
import { loadPolicies, type Slice, Slices } from './slices.js';

/** The name of the only schema that an engine holds ready. */
export const SCHEMA_NAME = 'schema';

/**
 * A new engine takes the deciding thread some 15 ms: a seventh of it, if each dies at once. Until
 * the next one may be made, what is not known yet is denied.
 */
export const ENGINE_PERIOD_MS = 100;

/** What an engine is given by who has it decide for long. */
export interface EngineEnvironment {
  readonly clock: Clock;
  readonly log: Log;
}

/** For commands, which say what they were answered. */
export const NO_ENVIRONMENT: EngineEnvironment = { clock: systemClock, log: silentLog };

/** The engine died of this question, and nobody knows its answer. */
export class EngineCrash extends Error {
  override readonly name = 'EngineDied';
}

/** There is no engine at the moment: the question was not asked. */
export class EngineMissing extends Error {
  override readonly name = 'EngineMissing';
}

interface Living {
  readonly cedar: Cedar;
  /** What this engine holds; the next one begins with none. */
  readonly slices: Slices;
}

/** Both of its questions throw `EngineCrash` and `EngineMissing`. */
export class RestartingEngine {
  private living: Living | undefined;
  private madeAtMs = Number.NEGATIVE_INFINITY;

  /** `cedar` holds the schema of the policy. */
  constructor(
    cedar: Cedar,
    private readonly ready: ReadyPolicy,
    private readonly environment: EngineEnvironment,
  ) {
    this.living = this.withSlices(cedar);
  }

  /** See `Slices.of`. A slice is of use until the engine dies. */
  sliceOf(marks: ReadonlySet<string>): Slice {
    return this.ask(({ slices }) => slices.of(marks));
  }

  statefulIsAuthorized(
    call: Parameters<Cedar['statefulIsAuthorized']>[0],
  ): ReturnType<Cedar['statefulIsAuthorized']> {
    return this.ask(({ cedar }) => cedar.statefulIsAuthorized(call));
  }

  private ask<Answer>(question: (living: Living) => Answer): Answer {
    this.living ??= this.next();
    try {
      return question(this.living);
    } catch (cause) {
      if (!isDeath(cause)) throw cause;
      this.living = undefined;
      const { name, message } = cause;
      this.environment.log.error(
        { cause: `${name}: ${message}` },
        'A request crashed the policy engine. The request is denied and the engine is restarted.',
      );
      throw new EngineCrash('The policy engine crashed.', { cause });
    }
  }

  private next(): Living {
    const nowMs = this.environment.clock.monotonicMs();
    if (nowMs - this.madeAtMs < ENGINE_PERIOD_MS) {
      throw new EngineMissing('The policy engine crashed and has not restarted yet.');
    }
    this.madeAtMs = nowMs;
    try {
      const cedar = newCedar();
      cedar.preparseSchema(SCHEMA_NAME, this.ready.schema);
      return this.withSlices(cedar);
    } catch (cause) {
      throw new EngineMissing('The policy engine failed to restart.', { cause });
    }
  }

  private withSlices(cedar: Cedar): Living {
    const { policies, index } = this.ready;
    const hold = (name: string, text: string): void => loadPolicies(cedar, name, text);
    return { cedar, slices: new Slices(policies, index, hold) };
  }
}

/** A trap or the end of the stack. What the engine says itself, as of a text, leaves it alive. */
function isDeath(error: unknown): error is Error {
  return error instanceof Error && ['RuntimeError', 'RangeError'].includes(error.name);
}
