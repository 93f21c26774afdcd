/** Confirmations in the console, on both backends. */
import t from 'tap';
import { decisions } from '#actors/decisions/contract.js';
import { decide } from '#actors/decisions/decision-flow.js';
import { TARGETS } from '#coding-agents/hooks/facts.js';
import type { StorageEnvironment } from '#storage/writes/actor-parts.js';
import { userParty } from '#storage/writes/audit-event-kinds.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { onEachBackend } from '../../fixtures/replicas/each-backend.js';
import { BASE, deciding, hookInput, policyOf, rule } from './fixtures/hook-calls.js';

keepAlive(t);

const policy = policyOf({ ...BASE, 'own.cedar': rule('confirm', 'confirm', 'deploy') });
const WANTED = { actors: [(environment: StorageEnvironment) => deciding(environment, policy)] };

onEachBackend('a confirmation covers only its own target', WANTED, async (one, two, t) => {
  for (const target of [...TARGETS, 'targets', 'destinations']) {
    const factOf = (name: string) =>
      ({ targets: [name], destinations: [`host=${name}`] })[target] ?? name;
    const run = (name: string) =>
      decide(two.ask, hookInput('ann', 'deploy', 'laptop', false, { [target]: factOf(name) }));
    const { ref } = await run('dev');
    const { call } = await one.ask(decisions).confirmation({ ref, user: 'ann' });
    await one.ask(decisions).confirm({ ref, call, by: userParty('ann') });
    const results = [];
    for (const name of ['prod', '?', 'dev', 'dev']) results.push((await run(name)).decision);
    t.strictSame(results, ['deny', 'deny', 'allow', 'deny'], target);
  }
});
