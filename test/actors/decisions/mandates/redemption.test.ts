/** Registering and redeeming mandates, on both backends. */
import { CompactSign } from 'jose';
import t from 'tap';
import { decisions } from '#actors/decisions/contract.js';
import { signMandate } from '#actors/decisions/mandates/jws.js';
import { directory } from '#actors/directory/contract.js';
import { killList } from '#actors/kill-list/contract.js';
import { requests } from '#actors/requests/contract.js';
import { publicKeyOf } from '#command-line/files/signing-key.js';
import { seededRandom } from '#runtime/random.js';
import { userParty } from '#storage/writes/audit-event-kinds.js';
import { keepAlive } from '#test/fixtures/keep-alive.js';
import { claimsOf, KEYS, signed } from '#test/fixtures/mandates.js';
import { matches, rejectsWith } from '#test/fixtures/match.js';
import { onEachBackend } from '#test/fixtures/replicas/each-backend.js';
import {
  audienceOf,
  BY_ROOT,
  deploy,
  outcomeOf,
  policyWith,
  register,
  registerJws,
  replicaWith,
  WANTED,
  withKey,
} from './fixtures/replicas.js';

keepAlive(t);

const held = (reason: string): string => `needs_approval mandate_${reason}`;

onEachBackend('100 concurrent redemptions on three replicas', WANTED, async (one, two, t) => {
  const replicas = [one, two, await one.another()];
  const race = async (mandate: string): Promise<number> => {
    // Each key is sent twice, as by a client that retries.
    const all = Array.from({ length: 200 }, (_, n) =>
      deploy(
        replicas[n % 3]!,
        { mandate, ...withKey(`${mandate}/${n % 100}`) },
        { context: { cost: 30 } },
      ),
    );
    const allowed = (await Promise.all(all)).filter(({ decision }) => decision === 'allow');
    return new Set(allowed.map(({ ref }) => ref)).size;
  };
  const counted = await register(one);
  t.equal(await race(counted), 5);
  matches(t, await two.ask(decisions).mandate(counted), { status: 'exhausted', remainingUses: 0 });
  const capped = await register(one, { budget: { field: 'cost', limit: 100 } });
  t.equal(await race(capped), 3);
  matches(t, await two.ask(decisions).mandate(capped), {
    remainingUses: 2,
    budget: { remaining: 10 },
  });
  const named = (await one.recorded()).flatMap(({ kind, data }) =>
    kind === 'decision.made' && data['mandate'] ? [data['mandate']] : [],
  );
  t.equal(named.length, 8);
  t.strictSame(named[0], { id: counted, signer: 'boss' });
});

onEachBackend('scope, budget, retries and expiry', WANTED, async (one, two, t) => {
  const mandate = await register(one, { uses: 2, budget: { field: 'cost', limit: 10 } });
  const cost = (value: number) => ({ context: { cost: value } });
  for (const changes of [
    {},
    cost(-1),
    { ...cost(1), action: 'restart' },
    { ...cost(1), resource: { type: 'Service', id: 'Web' } },
    { ...cost(1), principal: { type: 'Agent', id: 'other' } },
  ]) {
    t.equal(await outcomeOf(deploy(two, { mandate }, changes)), held('out_of_scope'));
  }
  t.equal(await outcomeOf(deploy(two, { mandate }, cost(11))), held('exhausted'));
  t.equal(await outcomeOf(deploy(two, { mandate: 'none' })), held('unknown'));
  t.equal(await outcomeOf(deploy(two, { mandate }, { action: 'inspect' })), 'allow');
  matches(
    t,
    await one.ask(decisions).mandate(mandate),
    { remainingUses: 2 },
    'nothing was consumed',
  );

  const retry = { mandate, ...withKey('a') };
  const first = await deploy(one, retry, cost(10));
  matches(t, first, { decision: 'allow', mandate });
  t.strictSame(await deploy(two, retry, cost(10)), first, 'a retry succeeds on a spent budget');
  await one.ask(decisions).revokeMandate({ id: mandate, ...BY_ROOT });
  t.equal(await outcomeOf(deploy(two, retry, cost(10))), held('revoked'));
  matches(t, await one.ask(decisions).mandate(mandate), {
    remainingUses: 1,
    revoked: { by: 'root' },
  });

  const longLived = await register(one);
  const page = await two.ask(decisions).mandates({ after: '', limit: 5, status: 'active' });
  t.strictSame(
    page.items.map(({ id }) => id),
    [longLived],
  );
  await one.pass(8 * 3_600_000);
  t.equal(await outcomeOf(deploy(two, { mandate: longLived })), held('expired'));
});

