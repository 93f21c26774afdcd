/**
 * `halod policy-helper`, which Claude Code runs when it starts and then every minute. The client
 * does not start if it fails, so it never calls the server and always prints a valid result.
 */
import type { Console } from '#cli/program/console.js';
import { EXIT_DONE } from '#cli/program/exit-codes.js';
import { requireRepeatable } from '#coding-agents/claude-code/machine-keys.js';
import { readManagedSettings } from '#coding-agents/claude-code/managed-settings.js';
import {
  boundsOf,
  exclusionOf,
  MAXIMUM_KEY,
  MINIMUM_KEY,
} from '#coding-agents/profiles/client-version.js';
import { type Settings, settingsOf } from '#coding-agents/profiles/entries.js';
import type { Host } from '../host.js';
import type { StateDirectory } from '../state.js';
import { PROFILE_MS, startProfileRefresh } from '../upkeep.js';
import { acceptProfile } from './accept.js';
import { readCache, SETTINGS_BYTES_MAX } from './cache.js';
import { type Consent, readConsent } from './consent.js';

/** A device that cannot learn of a corrected bound must not stay locked out. */
const BOUNDS_MS = 86_400_000;
/** Without `managedSettings`, Claude Code uses the machine's own. */
const NO_CHANGE = '{}';

export function printManagedOutput(
  state: () => StateDirectory,
  console: Console,
  host: Host,
): number {
  let output = NO_CHANGE;
  try {
    const { policyHelper: _, ...managed } = readManagedSettings(host);
    const consent = readConsent(host);
    requireRepeatable(managed, consent.unchecked);
    // Each step replaces the output, so that a failure leaves the one before it.
    output = outputOf(managed);
    output = outputOf(withProfile(managed, consent, state(), console, host));
  } catch (error) {
    console.err(`halod: ${(error as Error).message}\n`);
  }
  console.out(`${output}\n`);
  return EXIT_DONE;
}

function outputOf(managedSettings: Settings): string {
  const text = JSON.stringify({ managedSettings });
  if (Buffer.byteLength(text) < SETTINGS_BYTES_MAX) return text;
  throw new Error('the settings are larger than 1 MB');
}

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
  const accepted = acceptProfile('claude-code', cache?.settings['claude-code'], consent, managed);
  const entries = accepted.entries.filter(
    ({ path: [key] }) => ageMs < BOUNDS_MS || (key !== MINIMUM_KEY && key !== MAXIMUM_KEY),
  );
  const bounds = boundsOf(settingsOf(entries));
  // A client that a bound stops runs no hook, so nothing else would fetch the correction.
  const isStopped = exclusionOf('claude-code', environment['CLAUDE_CODE_VERSION'], bounds);
  if (ageMs >= PROFILE_MS || isStopped !== undefined) startProfileRefresh(state, host);
  return settingsOf(entries, managed);
}
