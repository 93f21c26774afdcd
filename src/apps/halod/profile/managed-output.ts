/**
 * `halod policy-helper`: prints the machine's managed settings, tightened by the cached profile.
 * Claude Code runs it when it starts and then every minute. The client does not start if the helper
 * fails, so the helper never calls the server and always prints a valid result.
 *
 * A profile holds the settings that an organization gives to its coding agents. It can set a
 * minimum and a maximum version of the client, which are called bounds here.
 */

import {
  callerVersion,
  HELPER_CLIENT,
  NO_CHANGE,
  outputOf,
  repeatableSettings,
} from '#coding-agents/claude-code/managed-output.js';
import {
  boundsOf,
  exclusionOf,
  MAXIMUM_KEY,
  MINIMUM_KEY,
} from '#coding-agents/profiles/client-version.js';
import { type Settings, settingsOf } from '#coding-agents/profiles/entries.js';
import type { Console } from '#command-line/program/console.js';
import { EXIT_DONE } from '#command-line/program/exit-codes.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { Host } from '../host.js';
import type { StateDirectory } from '../state.js';
import { PROFILE_MS, startProfileRefresh } from '../upkeep.js';
import { acceptProfile } from './accept.js';
import { readCache } from './cache.js';
import { type Consent, readConsent } from './consent.js';

/**
 * How long a cached bound on the client's version applies. A device that cannot learn of a
 * corrected bound must not stay locked out.
 */
const BOUNDS_MS = DAY_MS;

export function printManagedOutput(
  state: () => StateDirectory,
  console: Console,
  host: Host,
): number {
  let output = NO_CHANGE;
  try {
    const consent = readConsent(host);
    const managed = repeatableSettings(host, consent.unchecked);
    // Each step replaces the output, so that a failure leaves the one before it.
    output = outputOf(managed);
    output = outputOf(withProfile(managed, consent, state(), console, host));
  } catch (error) {
    console.err(`halod: ${(error as Error).message}\n`);
  }
  console.out(`${output}\n`);
  return EXIT_DONE;
}

/**
 * Adds the cached profile to the managed settings, without bounds that are over a day old. Starts a
 * background refresh if the cache is stale, or if a bound stops this client.
 */
function withProfile(
  managed: Settings,
  consent: Consent,
  state: StateDirectory,
  { environment }: Console,
  host: Host,
): Settings {
  const id = state.identity()?.id;
  if (id === undefined) return managed;
  const cache = readCache(state, id);
  const ageMs = Math.abs(host.clock.wallMs() - (cache?.checkedAtMs ?? Number.POSITIVE_INFINITY));
  const accepted = acceptProfile(HELPER_CLIENT, cache?.settings[HELPER_CLIENT], consent, managed);
  const entries = accepted.entries.filter(
    ({ path: [key] }) => ageMs < BOUNDS_MS || (key !== MINIMUM_KEY && key !== MAXIMUM_KEY),
  );
  const bounds = boundsOf(settingsOf(entries));
  // A client that a bound stops runs no hook, so nothing else would fetch the correction.
  const isStopped = exclusionOf(HELPER_CLIENT, callerVersion(environment), bounds);
  if (ageMs >= PROFILE_MS || isStopped !== undefined) startProfileRefresh(state, host);
  return settingsOf(entries, managed);
}
