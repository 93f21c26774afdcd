/**
 * Holds the engine for one policy version and replaces it after a crash. A WebAssembly instance
 * that has run out of stack or memory fails permanently, for every request.
 */

import { type Log, silentLog } from '#runtime/log/log.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import type { ReadyPolicy } from '../validation/check-policy.js';
import { type Cedar, newCedar } from './cedar.js';
import { loadPolicies, type Slice, Slices } from './slices.js';

export const SCHEMA_NAME = 'schema';

/**
 * Minimum time between restarts. Each blocks the decision thread for about 15 ms, so a crash loop
 * takes a seventh of its time. Until the restart, uncached requests are denied.
 */
export const ENGINE_PERIOD_MS = 100;

export interface EngineEnvironment {
  readonly clock: Clock;
  readonly log: Log;
}

/** For CLI commands, which print the result and need no log. */
export const NO_ENVIRONMENT: EngineEnvironment = { clock: systemClock, log: silentLog };

export class EngineCrash extends Error {
  override readonly name = 'EngineCrash';
}

/** The engine has not restarted yet, so the query was not evaluated. */
export class EngineMissing extends Error {
  override readonly name = 'EngineMissing';
}

interface Instance {
  readonly cedar: Cedar;
  readonly slices: Slices;
}

/** Both public methods throw `EngineCrash` or `EngineMissing`. */
export class RestartingEngine {
  private instance: Instance | undefined;
  private restartedAtMs = Number.NEGATIVE_INFINITY;

  /** `cedar` must already hold the policy's schema. */
  constructor(
    cedar: Cedar,
    private readonly ready: ReadyPolicy,
    private readonly environment: EngineEnvironment,
  ) {
    this.instance = this.withSlices(cedar);
  }

  /**
   * Returns a slice: the policies that can apply to a request, loaded into the engine
   * (`slices.ts`). It is valid only until the engine crashes.
   */
  sliceOf(marks: ReadonlySet<string>, ignored?: readonly string[]): Slice {
    return this.run(({ slices }) => slices.of(marks, ignored));
  }

  statefulIsAuthorized(
    call: Parameters<Cedar['statefulIsAuthorized']>[0],
  ): ReturnType<Cedar['statefulIsAuthorized']> {
    return this.run(({ cedar }) => cedar.statefulIsAuthorized(call));
  }

  private run<Result>(operation: (instance: Instance) => Result): Result {
    this.instance ??= this.restart();
    try {
      return operation(this.instance);
    } catch (cause) {
      if (!isCrash(cause)) throw cause;
      this.instance = undefined;
      const { name, message } = cause;
      this.environment.log.error(
        { cause: `${name}: ${message}` },
        'A request crashed the policy engine. The request is denied and the engine is restarted.',
      );
      throw new EngineCrash('The policy engine crashed.', { cause });
    }
  }

  private restart(): Instance {
    const nowMs = this.environment.clock.monotonicMs();
    if (nowMs - this.restartedAtMs < ENGINE_PERIOD_MS) {
      throw new EngineMissing('The policy engine crashed and has not restarted yet.');
    }
    this.restartedAtMs = nowMs;
    try {
      const cedar = newCedar();
      cedar.preparseSchema(SCHEMA_NAME, this.ready.schema);
      return this.withSlices(cedar);
    } catch (cause) {
      throw new EngineMissing('The policy engine failed to restart.', { cause });
    }
  }

  private withSlices(cedar: Cedar): Instance {
    const { policies, index } = this.ready;
    const load = (name: string, text: string): void => loadPolicies(cedar, name, text);
    return { cedar, slices: new Slices(policies, index, load) };
  }
}

/** A WebAssembly trap or stack overflow. The engine survives errors that it reports itself. */
function isCrash(error: unknown): error is Error {
  return error instanceof Error && ['RuntimeError', 'RangeError'].includes(error.name);
}
