/**
 * Implements `halo policy check --wait`: polls the server until every replica has loaded the policy
 * that was checked, or until one has rejected it.
 */

import { array, nullable, number, optional, record, string, type, unknown } from 'superstruct';
import { decisions } from '#actors/decisions/contract.js';
import { replicaList } from '#actors/leader/schemas.js';
import { type Api, ApiError } from '#command-line/api/api.js';
import { readAs } from '#command-line/api/read-response.js';
import { formatDuration } from '#command-line/options/option-values.js';
import type { CommandOutput } from '#command-line/program/command.js';
import { printable } from '#command-line/program/console.js';
import type { ShowProgress } from '#command-line/program/progress.js';
import { type Clock, delay } from '#runtime/time/clock.js';
import { issueLine } from './policy-issues.js';

/** A replica publishes its status as soon as that changes. */
const POLL_MS = 100;
const DIGEST_SHOWN = 12;
/** The statuses that reject the caller's token, which further polls would not change. */
const FINAL_STATUSES = [401, 403];

const replicaFacts = type({
  policy: type({ digest: nullable(string()), threads: record(string(), string()) }),
  actors: array(record(string(), unknown())),
});
const policyFacts = type({
  rejectedDigest: optional(string()),
  issues: optional(
    array(
      type({
        severity: string(),
        code: string(),
        file: string(),
        line: number(),
        column: number(),
        message: string(),
      }),
    ),
  ),
});

/** Why the policy is not active everywhere. */
interface Obstacle {
  readonly reason: string;
  /** The errors of the newest version that the replica has seen. */
  readonly errors: readonly string[];
  /** Waiting can help with all kinds but `rejected`. */
  readonly kind: 'rejected' | 'pending' | 'other-version' | 'outage';
}

export interface PolicyWait {
  readonly digest: string;
  readonly forMs: number;
  readonly progress: ShowProgress;
}

/** Adds the outcome of the wait to the output of a check that has passed. */
export async function waitUntilLoaded(
  checked: CommandOutput,
  api: Api,
  { digest, forMs, progress }: PolicyWait,
  clock: Clock,
): Promise<CommandOutput> {
  const endMs = clock.monotonicMs() + forMs;
  for (; ; await delay(clock, POLL_MS)) {
    const obstacle = await findObstacle(api, digest).catch(asObstacle);
    const value = { ...(checked.value as object), loaded: obstacle === undefined };
    if (obstacle === undefined) return { value, text: `${checked.text}loaded by the server\n` };
    const { reason, errors, kind } = obstacle;
    progress(`Waiting for the server to load it: ${reason}`);
    if (kind !== 'rejected' && clock.monotonicMs() < endMs) continue;
    const after = kind === 'rejected' ? '' : ` after ${formatDuration(forMs)}`;
    const advice = kind === 'other-version' ? '. Check that it reads this directory.' : '';
    const verdict = `not loaded${after}: ${reason}${advice}`;
    const text = checked.text + [...errors, printable(verdict), ''].join('\n');
    return { value: { ...value, reason, serverErrors: errors }, text, hasFailed: true };
  }
}

/** Only the responding replica reports each of its threads, and which version it has rejected. */
async function findObstacle(api: Api, digest: string): Promise<Obstacle | undefined> {
  const { policy, actors } = readAs(replicaFacts, await api.call('GET /v1/status'));
  if ([policy.digest, ...Object.values(policy.threads)].some((one) => one !== digest)) {
    const facts = actors.find(({ name }) => name === decisions.name) ?? {};
    const { rejectedDigest, issues = [] } = readAs(policyFacts, facts);
    const errors = issues.filter(isError).map(issueLine);
    if (rejectedDigest === digest) {
      // The server evaluates such a rejection again, and the check found its cause to be gone.
      const isPending = issues.some(({ code }) => code === 'name_vanished');
      return { kind: isPending ? 'pending' : 'rejected', reason: 'the server rejected it', errors };
    }
    return { kind: 'other-version', reason: `the server ${usage(policy.digest)}`, errors };
  }
  const { items } = readAs(replicaList, await api.call('GET /api/v1/replicas'));
  const behind = items.find((replica) => replica.policy.digest !== digest);
  if (behind === undefined) return undefined;
  const errors = behind.policy.issues
    .filter(isError)
    .map((one) => issueLine({ column: 1, ...one }));
  return {
    kind: 'other-version',
    reason: `${behind.host ?? behind.id} ${usage(behind.policy.digest)}`,
    errors,
  };
}

/** A failed poll does not end the wait, because the server may be restarting. */
function asObstacle(error: unknown): Obstacle {
  if (!(error instanceof ApiError) || FINAL_STATUSES.includes(error.problem.status ?? 0))
    throw error;
  return { kind: 'outage', reason: error.message, errors: [] };
}

function isError({ severity }: { readonly severity: string }): boolean {
  return severity === 'error';
}

function usage(digest: string | null | undefined): string {
  return digest ? `uses policy ${digest.slice(0, DIGEST_SHOWN)}` : 'has no policy';
}
