/** Exchange, delegation and revocation on both backends, without HTTP. */

import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import root from 'tap';
import { agents } from '#actors/agents/contract.js';
import { newTokenKeyPem } from '#actors/agents/options.js';
import { AgentTokens } from '#actors/agents/tokens/agent-tokens.js';
import { SigningKeys } from '#actors/agents/tokens/signing-keys.js';
import { OutboundClient } from '#http/outbound/client.js';
import { silentLog } from '#runtime/log/log.js';
import { systemClock } from '#runtime/time/clock.js';
import {
  CLUSTER,
  claimsOf,
  delegationForm,
  exchangeForm,
  type Form,
  Issuer,
  MODELS,
  nowSeconds,
  TOOLS,
  workloadEntry,
} from '../../fixtures/agents/issuer.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches } from '../../fixtures/match.js';
import { settingsOf } from '../../fixtures/policy-settings.js';
import { type BackendReplica, onEachBackend } from '../../fixtures/replicas/each-backend.js';

keepAlive(root);

const ISSUER = 'https://halo.example.com';
const GITHUB = 'https://token.actions.githubusercontent.com';
const BY = { type: 'admin', id: 'root' };
const HOUR_MS = 3_600_000;
const cluster = new Issuer();
const second = new Issuer();
const stranger = new Issuer();
const ci = new Issuer('RS256');
const spire = new Issuer();
const filesDir = mkdtempSync(join(tmpdir(), 'halo-agents-'));
root.teardown(() => rmSync(filesDir, { recursive: true }));
const bundle = JSON.stringify({ keys: [{ ...spire.jwk, use: 'jwt-svid' }], spiffe_sequence: 1 });
for (const [name, text] of Object.entries({
  cluster: cluster.jwks,
  second: second.jwks,
  ci: ci.jwks,
  spire: bundle,
})) {
  writeFileSync(join(filesDir, `${name}.json`), text);
}

const MANY_SCOPES = Array.from({ length: 30 }, (_, at) => `${at}`.padEnd(200, 'x'));
const SPIFFE_ID = 'spiffe://example.com/agent';
const policy = {
  'workloads.yaml': JSON.stringify({
    workloads: [
      workloadEntry('planner'),
      workloadEntry('coder', { audiences: [TOOLS] }),
      workloadEntry('coder', { name: 'second', agent: 'other', jwksFile: 'second.json' }),
      workloadEntry('reader', { scope: ['read'], audiences: [MODELS], ttl: '1m' }),
      workloadEntry('twice'),
      workloadEntry('twice', { name: 'again' }),
      workloadEntry('large', { scope: MANY_SCOPES }),
      workloadEntry('nested', { match: { '/kubernetes.io/serviceaccount/name': 'bot' } }),
      workloadEntry('github', {
        issuer: GITHUB,
        jwksFile: 'ci.json',
        match: { repository_id: 74 },
      }),
      workloadEntry('gitlab', {
        issuer: 'https://gitlab.com',
        jwksFile: 'ci.json',
        match: { project_path: 'acme/app', ref_protected: true },
      }),
      workloadEntry('spire', { jwksFile: 'spire.json', match: { sub: SPIFFE_ID } }),
    ],
  }),
};
const wanted = { actors: ['agents'], policy } as const;
const KEY = newTokenKeyPem();

function front({ ask }: BackendReplica, keys = [KEY]) {
  const outbound = new OutboundClient();
  const services = {
    ask,
    outbound,
    settings: settingsOf(policy),
    clock: systemClock,
    log: silentLog,
  };
  const tokens = new AgentTokens({ issuer: ISSUER, keys, filesDir }, services);
  const issue = async (form: Form) => (await tokens.exchange(form)).access_token;
  return {
    issue,
    outcome: (form: Form) =>
      issue(form).then(
        () => 'issued',
        (error) => `${error.code}: ${error.message}`,
      ),
    status: async (token: string) => (await tokens.inspect(token)).reason ?? 'active',
  };
}

/** The other valid ECDSA signature of the same content. */
function withFlippedSignature(token: string): string {
  const order = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n;
  const at = token.lastIndexOf('.') + 1;
  const hex = Buffer.from(token.slice(at), 'base64url').toString('hex');
  const s = (order - BigInt(`0x${hex.slice(64)}`)).toString(16).padStart(64, '0');
  return token.slice(0, at) + Buffer.from(hex.slice(0, 64) + s, 'hex').toString('base64url');
}

/** The same signature bytes, with an unused bit set in the last character. */
function withSpareBits(token: string): string {
  return token.slice(0, -1) + String.fromCharCode(token.charCodeAt(token.length - 1) + 1);
}

