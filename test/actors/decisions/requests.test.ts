/** Decision input: user names in any spelling, and attributes and contexts of any shape. */

import t from 'tap';
import type { JsonObject } from '#audit/format/canonical-json.js';
import { acceptPolicy } from '#policy/policy.js';
import { canonicalRequest, type PolicyRequest } from '#policy/request/request.js';
import { reported } from '#policy/verdict.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import { call } from '../../fixtures/http/http-client.js';
import { ADMIN_TOKEN, startFront } from '../../fixtures/http/http-front.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches } from '../../fixtures/match.js';
import { policyFiles } from '../../fixtures/policy-files.js';
import {
  decisionCall,
  NEEDS_APPROVAL,
  openDecidingReplicas,
} from '../../fixtures/replicas/decision-replica.js';
import { codeOf } from '../../fixtures/replicas/device-replica.js';

keepAlive(t);

const json = (text: string): JsonObject => JSON.parse(text) as JsonObject;
const nested = (depth: number): string => `{"env":${'['.repeat(depth)}${']'.repeat(depth)}}`;

t.test('all spellings of a name identify the same user', async (t) => {
  const { one, two, swap } = await openDecidingReplicas(t);
  const rules = `@id("users") permit (principal is User, action, resource is Tool);
@id("not-ann") forbid (principal == User::"ann", action, resource);
@id("own") forbid (principal, action, resource)
when { resource has owner && resource.owner == principal };`;
  const schema = policyFiles()[0]!.text.replace('owner?: String', 'owner?: User');
  await swap(policyFiles({ 'agents.cedar': rules, 'schema.cedarschema': schema }));
  const decide = (id: string, attrs: JsonObject = {}) => {
    const resource = { type: 'Tool', id: 'search', attrs };
    return one.decisions.decide(decisionCall({ principal: { type: 'User', id }, resource }));
  };
  for (const id of ['ann', 'Ann', ' ANN ']) {
    matches(t, await decide(id), { decision: 'deny', reasons: ['not-ann'] }, id);
  }
  matches(t, await decide('bob'), { decision: 'allow' });
  for (const owner of [{ type: 'User', id: 'Bob' }, { __entity: { type: 'User', id: 'BOB' } }]) {
    matches(t, await decide('bob', { owner }), { decision: 'deny', reasons: ['own'] });
  }
  await two.kills.kill({ kind: 'user', id: 'bob', reason: 'left', by: adminParty('root') });
  matches(t, await decide('BOB'), { decision: 'deny', reasons: ['killed:user/bob'] });
  const device = { type: 'device', id: 'dev_1', user: 'eve' } as const;
  const own = decisionCall({ principal: { type: 'User', id: 'Eve' } }, { caller: device });
  t.equal((await one.decisions.decide(own)).decision, 'allow', 'the calling device');
});

t.test('only values typed as entities name a user, also in the audit log', async (t) => {
  const { one, swap } = await openDecidingReplicas(t);
  await swap(
    policyFiles({
      'schema.cedarschema': `entity User; type Name = { type: String, id: String };
entity Agent { of?: { boss?: User }, name?: Name };
entity Tool { owner?: User, name?: Name };
action send appliesTo { principal: [Agent], resource: [Tool],
  context: { to?: Name, copies?: Set<User>, more?: { by?: User, as?: Name } } };`,
      'agents.cedar': `@id("all") permit (principal is Agent, action, resource);
@id("text") forbid (principal, action, resource) when { context has to && context.to.id == "Ann" };
@id("inner") forbid (principal, action, resource)
when { context has more.as && context.more.as == {type: "User", id: "Ann"} };
@id("set") forbid (principal, action, resource)
when { context has copies && context.copies.contains(User::"ann") };
@id("record") forbid (principal, action, resource)
when { context has more.by && context.more.by == User::"ann" };
@id("attribute") forbid (principal, action, resource)
when { resource has name && resource.name.id == "Ann" };
@id("declared") forbid (principal, action, resource)
when { principal has of.boss && principal.of.boss == User::"ann" &&
  principal has name && principal.name.id == "Ann" };`,
      'halos.yaml': `principals: [{ type: Agent, id: declared,
  attrs: { of: { boss: { type: User, id: " Ann" } }, name: { type: User, id: Ann } } }]`,
    }),
  );
  const name = { type: 'User', id: 'Ann' };
  const canonical = { type: 'User', id: 'ann' };
  const tool = { type: 'Tool', id: 'mail' };
  const cases: readonly [string, Partial<PolicyRequest>, object][] = [
    ['text', { context: { to: name } }, { context: { to: name } }],
    ['inner', { context: { more: { as: name } } }, { context: { more: { as: name } } }],
    ['set', { context: { copies: [name] } }, { context: { copies: [canonical] } }],
    [
      'record',
      { context: { more: { by: { __entity: name } } } },
      { context: { more: { by: { __entity: canonical } } } },
    ],
    [
      'attribute',
      { resource: { ...tool, attrs: { name, owner: name } } },
      { resource: { ...tool, attrs: { name, owner: canonical } } },
    ],
    [
      'declared',
      { principal: { type: 'Agent', id: 'declared' } },
      { principal: { id: 'declared' } },
    ],
  ];
  for (const [reason, changes, recorded] of cases) {
    const call = decisionCall({ action: 'send', resource: tool, ...changes });
    matches(t, await one.decisions.decide(call), { decision: 'deny', reasons: [reason] });
    matches(t, one.acts.at(-1)?.data, recorded, reason);
  }
});

