/** Agents that exchange, derive, use and revoke tokens while faults happen. */
import type { Claims } from '#actors/agents/claims.js';
import { FRESHNESS_MAX_MS } from '#runtime/streams/freshness.js';
import { delay } from '#runtime/time/clock.js';
import { SIMULATED_AGENT } from './evidence-check.js';
import type { Answer, ClientRequest } from './forward-auth.js';
import type { World } from './world.js';

/** Longer than a run, including the jumps of the storage clock. */
const LIFETIME_MS = 6 * 3_600_000;

/** Runs the lifecycle of one agent after another, until fault injection ends. */
export async function runAgents(world: World): Promise<void> {
  for (let number = 1; !world.calm; number += 1) await agentLife(world, number);
}

async function agentLife(world: World, number: number): Promise<void> {
  const { clientDice: dice, clock, history } = world;
  await delay(clock, dice.pauseMs(100));
  const beganMs = clock.monotonicMs();
  const ask = async (request: ClientRequest): Promise<Answer> =>
    world.calm ? { code: 'over' } : await world.call(0, dice.pick(world.replicas), request);
  const fail = (what: string): void => {
    // A restore also rolls back revocations, and the rows that mark workload tokens as used.
    if (history.lastRestoreMs < beganMs) world.fail(`agent ${number}: ${what}`);
  };
  const subject = {
    workload: 'pod',
    agent: SIMULATED_AGENT,
    scope: [],
    audiences: ['tools'],
    ttlMs: LIFETIME_MS,
    replayId: `token-${number}`,
    notBeforeMs: 0,
    expiresAtMs: Math.floor(clock.wallMs()) + LIFETIME_MS,
  };
  const issued = claimsIn(
    await Promise.all([1, 2, 3].map(() => ask({ kind: 'exchange', subject }))),
  );
  if (issued.length > 1) fail('one workload token was exchanged twice');
  const [root] = issued;
  if (root === undefined) return;
  const [claims = root] = claimsIn([await ask({ kind: 'exchange', subject: root })]);
  let isRevoking = false;
  let revokedMs = Number.POSITIVE_INFINITY;
  const use = async (): Promise<void> => {
    const askedMs = clock.monotonicMs();
    const answer = await ask({ kind: 'useToken', claims });
    const isLate = askedMs > revokedMs || clock.monotonicMs() > revokedMs + FRESHNESS_MAX_MS;
    if ('value' in answer && isLate) fail('a token was accepted after its root was revoked');
    if ('code' in answer && answer.code === 'agent_token_revoked' && !isRevoking) {
      fail('an unrevoked token was rejected');
    }
  };
  for (let count = 0; count < 6; count += 1) await use();
  isRevoking = true;
  const [revoked] = await Promise.all([
    ask({ kind: 'revokeToken', jti: root.jti }).then((answer) => {
      if ('value' in answer) revokedMs = clock.monotonicMs();
      return 'value' in answer;
    }),
    use(),
  ]);
  await delay(clock, 0.01);
  await Promise.all([use(), use(), use()]);
  if (revoked && 'value' in (await ask({ kind: 'exchange', subject: claims }))) {
    fail('a revoked token was exchanged');
  }
}

function claimsIn(answers: readonly Answer[]): readonly Claims[] {
  return answers.flatMap((answer) => ('value' in answer ? (answer.value.claims ?? []) : []));
}