onEachBackend('a workload token is exchanged once and audited', wanted, async (one, two, t) => {
  const form = exchangeForm(await cluster.token('planner'));
  t.match(await front(one).outcome({ ...form, scope: 'admin' }), /^invalid_scope/);
  t.match(await front(one).outcome({ ...form, audience: 'other' }), /^invalid_target/);
  t.match(await front(one).outcome(exchangeForm(form['subject_token']!, {})), /^invalid_target/);
  const token = await front(one).issue({ ...form, resource: MODELS });
  const { jti, exp, iat, ...claims } = claimsOf(token);
  t.equal(exp - iat, 900);
  t.strictSame(claims, {
    iss: ISSUER,
    sub: 'agent:planner',
    client_id: 'planner',
    aud: [TOOLS, MODELS],
    scope: 'read write',
    act: { sub: 'agent:planner' },
    halo: {
      root: { type: 'workload', id: 'planner-pod', generation: 0, signedOut: 0 },
      chain: [{ agent: 'planner', jti }],
    },
  });
  t.match(await front(two).outcome(form), /already used/);
  t.equal(await front(two).status(token), 'active');
  const events = await one.recorded();
  matches(t, events, [{ kind: 'agent-token.issued', by: { id: 'planner-pod' }, data: { jti } }]);
  t.equal(events.length, 1);
  await one.pass(901_000);
  t.equal(await front(two).status(token), 'agent_token_expired');
  await one.pass(HOUR_MS - 901_000 + 20_000);
  t.match(await front(two).outcome(form), /already used/, 'the row outlasts the leeway');
  await one.pass(60_000);
  t.match(await front(two).outcome(form), /expired/);
});

onEachBackend('invalid tokens are rejected', wanted, async (one, _two, t) => {
  const { outcome, issue, status } = front(one);
  const good = await cluster.token('planner');
  const body = good.split('.')[1];
  const head = (alg: string) =>
    Buffer.from(JSON.stringify({ alg, kid: cluster.kid })).toString('base64url');
  const hmac = createHmac('sha256', JSON.stringify(cluster.jwk)).update(`${head('HS256')}.${body}`);
  const cases: [string, RegExp][] = [
    [await stranger.token('planner'), /^workload_signature_invalid/],
    [await second.token('planner'), /^workload_signature_invalid/],
    [await cluster.token('planner', { nbf: nowSeconds() + 600 }), /not valid yet/],
    [await cluster.token('planner', { iat: nowSeconds() + 600 }), /not valid yet/],
    [await cluster.token('planner', { exp: undefined }), /no exp/],
    [await cluster.token('planner', { exp: nowSeconds() - 120 }), /expired/],
    [await cluster.token('planner', { exp: nowSeconds() + 25 * 3600 }), /24 hours/],
    [await cluster.token('planner', { aud: 'vault' }), /No entry/],
    [await cluster.token('nobody'), /No entry/],
    [await cluster.token('twice'), /Both twice-pod and again/],
    [await cluster.token('large'), /6 KB/],
    [`${head('none')}.${body}.`, /^workload_signature_invalid/],
    [`${head('HS256')}.${body}.${hmac.digest('base64url')}`, /^workload_signature_invalid/],
    [withSpareBits(good), /not a well-formed/],
  ];
  for (const [token, expected] of cases) {
    matches(t, await front(one).outcome(exchangeForm(token)), expected);
  }
  const withoutId = await cluster.token('planner', { jti: undefined });
  const token = await issue(exchangeForm(withoutId));
  t.match(await outcome(exchangeForm(withFlippedSignature(withoutId))), /already used/);
  for (const forged of [withFlippedSignature(token), withSpareBits(token), good]) {
    t.equal(await status(forged), 'agent_token_invalid');
    t.match(await outcome(delegationForm(forged)), /^delegation_signature_invalid/);
  }
});

onEachBackend('each issuer’s token format matches its entry', wanted, async (one, _two, t) => {
  const { issue } = front(one);
  const serviceAccount = { 'kubernetes.io': { serviceaccount: { name: 'bot' } } };
  const gitlab = { iss: 'https://gitlab.com', project_path: 'acme/app', ref_protected: 'true' };
  const tokens = {
    other: second.token('coder'),
    coder: cluster.token('coder'),
    nested: cluster.token('system:serviceaccount:agents:bot', serviceAccount),
    github: ci.token('repo:acme/app:ref:refs/heads/main', {
      iss: GITHUB,
      aud: 'halos',
      repository_id: '74',
    }),
    gitlab: ci.token('project_path:acme/app:ref_type:branch:ref:main', { ...gitlab, aud: 'halos' }),
    spire: spire.token(SPIFFE_ID, { iss: CLUSTER, jti: undefined }),
  };
  for (const [agent, token] of Object.entries(tokens)) {
    t.equal(claimsOf(await issue(exchangeForm(await token))).client_id, agent);
  }
});

