/** Caching the type check of a request shape does not change any decision. */

import * as fc from 'fast-check';
import t from 'tap';
import type { JsonObject } from '#audit/format/canonical-json.js';
import { acceptPolicy, type Policy } from '#policy/policy.js';
import { SCHEMA_FILE } from '#policy/validation/cedar-source.js';
import type { ReportedVerdict } from '#policy/verdict.js';
import { reported } from '#policy/verdict.js';

const seed = Number(process.env['HALO_TEST_SEED'] ?? Math.trunc(Math.random() * 0x7fffffff));
const CALLER = { type: 'gateway', id: 'g' };
const SCHEMA = `entity Agent { level?: Long };
entity Tool;
entity Plan enum ["free", "paid"];
action read, write in [all] appliesTo { principal: Agent, resource: [Tool, Plan], context: {
  caller?: { type: String, id: String }, n?: Long, s?: String, b?: Bool, l?: Set<Long>,
  r?: { n?: Long, s?: String } } };
action plain appliesTo { principal: Agent, resource: [Tool, Plan], context: {
  caller?: { type: String, id: String }, n?: Long, s?: String, b?: Bool, l?: Set<Long>,
  r?: { n?: Long, s?: String } } };
action typed appliesTo { principal: Agent, resource: Tool, context: {
  at?: datetime, who?: Agent, ip?: ipaddr } };
action all;
`;
const POLICIES = `@id("groups") permit (principal, action in Action::"all", resource is Tool)
  when { context has n && context.n > 0 };
@id("plain") permit (principal is Agent, action == Action::"plain", resource)
  unless { context has s && context.s == "no" };
@id("record") forbid (principal is Agent, action, resource is Tool)
  when { context has r && context.r has n && context.r.n == 3 };
@id("typed") permit (principal is Agent, action == Action::"typed", resource is Tool)
  when { context has who && context.who == Agent::"a" ||
    context has ip && context.ip.isLoopback() };
`;

function opened(): Policy {
  const files = { [SCHEMA_FILE]: SCHEMA, 'all.cedar': POLICIES };
  const { policy, issues } = acceptPolicy(
    Object.entries(files).map(([name, text]) => ({ name, text })),
  );
  if (policy === undefined) throw new Error(JSON.stringify(issues));
  return policy;
}

interface Asked {
  readonly action: string;
  readonly resource: { readonly type: string; readonly id: string };
  readonly context: JsonObject;
}

const values = fc.oneof(
  fc.constantFrom(0, 1, 3, -1, 1.5, 2 ** 53),
  fc.constantFrom('', 'no', 'a', '127.0.0.1', '2026-01-01'),
  fc.constantFrom(true, null, { type: 'Agent', id: 'a' }, { __entity: { type: 'Agent', id: 'a' } }),
  fc.array(fc.constantFrom(1, 2, 'x'), { maxLength: 2 }),
  fc.dictionary(fc.constantFrom('n', 's', 'x'), fc.constantFrom(3, 'no', 1), { maxKeys: 2 }),
);
const fitting = fc.record(
  {
    n: fc.constantFrom(0, 1, 3),
    s: fc.constantFrom('no', 'a'),
    b: fc.boolean(),
    l: fc.array(fc.constantFrom(1, 2), { maxLength: 2 }),
    r: fc.record({ n: fc.constantFrom(1, 3), s: fc.constant('a') }, { requiredKeys: [] }),
  },
  { requiredKeys: [] },
);
const readBySchema = fc.record(
  {
    at: fc.constantFrom('2026-01-01', 'no'),
    who: fc.constantFrom({ type: 'Agent', id: 'a' }, { type: 'Agent', id: 'b' }),
    ip: fc.constantFrom('127.0.0.1', '10.0.0.1'),
  },
  { requiredKeys: [] },
);
/** A valid context with one value replaced by a random one, which may be invalid. */
const contexts = fc
  .tuple(fitting, fc.constantFrom('', '', 'n', 's', 'b', 'l', 'r', 'at', 'who', 'ip'), values)
  .map(([context, name, value]) => (name === '' ? context : { ...context, [name]: value }));
const typed = fc.record({
  action: fc.constant('typed'),
  resource: fc.constant({ type: 'Tool', id: 't' }),
  context: readBySchema as fc.Arbitrary<JsonObject>,
});
const others = fc.record({
  action: fc.constantFrom('read', 'plain', 'plain', 'plain', 'typed', 'none'),
  resource: fc.constantFrom(
    { type: 'Tool', id: 't' },
    { type: 'Tool', id: 'u' },
    { type: 'Agent', id: 'u' },
    { type: 'Plan', id: 'free' },
    { type: 'Plan', id: 'none' },
  ),
  context: contexts as fc.Arbitrary<JsonObject>,
});
const anyRequest: fc.Arbitrary<Asked> = fc.oneof(
  { weight: 9, arbitrary: others },
  { weight: 1, arbitrary: typed },
);

function verdict(policy: Policy, { action, resource, context }: Asked): ReportedVerdict {
  const principal = { type: 'Agent', id: 'a' };
  return reported(policy.decide({ principal, action, resource, context }, CALLER));
}

t.test('types are checked regardless of earlier requests', async (t) => {
  t.comment(`seed ${seed}`);
  const requests = await fc.sample(anyRequest, { seed, numRuns: 2_000 });
  const warmed = opened();
  const responses = requests.map((request) => verdict(warmed, request));
  const decided = new Set(responses.map(({ decision, reasons }) => `${decision} ${reasons[0]}`));
  t.ok(decided.has('allow plain') && decided.has('deny record'), 'policies decide');
  // Each fresh policy sees only a few requests, in reverse order.
  const FEW = 40;
  for (let from = 0; from < requests.length; from += FEW) {
    const fresh = opened();
    for (let at = Math.min(from + FEW, requests.length) - 1; at >= from; at -= 1) {
      const request = requests[at] as Asked;
      const expected = verdict(fresh, request);
      if (JSON.stringify(expected) !== JSON.stringify(responses[at])) {
        t.strictSame(responses[at], expected, JSON.stringify(request));
      }
    }
  }
});

t.test('a value of the wrong type is denied even after many valid ones', (t) => {
  const policy = opened();
  const decide = (context: JsonObject): string =>
    verdict(policy, { action: 'plain', resource: { type: 'Tool', id: 't' }, context }).decision;
  for (let n = 0; n < 3; n += 1) t.equal(decide({ n, r: { n: 1 }, l: [1] }), 'allow');
  for (const context of [
    { n: 'x', r: { n: 1 }, l: [1] },
    { n: 1.5, r: { n: 1 }, l: [1] },
    { n: 1, r: { n: 'x' }, l: [1] },
    { n: 1, r: { s: 1 }, l: [1] },
    { n: 1, r: { n: 1 }, l: ['x'] },
    { n: 1, r: { n: 1 }, l: [1, 'x'] },
    { n: 1, r: { n: 1 }, l: { 0: 1 } },
    { n: 1, r: { n: 1 }, l: [1], x: 1 },
  ]) {
    t.equal(decide(context), 'deny', JSON.stringify(context));
  }
  t.end();
});
