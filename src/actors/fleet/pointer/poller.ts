/**
 * Fetches the release pointer, which names the release that devices must run, every minute. It
 * verifies the signature and passes the outcome to the fleet actor. It runs only on the replica
 * that holds the `controller` lease.
 */

import type { Ask } from '#runtime/actors/contract.js';
import { CodedError } from '#runtime/failure.js';
import { untilAborted } from '#runtime/leases/term-waiting.js';
import { type ActiveTerm, FENCED } from '#runtime/leases/thread-terms.js';
import type { Log } from '#runtime/log/log.js';
import type { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import { CONTROLLER_DEFAULTS, type ControllerTiming } from '../../releases/options.js';
import { fleet } from '../contract.js';
import { postureFile } from '../settings.js';
import type { Fetched } from './contract.js';
import { verifyPointer } from './jws.js';
import { fetchPointer, type RegistryEnvironment } from './registry.js';

export const FETCH_EVERY_MS = 60_000;
/** The retry delay after a storage failure. Shorter, since the registry may be fine. */
const RETRY_MS = 5_000;
const POLICY_POLL_MS = 500;

export interface PollerEnvironment extends RegistryEnvironment {
  readonly ask: Ask;
  readonly log: Log;
  readonly settings: AcceptedSettings;
  readonly controller?: ControllerTiming | undefined;
}

export class PointerPoller {
  /** The trusted signing keys as text, and since when the policy has listed exactly those. */
  private trust = { text: '', sinceMs: 0 };
  private logged: string | undefined;

  constructor(
    private readonly environment: PollerEnvironment,
    private readonly term: ActiveTerm,
  ) {}

  /** Runs until the term ends. A new policy starts the next fetch early. */
  async run(): Promise<void> {
    const { clock, settings } = this.environment;
    const { term } = this;
    while (term.isTrusted() && !term.signal.aborted) {
      const startMs = clock.monotonicMs();
      const { digest } = settings;
      const pauseMs = await this.poll().then(
        () => FETCH_EVERY_MS,
        (error: unknown) => this.storageFailed(error),
      );
      do await untilAborted(clock, POLICY_POLL_MS, term.signal);
      while (
        clock.monotonicMs() < startMs + pauseMs &&
        settings.digest === digest &&
        !term.signal.aborted
      );
    }
  }

  /** Fetches once and stores the outcome. A failed fetch is an outcome, and does not reject. */
  async poll(): Promise<void> {
    const { ask, settings, clock, controller = CONTROLLER_DEFAULTS } = this.environment;
    const { fence, signal } = this.term;
    const release = settings.of(postureFile)?.release;
    const text = String(release?.keys);
    if (text !== this.trust.text) this.trust = { text, sinceMs: clock.monotonicMs() };
    if (release === undefined) return;
    const { channel, keys } = release;
    // Discard what is stored for keys that the policy no longer lists, but only after a delay. A
    // new leader may briefly have an old policy, which lacks a key that was just added.
    if (clock.monotonicMs() - this.trust.sinceMs >= controller.delayMs) {
      await ask(fleet).discardPointerKeys({ fence, keys });
    }
    const outcome: Fetched['outcome'] = await fetchPointer(release, this.environment, signal)
      .then((jws) => verifyPointer(jws, release))
      .catch((error: unknown) => {
        if (error instanceof CodedError) return { code: error.code, detail: error.message };
        throw error;
      });
    if (signal.aborted) return;
    const failure = await ask(fleet).recordPointer({ fence, channel, keys, outcome });
    if (failure === null) this.logged = undefined;
    else this.warn(failure.code, failure.detail);
  }

  /** Logs a storage failure and returns the retry delay. Rethrows `fenced` and bugs. */
  private storageFailed(error: unknown): number {
    if (!(error instanceof CodedError) || error.code === FENCED) throw error;
    if (!this.term.signal.aborted) this.warn(error.code, error.message);
    return RETRY_MS;
  }

  private warn(code: string, error: string): void {
    const { log } = this.environment;
    if (this.logged !== code) log.warn({ code, error }, 'The release pointer was not updated.');
    this.logged = code;
  }
}