onEachBackend('a holder key renews a token until it is revoked', wanted, async (one, two, t) => {
  const { issue, outcome } = front(two);
  const key = new Issuer();
  const token = await cluster.token('coder');
  const form = async (by = key, claims = {}) =>
    exchangeForm(token, await by.holder(token, ISSUER, claims));
  const first = await form();
  const { jti } = claimsOf(await front(one).issue(first));
  t.match(await outcome(first), /holder_proof was already used/);
  t.match(await outcome(exchangeForm(token)), /already used/);
  t.match(await outcome(await form(stranger)), /first holder key/);
  t.match(await outcome(await form(key, { iat: nowSeconds() - 90 })), /within 60 seconds/);
  t.match(await outcome(await form(key, { ath: 'other' })), /The ath/);
  t.match(await outcome(await form(key, { aud: TOOLS })), /The aud/);
  const stolen = { ...(await form(stranger)), holder_key: first['holder_key']! };
  t.match(await outcome(stolen), /^workload_signature_invalid/);
  t.equal(claimsOf(await issue(await form())).jti, jti);
  await one.ask(agents).revoke({ jti, reason: 'Leaked.', by: BY });
  t.match(await outcome(await form()), /was revoked/);
});

onEachBackend('an actor token proves identity and nothing else', wanted, async (one, _two, t) => {
  const { issue, outcome, status } = front(one);
  const parent = await issue(exchangeForm(await cluster.token('planner')));
  const own = await issue(exchangeForm(await cluster.token('coder')));
  const asActor = { audience: 'halo:actor' };
  t.match(await outcome(delegationForm(own, undefined, asActor)), /^invalid_target.*own workload/);
  const actor = await issue(exchangeForm(await cluster.token('coder'), asActor));
  t.match(await outcome(delegationForm(parent, own)), /only the audience halo:actor/);
  t.match(await outcome(delegationForm(actor)), /only as actor_token/);
  const child = await issue(delegationForm(parent, actor));
  t.strictSame(claimsOf(child).act, { sub: 'agent:coder', act: { sub: 'agent:planner' } });
  const { halo, ...claims } = claimsOf(actor);
  const keys = new SigningKeys({ issuer: ISSUER, keys: [KEY] });
  const derived = { ...claims, halo: { ...halo, chain: [...halo.chain, ...halo.chain] } };
  t.match(await outcome(delegationForm(parent, await keys.sign(derived))), /underived/);
  const fromOlderRelease = claimsOf(child);
  fromOlderRelease.halo.chain[1].actor.via = [claimsOf(own).jti];
  t.equal(await status(await keys.sign(fromOlderRelease)), 'agent_token_revoked');
  await one.ask(agents).revoke({ jti: claimsOf(actor).jti, reason: 'Leaked.', by: BY });
  t.strictSame([await status(parent), await status(child)], ['active', 'agent_token_revoked']);
});

onEachBackend('random chains never gain privileges', wanted, async (one, _two, t) => {
  const { issue } = front(one);
  let seed = 7;
  const roll = (sides: number) => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % sides;
  };
  const some = (all: string[]) => all.filter(() => roll(4) === 0).join(' ');
  const first = exchangeForm(await cluster.token('planner'), { audience: `${TOOLS} ${MODELS}` });
  const pool = [await issue(first)];
  const codes = new Set<string>();
  const gains: string[] = [];
  for (let step = 0; step < 150; step += 1) {
    const parent = pool[roll(2) === 0 ? pool.length - 1 : roll(pool.length)]!;
    const actor = roll(3) === 0 ? undefined : await cluster.token('coder');
    const input = { scope: some(['read', 'write', 'admin']), audience: some([TOOLS, MODELS]) };
    const child = await issue(delegationForm(parent, actor, input)).catch((error) => {
      codes.add(error.code);
    });
    if (child === undefined) continue;
    const before = claimsOf(parent);
    const after = claimsOf(child);
    const isWithin =
      after.scope.split(' ').every((one: string) => before.scope.split(' ').includes(one)) &&
      after.aud.every((one: string) => before.aud.includes(one)) &&
      after.exp <= before.exp &&
      after.sub === before.sub;
    if (!isWithin) gains.push(JSON.stringify([before, after]));
    pool.push(child);
  }
  t.strictSame(gains, []);
  t.strictSame([...codes].sort(), ['exchange_rejected', 'invalid_scope', 'invalid_target']);
  t.equal(Math.max(...pool.map((token) => claimsOf(token).halo.chain.length)), 8);
});