t.test('the time comes from the server and is not bound to an approval', async (t) => {
  const { one, two, clock, swap } = await openDecidingReplicas(t);
  const schema = policyFiles()[0]!.text.replace('amount?: Long', '$&, now?: datetime, hour: Long');
  const rules = `@id("late") forbid (principal, action == Action::"tool:call", resource)
when { context.hour == 21 };
@id("over") forbid (principal, action == Action::"tool:call", resource)
when { context has now && context.now >= datetime("2026-09-21T15:43:20Z") };`;
  await swap(
    policyFiles({
      'schema.cedarschema': schema,
      'time.cedar': rules,
      'halos.yaml': 'zone: Asia/Kolkata',
    }),
  );
  const expensive = (hour: number) => ({
    context: { ...NEEDS_APPROVAL.context, hour, now: `${hour}` },
  });
  const { ref: approval, decision } = await one.decisions.decide(decisionCall(expensive(21)));
  t.equal(decision, 'needs_approval', 'it is 19:43 in India');
  await one.decisions.approve({ ref: approval, by: adminParty('ann'), reason: 'fine' });
  clock.advance(20 * 60_000);
  const redeemed = decisionCall(expensive(8), { approval });
  matches(t, await two.decisions.decide(redeemed), { decision: 'allow' }, 'it is 20:03');
  clock.advance(60 * 60_000);
  matches(t, await two.decisions.decide(decisionCall()), { reasons: ['late'] }, 'it is 21:03');
  clock.advance(60 * 60_000);
  matches(t, await two.decisions.decide(decisionCall()), { reasons: ['over'] }, 'it is 22:03');
});

t.test('a caller cannot supply attributes for its principal', async (t) => {
  const { policy } = acceptPolicy(
    policyFiles({
      'schema.cedarschema': `entity Agent { team?: String, tier?: String };
action see appliesTo { principal: [Agent], resource: [Agent], context: {} };`,
      'agents.cedar': `@id("sre") permit (principal is Agent, action, resource)
when { principal has team && principal.team == "sre" };
@id("low") forbid (principal, action, resource is Agent)
when { resource has tier && resource.tier == "low" };`,
      'halos.yaml': 'principals: [{ type: Agent, id: b, attrs: { team: sre } }]',
    }),
  );
  const decide = (id: string, other: string, attrs: JsonObject) =>
    reported(
      policy!.decide(
        {
          principal: { type: 'Agent', id },
          action: 'see',
          resource: { type: 'Agent', id: other, attrs },
        },
        { type: 'gateway', id: 'gw_1' },
      ),
    );
  matches(t, decide('a', 'a', { team: 'sre' }), {
    decision: 'deny',
    reasons: [/^request_invalid/],
  });
  matches(
    t,
    decide('b', 'b', { tier: 'low' }),
    { decision: 'deny' },
    'attributes cannot be omitted',
  );
  matches(t, decide('b', 'b', { team: 'ops' }), { decision: 'allow' }, 'declared attributes win');
  matches(t, decide('b', 'b', {}), { decision: 'allow' });
  matches(t, decide('a', 'b', { team: 'sre' }), {
    decision: 'deny',
    reasons: ['no_policy_permits'],
  });
  matches(t, decide('b', 'a', { tier: 'high' }), { decision: 'allow' });
});

t.test('an invalid request is rejected without affecting others', async (t) => {
  const { one } = await openDecidingReplicas(t);
  const contexts: ReadonlyArray<[string, JsonObject]> = [
    ['evidence_invalid', json(nested(40))],
    ['evidence_invalid', json(nested(5_000))],
    ['evidence_invalid', json('{"env":"\\ud800"}')],
    ['evidence_invalid', json('{"\\ud800":1}')],
    ['evidence_invalid', json('{"amount":9007199254740993}')],
    ['evidence_invalid', json('{"amount":-1e300}')],
    ['evidence_too_large', json(`{"env":[${'0,'.repeat(1_000)}0]}`)],
  ];
  const odd = contexts.map(([, context]) =>
    codeOf(one.decisions.decide(decisionCall({ context }))),
  );
  const plain = contexts.map(() => one.decisions.decide(decisionCall()));
  t.strictSame(
    await Promise.all(odd),
    contexts.map(([code]) => code),
  );
  for (const { decision } of await Promise.all(plain)) t.equal(decision, 'allow');
});

t.test('excessive nesting is rejected with or without an Idempotency-Key', async (t) => {
  const { one } = await openDecidingReplicas(t);
  const front = await startFront({ actors: { decisions: one.host.localRef('decisions') } });
  t.teardown(() => front.close());
  const body = JSON.stringify(decisionCall().request).replace(
    /}$/,
    `,"context":${nested(40_000)}}`,
  );
  for (const key of [{}, { 'idempotency-key': 'deep' }]) {
    const headers = { 'content-type': 'application/json', ...key };
    const sent = { bearer: ADMIN_TOKEN, headers, body };
    const rejected = await call(front.url, 'POST', '/api/v1/decisions', sent);
    matches(t, rejected, { status: 422, json: { code: 'evidence_invalid' } });
  }
});