onEachBackend('the signer must be entitled at redemption', WANTED, async (one, two, t) => {
  const redeem = (mandate: string, others = {}) => outcomeOf(deploy(two, { mandate, ...others }));
  t.equal(await redeem(await register(one, { iss: 'alice' })), held('own'), 'the owner');
  const mandate = await register(one);
  t.equal(await redeem(mandate, { caller: { type: 'admin', id: 'Boss' } }), held('own'));
  const agent = { user: 'boss', actor: 'builder', actors: ['builder'], depth: 0, scope: [] };
  t.equal(
    await redeem(mandate, {
      credential: { agent, caller: { user: 'boss', agent: 'builder', chain: ['builder'] } },
    }),
    held('own'),
    'the user it acts for',
  );

  const others = `signers: [{user: boss, key: "${publicKeyOf(KEYS.temp)}"}]`;
  const rotated = await replicaWith(one, policyWith({ 'mandates.yaml': others }));
  t.equal(await outcomeOf(deploy(rotated, { mandate })), held('key_removed'));

  const temporary = await register(one, { iss: 'temp' });
  t.equal(await redeem(temporary), held('role_missing'));
  const role = {
    user: 'temp',
    by: userParty('temp'),
    kind: 'role',
    item: 'approver',
    reason: 'on call',
  };
  const { id } = (await one.ask(requests).create(role)).request;
  await one.ask(requests).approve({ id, roles: ['admin'], ...BY_ROOT });
  t.equal(await redeem(temporary), 'allow');
  await one.pass(7 * 3_600_000);
  t.equal(await redeem(temporary), held('role_missing'), 'the grant has expired');
  t.equal(await redeem(mandate), 'allow');
});

onEachBackend('kills and deprovisioning are permanent', WANTED, async (one, two, t) => {
  // Postdated, because `pass` advances the storage clock.
  const ahead = { iat: Math.floor(Date.now() / 1000) + 240 };
  for (const [kind, name, reason] of [
    ['user', 'boss', 'killed'],
    ['agent', 'builder', 'killed'],
    ['mandate', undefined, 'killed'],
    ['service', 'web', 'before_kill'],
    ['user', 'alice', 'before_kill'],
  ] as const) {
    const mandate = await register(one, ahead);
    t.equal(await outcomeOf(deploy(two, { mandate })), 'allow');
    const target = { kind, id: name ?? mandate, ...BY_ROOT };
    await one.ask(killList).kill(target);
    t.not(await outcomeOf(deploy(two, { mandate })), 'allow');
    await one.ask(killList).lift(target);
    t.equal(await outcomeOf(deploy(two, { mandate })), held(reason), `${kind} after the lift`);
    t.equal(await outcomeOf(deploy(await one.another(), { mandate })), held(reason), 'replayed');
    await one.pass(1_000);
  }
  const mandate = await register(one, ahead);
  await one.ask(directory).deprovision({ user: 'boss', ...BY_ROOT });
  await rejectsWith(t, register(one, ahead), { code: 'mandate_invalid', message: /deprovisioned/ });
  await one.ask(directory).reinstate({ user: 'boss', ...BY_ROOT });
  t.equal(await outcomeOf(deploy(two, { mandate })), held('signer_deprovisioned'));
});

onEachBackend('registration', WANTED, async (one, two, t) => {
  const claims = claimsOf(await audienceOf(one));
  const jws = await signed(claims);
  const mandate = await registerJws(one, jws);
  await deploy(one, { mandate });
  t.equal(await registerJws(two, jws), mandate);
  matches(t, await two.ask(decisions).mandate(mandate), { remainingUses: 4 });
  await rejectsWith(t, registerJws(two, await signed({ ...claims, uses: 6 })), {
    code: 'mandate_conflict',
  });
  const fresh = { ...claims, jti: 'fresh' };
  const untyped = new CompactSign(Buffer.from(JSON.stringify(fresh))).setProtectedHeader({
    alg: 'EdDSA',
    typ: 'JWT',
  });
  for (const [invalid, message] of [
    ['nonsense', /not a compact JWS/],
    [untyped.sign(KEYS.boss), /typ must be/],
    [signMandate(fresh, KEYS.temp), /signature/],
    [signed({ ...fresh, aud: 'elsewhere' }), /aud must be/],
    [signed({ ...fresh, uses: 10_001 }), /uses must be/],
    [signed({ ...fresh, sub: 'builder' }), /Type::id/],
    [signed({ ...fresh, nbf: 1 } as typeof fresh), /nbf must be omitted/],
    [signed({ ...fresh, exp: fresh.iat + 7 * 86_400 + 1 }), /seven days/],
    [signed({ ...fresh, iat: fresh.iat - 600 }), /five minutes/],
    [signed({ ...fresh, iat: fresh.iat + 900 }), /five minutes/],
    [signed({ ...fresh, actions: Array(900).fill('deploy') }), /8192 bytes/],
  ] as const) {
    await rejectsWith(t, registerJws(two, await invalid), { code: 'mandate_invalid', message });
  }
  const revoke = { id: mandate, ...BY_ROOT };
  await rejectsWith(t, one.ask(decisions).revokeMandate({ ...revoke, onlySigner: 'temp' }), {
    code: 'mandate_not_own',
  });
  matches(t, await one.ask(decisions).revokeMandate({ ...revoke, onlySigner: 'boss' }), {
    status: 'revoked',
  });
});