const ENTRIES = {
  planner: { scope: ['read', 'write'], aud: [TOOLS, MODELS], seconds: 900 },
  coder: { scope: ['read', 'write'], aud: [TOOLS], seconds: 900 },
  reader: { scope: ['read'], aud: [MODELS], seconds: 60 },
};
type Agent = keyof typeof ENTRIES;
const anyAgent = fc.constantFrom<Agent>('planner', 'coder', 'reader');
const anyExchange = fc.record({
  by: anyAgent,
  // An index into the tokens that the agent holds, or its own workload token.
  subject: fc.option(fc.nat(), { nil: undefined, freq: 4 }),
  actor: fc.oneof(fc.nat(), fc.constantFrom(undefined, 'own' as const)),
  audience: fc.constantFrom('', TOOLS, MODELS, 'halo:actor'),
  scope: fc.constantFrom('', 'read', 'write'),
  recipient: anyAgent,
});

onEachBackend(
  'no agent gains authority from a token that it receives',
  wanted,
  async (one, _two, t) => {
    const { issue } = front(one);
    let delegations = 0;
    const property = fc.property(fc.array(anyExchange, { minLength: 40 }), async (steps) => {
      const held: Record<Agent, string[]> = { planner: [], coder: [], reader: [] };
      for (const { by, subject, actor, recipient, ...requested } of steps) {
        const pick = (at: unknown) => held[by][Number(at) % held[by].length];
        const parent = pick(subject);
        const own = await cluster.token(by);
        const form = parent
          ? delegationForm(parent, actor === 'own' ? own : pick(actor), requested)
          : exchangeForm(own, requested);
        const token = await issue(form).catch((error) => {
          assert.match(error.code, /^(exchange_rejected|invalid_scope|invalid_target)$/);
        });
        if (token === undefined) continue;
        const { client_id: agent, aud, scope, exp, iat, sub } = claimsOf(token);
        const isProof = aud[0] === 'halo:actor';
        // An agent passes its tokens to the services that it calls, and keeps its actor proofs.
        for (const holder of isProof ? [by] : [by, recipient]) held[holder].push(token);
        const before = parent && claimsOf(parent);
        const limits = [ENTRIES[agent as Agent], ...(before ? [before] : [])];
        assert(agent === by || (agent === before?.client_id && !isProof), `${by} became ${agent}`);
        assert(isProof || limits.every((one) => aud.every((it: string) => one.aud.includes(it))));
        assert(
          limits.every((one) =>
            scope.split(' ').every((it: string) => !it || one.scope.includes(it)),
          ),
        );
        assert(exp - iat <= ENTRIES[agent as Agent].seconds && exp <= (before?.exp ?? exp));
        assert.equal(sub, before?.sub ?? `agent:${by}`);
        if (form['actor_token']) delegations += 1;
      }
    });
    await fc.assert(property, { numRuns: 4, endOnFailure: true });
    t.ok(delegations > 0, `${delegations} delegations`);
  },
);

onEachBackend(
  'replicas with equal SPIFFE claims get one token each',
  wanted,
  async (one, two, t) => {
    const claims = claimsOf(await spire.token(SPIFFE_ID, { jti: undefined }));
    const tokens = [await spire.sign(claims), await spire.sign(claims)];
    for (const token of tokens) t.equal(await front(one).outcome(exchangeForm(token)), 'issued');
    for (const token of [...tokens, ...tokens.map(withFlippedSignature)]) {
      t.match(await front(two).outcome(exchangeForm(token)), /already used/);
    }
  },
);

onEachBackend('signing keys rotate without a rejection', wanted, async (one, two, t) => {
  const next = newTokenKeyPem();
  const stages = [[KEY], [KEY, next], [next, KEY], [next]];
  for (const [at, keys] of stages.slice(1).entries()) {
    const replicas = [front(one, stages[at]), front(two, keys)];
    for (const { issue } of replicas) {
      const token = await issue(exchangeForm(await cluster.token('coder')));
      for (const { status } of replicas) t.equal(await status(token), 'active');
    }
  }
  const old = await front(one).issue(exchangeForm(await cluster.token('coder')));
  t.equal(await front(two, [next]).status(old), 'agent_token_invalid');
});

onEachBackend('a revocation lasts 48 hours, then frees its slot', wanted, async (one, two, t) => {
  const revoke = (jti: string) => one.ask(agents).revoke({ jti, reason: 'Leaked.', by: BY });
  const listed = async ({ ask }: BackendReplica) =>
    (await ask(agents).revocations({ after: '', limit: 10 })).map(({ jti }) => jti);
  t.strictSame(await revoke('a'), await revoke('a'));
  await one.pass(47 * HOUR_MS);
  await revoke('b');
  t.strictSame(await listed(two), ['a', 'b']);
  await one.pass(2 * HOUR_MS);
  t.strictSame(await listed(two), ['b']);
  await revoke('c');
  const fresh = await one.another();
  t.strictSame(await listed(fresh), ['b', 'c']);
  matches(t, fresh.host.snapshots(), [{ facts: { revocations: 2 } }]);
  t.equal((await one.recorded()).filter(({ kind }) => kind === 'agent-token.revoked').length, 3);
});