t.test('prototype property names are treated as ordinary names', async (t) => {
  const { one } = await openDecidingReplicas(t);
  for (const text of [
    '{"__proto__":{"amount":5}}',
    '{"constructor":{"prototype":{}}}',
    '{"toString":"x","valueOf":1}',
    '{"env":"prod","__proto__":{"caller":{"type":"gateway","id":"gw_2"}}}',
  ]) {
    const context = json(text);
    t.strictSame(
      Object.keys(canonicalRequest(decisionCall({ context }).request).context ?? {}),
      Object.keys(context),
    );
    matches(t, await one.decisions.decide(decisionCall({ context })), {
      decision: 'deny',
      reasons: [/^request_invalid/],
    });
    const resource = { type: 'Tool', id: 'x', attrs: context };
    matches(t, await one.decisions.decide(decisionCall({ resource })), { decision: 'deny' });
  }
  for (const action of ['__proto__', 'constructor', 'toString', '']) {
    matches(t, await one.decisions.decide(decisionCall({ action })), { decision: 'deny' }, action);
  }
  t.equal(Object.hasOwn(Object.prototype, 'amount'), false);
});

t.test('an approval is not redeemed by a request with another context', async (t) => {
  const { one } = await openDecidingReplicas(t);
  const { ref: approval } = await one.decisions.decide(decisionCall(NEEDS_APPROVAL));
  await one.decisions.approve({ ref: approval, by: adminParty('ann'), reason: 'fine' });
  const context = { amount: 500, env: 'test' };
  matches(t, await one.decisions.decide(decisionCall({ context }, { approval })), {
    reasons: ['approval_of_another_request'],
  });
  matches(t, await one.decisions.decide(decisionCall(NEEDS_APPROVAL, { approval })), {
    decision: 'allow',
  });
});

t.test('a type with an underscore can be killed', async (t) => {
  const { one, two, swap } = await openDecidingReplicas(t);
  const files = policyFiles().map(({ name, text }) => ({
    name,
    text: text.replaceAll(/\bTool\b/g, 'Mcp_Tool'),
  }));
  await swap(files);
  const call = decisionCall({ resource: { type: 'Mcp_Tool', id: 'search' } });
  t.equal((await one.decisions.decide(call)).decision, 'allow');
  await two.kills.kill({
    kind: 'mcp-tool',
    id: 'search',
    reason: 'stolen',
    by: adminParty('root'),
  });
  matches(t, await one.decisions.decide(call), { reasons: ['killed:mcp-tool/search'] });
});

t.test('reasons never contain attribute or context values', async (t) => {
  const values = `text?: String, long?: Long, flag?: Bool, at?: datetime, ip?: ipaddr,
sum?: decimal, user?: User, list?: Set<Long>, more?: { text: String, long?: Long },
letter?: Letter`;
  const { policy } = acceptPolicy(
    policyFiles({
      'schema.cedarschema': `entity User; entity Letter enum ["a"]; entity Tool { ${values} };
action use appliesTo { principal: [User], resource: [Tool], context: { ${values} } };`,
      'agents.cedar': 'permit (principal, action, resource) when { principal is User };',
      'halos.yaml': undefined,
    }),
  );
  const secret = 'hunter2';
  const user = { type: 'User', id: secret };
  const odd: JsonObject[string][] = [
    secret,
    7072065,
    [secret],
    [7072065],
    { text: secret },
    { [`x`]: secret, text: 'x' },
    { long: secret, text: 'x' },
    user,
    { __entity: user },
    { type: 'Letter', id: secret },
    ...['ip', 'datetime', 'decimal', 'duration', 'none'].map((fn) => ({
      __extn: { fn, arg: secret },
    })),
    null,
    1.5,
    { __expr: secret },
    { __entity: secret },
    { __extn: secret },
    [[secret], 1],
  ];
  const names = ['text', 'long', 'flag', 'at', 'ip', 'sum', 'user', 'list', 'more', 'letter', 'no'];
  const reasons = new Set<string>();
  for (const name of names) {
    for (const value of odd) {
      for (const [attrs, context] of [
        [{ [name]: value }, {}],
        [{}, { [name]: value }],
        [{}, { [name]: value, text: secret }],
      ] as const) {
        const resource = { type: 'Tool', id: 't', attrs };
        const request = { principal: { type: 'User', id: 'u' }, action: 'use', resource, context };
        const verdict = policy?.decide(request, { type: 'gateway', id: 'gw_1' });
        for (const reason of verdict ? reported(verdict).reasons : []) reasons.add(reason);
      }
    }
  }
  t.ok(reasons.size > 20, `${reasons.size} reasons`);
  t.strictSame(
    [...reasons].filter((reason) => /hunter2|7072065/.test(reason)),
    [],
  );
});
