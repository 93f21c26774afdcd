/** `Idempotency-Key` on decisions: a replay never allows a request that would now be denied. */
import t from 'tap';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import type { Idempotency } from '#storage/writes/idempotency.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches } from '../../fixtures/match.js';
import { POLICIES, policyFiles } from '../../fixtures/policy-files.js';
import {
  decisionCall,
  NEEDS_APPROVAL,
  openDecidingReplicas,
} from '../../fixtures/replicas/decision-replica.js';

keepAlive(t);

const idempotency: Idempotency = { principal: 'gateway:gw_1', call: 'decide 1', bodyHmac: 'h' };

t.test('a repeated call returns the same decision and ref', async (t) => {
  const { one, two } = await openDecidingReplicas(t);
  const first = await one.decisions.decide(decisionCall({}, { idempotency }));
  t.equal(first.decision, 'allow');
  t.strictSame(await two.decisions.decide(decisionCall({}, { idempotency })), first);
  const expensive = { ...idempotency, call: 'decide 2' };
  const needed = await one.decisions.decide(
    decisionCall(NEEDS_APPROVAL, { idempotency: expensive }),
  );
  t.strictSame(
    await two.decisions.decide(decisionCall(NEEDS_APPROVAL, { idempotency: expensive })),
    needed,
  );
});

t.test('an allow is re-evaluated, not replayed, after a kill', async (t) => {
  const { one, two } = await openDecidingReplicas(t);
  for (const [kind, id] of [
    ['agent', 'a'],
    ['tool', 'search'],
    ['gateway', 'gw_1'],
  ] as const) {
    const call = decisionCall({}, { idempotency: { ...idempotency, call: kind } });
    const first = await one.decisions.decide(call);
    t.equal(first.decision, 'allow', kind);
    await two.kills.kill({ kind, id, reason: 'stolen', by: adminParty('root') });
    const again = await one.decisions.decide(call);
    matches(t, again, { decision: 'deny', reasons: [`killed:${kind}/${id}`] });
    t.not(again.ref, first.ref, 'a new audit record');
    matches(t, await one.decisions.get({ ref: again.ref }), { decision: 'deny' });
    t.strictSame(await two.decisions.decide(call), again, 'the new decision is replayed');
    await two.kills.lift({ kind, id, by: adminParty('root') });
  }
});

t.test('an allow is not replayed once a policy forbids it or requires approval', async (t) => {
  const { one, two, swap } = await openDecidingReplicas(t);
  const [free, cheap] = ['free', 'cheap'].map((call) => ({ ...idempotency, call }));
  const context = { amount: 50 };
  t.equal((await one.decisions.decide(decisionCall({}, { idempotency: free! }))).decision, 'allow');
  t.equal(
    (await one.decisions.decide(decisionCall({ context }, { idempotency: cheap! }))).decision,
    'allow',
  );
  await swap(policyFiles({ 'agents.cedar': POLICIES.replaceAll('> 100', '> 10') }));
  t.equal((await two.decisions.decide(decisionCall({}, { idempotency: free! }))).decision, 'allow');
  t.equal(
    (await two.decisions.decide(decisionCall({ context }, { idempotency: cheap! }))).decision,
    'needs_approval',
  );
  const none = '@id("none") forbid (principal, action, resource is Tool);';
  await swap(policyFiles({ 'more.cedar': none }));
  matches(t, await one.decisions.decide(decisionCall({}, { idempotency: free! })), {
    reasons: ['none'],
  });
});

t.test('a redeemed approval is replayed to the redeeming call until it expires', async (t) => {
  const { one, two, clock } = await openDecidingReplicas(t);
  const { ref: approval } = await one.decisions.decide(decisionCall(NEEDS_APPROVAL));
  await one.decisions.approve({ ref: approval, by: adminParty('ann'), reason: 'fine' });
  const first = await one.decisions.decide(decisionCall(NEEDS_APPROVAL, { approval, idempotency }));
  t.equal(first.decision, 'allow');
  t.strictSame(
    await two.decisions.decide(decisionCall(NEEDS_APPROVAL, { approval, idempotency })),
    first,
  );
  const other = { ...idempotency, call: 'decide 2' };
  matches(
    t,
    await two.decisions.decide(decisionCall(NEEDS_APPROVAL, { approval, idempotency: other })),
    {
      decision: 'deny',
      reasons: ['approval_redeemed'],
    },
  );
  clock.advance(1_800_000);
  matches(t, await two.decisions.decide(decisionCall(NEEDS_APPROVAL, { approval, idempotency })), {
    decision: 'deny',
    reasons: ['approval_unknown'],
  });
});

t.test('a replayed allow consumes an approval if it now needs one', async (t) => {
  const { one, two, swap } = await openDecidingReplicas(t);
  const { ref: approval } = await one.decisions.decide(decisionCall(NEEDS_APPROVAL));
  await one.decisions.approve({ ref: approval, by: adminParty('ann'), reason: 'fine' });
  await swap(policyFiles({ 'agents.cedar': POLICIES.replaceAll('> 100', '> 1000') }));
  const first = await one.decisions.decide(decisionCall(NEEDS_APPROVAL, { approval, idempotency }));
  t.equal(first.decision, 'allow');
  await swap(policyFiles());
  const again = await two.decisions.decide(decisionCall(NEEDS_APPROVAL, { approval, idempotency }));
  t.equal(again.decision, 'allow');
  t.not(again.ref, first.ref);
  matches(t, await one.decisions.decide(decisionCall(NEEDS_APPROVAL, { approval })), {
    reasons: ['approval_redeemed'],
  });
});