onEachBackend('claims as JWT libraries write them, and warnings', WANTED, async (one, _, t) => {
  const audience = await audienceOf(one);
  const iat = Date.now() / 1000 - 0.0001;
  const mandate = await register(one, { aud: [audience] as never, iat, exp: iat + 60 });
  t.equal(await outcomeOf(deploy(one, { mandate })), 'allow');
  await rejectsWith(t, register(one, { aud: [audience, 'other'] as never }), {
    message: /aud must/,
  });
  const full = { mandate: await register(one, { actions: ['Action::"deploy"'] }) };
  t.equal(await outcomeOf(deploy(one, full)), 'allow');
  t.equal(await outcomeOf(deploy(one, full, { action: 'restart' })), held('out_of_scope'));
  const warningsOf = async (changes: object): Promise<string> => {
    const jws = await signed(claimsOf(audience, changes));
    const terms = await one.ask(decisions).verifyMandate(jws);
    const registered: object = await one.ask(decisions).registerMandate({ terms, by: BY_ROOT.by });
    return 'warnings' in registered ? String(registered.warnings) : '';
  };
  t.equal(await warningsOf({}), '');
  t.match(await warningsOf({ iss: 'temp' }), /temp is not an approver/);
  t.match(await warningsOf({ iss: 'alice' }), /alice owns the agent/);
  t.match(await warningsOf({ actions: ['deploy', 'Deploy'] }), /no action "Deploy"/);
  t.match(await warningsOf({ resources: ['Service::*'] }), /not a wildcard/);
});

onEachBackend('with random policies, only needs_approval changes', WANTED, async (one, _, t) => {
  const actions = ['deploy', 'restart', 'inspect'];
  const mandate = await register(one, { actions, uses: 10_000 });
  const random = seededRandom(46);
  const below = (count: number): number => (random.bytes(1)[0] ?? 0) % count;
  const rule = (id: number): string => {
    const effect = ['permit', '@approval("required") permit', 'forbid'][id === 0 ? 1 : below(3)];
    return `@id("p${id}") ${effect}
      (principal is Agent, action == Action::"${actions[below(3)]}", resource is Service)
      when { context has cost && context.cost ${['<', '>'][below(2)]} ${1 + below(4)} };`;
  };
  const seen = new Set<string>();
  for (let round = 0; round < 5; round += 1) {
    const rules = Array.from({ length: 7 }, (_, id) => rule(id)).join('\n');
    const replica = await replicaWith(one, policyWith({ 'deploy.cedar': rules }));
    const cases = actions.flatMap((action) =>
      [0, 1, 2, 3, 4, 5].map((cost) => ({ action, context: { cost } })),
    );
    const compare = async (changes: (typeof cases)[number]): Promise<void> => {
      const [plain, named] = await Promise.all(
        [{}, { mandate }].map((others) => deploy(replica, others, changes)),
      );
      seen.add(`${plain?.decision} -> ${named?.decision}${named?.mandate ? ' by mandate' : ''}`);
    };
    await Promise.all(cases.map(compare));
  }
  t.strictSame([...seen].sort(), [
    'allow -> allow',
    'deny -> deny',
    'needs_approval -> allow by mandate',
  ]);
});

t.test('mandates.yaml rejects malformed, weak and duplicate keys', async (t) => {
  const key = publicKeyOf(KEYS.boss);
  const read =
    (...keys: string[]) =>
    () =>
      policyWith({
        'mandates.yaml': JSON.stringify({
          signers: keys.map((one) => ({ user: 'boss', key: one })),
        }),
      });
  t.throws(read('short'), /must be an Ed25519 public key/);
  t.throws(read('A'.repeat(43)), /must be an Ed25519 public key/);
  t.throws(read(key, key), /listed twice/);
});
