/**
 * Policy slices decide like the full policy set, and the engine's cache is bounded. `SEED` replays
 * a run, and `ROUNDS` is the number of random policies.
 */

import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import t from 'tap';
import { indexOf, marksOfRequest, type Scope } from '#policy/analysis/scopes.js';
import { CACHED_POLICIES_MAX, type ScopedPolicy, Slices } from '#policy/engine/slices.js';
import { openPolicy, type Policy } from '#policy/policy.js';
import type { PolicyRequest } from '#policy/request/request.js';
import { type CheckedPolicy, checkPolicy } from '#policy/validation/check-policy.js';
import { reported } from '#policy/verdict.js';

const SEED = Number(process.env['SEED'] ?? Date.now() % 1_000_000);
const ROUNDS = Number(process.env['ROUNDS'] ?? 60);
t.comment(`seed ${SEED}`);

/** Every type can be principal and resource, so that few scopes are impossible. */
const ALL = 'principal: [Agent, User, Group, Ns::Tool], resource: [Agent, User, Group, Ns::Tool]';
const SCHEMA = `entity Group in [Group];
entity User in [Group];
entity Agent in [Group, User];
action all;
action reads in [all] appliesTo { ${ALL}, context: { n?: Long } };
action writes in [all];
action read in [reads] appliesTo { ${ALL}, context: { n?: Long } };
action edit in [reads, writes] appliesTo { ${ALL}, context: { n?: Long } };
action free appliesTo { ${ALL}, context: { n?: Long } };
namespace Ns {
  entity Tool in [Group] { n?: Long };
  action near;
  action far in [near, Action::"writes"] appliesTo { ${ALL}, context: { n?: Long } };
}`;
const TYPES = ['Agent', 'User', 'Group', 'Ns::Tool'];
const ACTIONS = ['all', 'reads', 'writes', 'read', 'edit', 'free'].map((id) => `Action::"${id}"`);
const ALL_ACTIONS = [...ACTIONS, 'Ns::Action::"near"', 'Ns::Action::"far"'];

const id = fc.nat(3).map((number) => `x"${number}`);
const group = id.map((one) => `Group::${JSON.stringify(one)}`);
const type = fc.constantFrom(...TYPES);
const uid = fc.record({ type, id });

function party(name: 'principal' | 'resource'): fc.Arbitrary<string> {
  return fc.oneof(
    fc.constant(name),
    uid.map((one) => `${name} == ${one.type}::${JSON.stringify(one.id)}`),
    group.map((one) => `${name} in ${one}`),
    type.map((one) => `${name} is ${one}`),
    fc.tuple(type, group).map(([one, parent]) => `${name} is ${one} in ${parent}`),
  );
}

const action = fc.oneof(
  fc.constant('action'),
  // The other actions cannot be requested directly, so a forbid on them would be rejected.
  fc.constantFrom('reads', 'read', 'edit', 'free').map((one) => `action == Action::"${one}"`),
  fc.constantFrom(...ALL_ACTIONS).map((one) => `action in ${one}`),
  fc.subarray(ACTIONS, { minLength: 1 }).map((some) => `action in [${some.join(', ')}]`),
);
const conditions = fc.constantFrom(
  '',
  'when { context has n && context.n > 1 }',
  'unless { context has n && context.n == 2 }',
  // Overflows if `n` is above 0.
  'when { context has n && context.n + 9223372036854775807 > 0 }',
);
const policy = fc
  .tuple(fc.boolean(), party('principal'), action, party('resource'), conditions)
  .map(([isPermit, principal, on, resource, when]) => {
    const constrainsParties = principal !== 'principal' || resource !== 'resource';
    const effect = isPermit && constrainsParties ? 'permit' : 'forbid';
    return `${effect} (${principal}, ${on}, ${resource}) ${when};`;
  });

/** `halos.yaml`: a group's parents are later groups, and other entities may be in any group. */
const declared = fc
  .uniqueArray(fc.tuple(uid, fc.uniqueArray(fc.nat(3), { maxLength: 2 })), {
    selector: ([one]) => `${one.type} ${one.id}`,
  })
  .map((entities) => {
    const principals = entities.map(([one, groups]) => {
      const later = groups.filter((number) => one.type !== 'Group' || `x"${number}` > one.id);
      return { ...one, parents: later.map((number) => ({ type: 'Group', id: `x"${number}` })) };
    });
    return JSON.stringify({ version: 1, principals });
  });

const requestedUid = fc.oneof(
  { weight: 20, arbitrary: uid },
  {
    weight: 1,
    arbitrary: fc.constantFrom({ type: 'Robot', id: 'r' }, { type: ' Agent', id: 'a' }),
  },
  { weight: 1, arbitrary: fc.constant({ type: 'Action', id: 'read' }) },
);
const request: fc.Arbitrary<PolicyRequest> = fc.record({
  principal: requestedUid,
  action: fc.oneof(
    { weight: 9, arbitrary: fc.constantFrom('read', 'edit', 'free', 'far', 'reads') },
    { weight: 1, arbitrary: fc.constantFrom('none', ...ALL_ACTIONS) },
  ),
  resource: requestedUid,
  context: fc.oneof(
    { weight: 9, arbitrary: fc.constantFrom({}, { n: 0 }, { n: 1 }, { n: 2 }) },
    { weight: 1, arbitrary: fc.constantFrom({ n: 'text' }, { other: 1 }) },
  ),
});

/** The same policy set with slicing disabled. */
function unsliced(checked: CheckedPolicy): CheckedPolicy {
  if (checked.ready === undefined) throw new Error(JSON.stringify(checked.issues));
  const policies = checked.ready.policies.map((one) => ({ ...one, scope: [['any']] }));
  const index = new Map([['any', [...policies.keys()]]]);
  return { ...checked, ready: { ...checked.ready, policies, index } };
}

function opened(checked: CheckedPolicy): Policy {
  const { policy } = openPolicy(checked);
  if (policy === undefined) throw new Error(JSON.stringify(checked.issues));
  return policy;
}

t.test('a slice decides like the full policy set for any request', async (t) => {
  const caller = { type: 'gateway', id: 'gw_1' };
  const kinds = new Map<string, number>();
  const worlds = fc.record({
    policies: fc.array(policy, { minLength: 1, maxLength: 30, size: 'max' }),
    halos: declared,
    requests: fc.array(request, { minLength: 100, maxLength: 100 }),
  });
  for (const { policies, halos, requests } of await fc.sample(worlds, {
    seed: SEED,
    numRuns: ROUNDS,
  })) {
    const checked = checkPolicy([
      { name: 'schema.cedarschema', text: SCHEMA },
      { name: 'p.cedar', text: policies.join('\n') },
      { name: 'halos.yaml', text: halos },
    ]);
    const whole = opened(unsliced(checked));
    const sliced = opened(checked);
    for (const one of requests) {
      const verdict = reported(whole.decide(one, caller));
      const isSame = isDeepStrictEqual(reported(sliced.decide(one, caller)), verdict);
      if (!isSame) {
        const world = { one, policies, halos };
        t.strictSame(
          reported(sliced.decide(one, caller)),
          verdict,
          JSON.stringify(world, undefined, 1),
        );
        return;
      }
      const kind = verdict.reasons[0]?.startsWith('p/') ? verdict.decision : verdict.reasons[0];
      const name = `${kind}`.replace(/:.*/s, '');
      kinds.set(name, (kinds.get(name) ?? 0) + 1);
    }
  }
  t.comment(JSON.stringify(Object.fromEntries(kinds)));
  const expected = ['allow', 'deny', 'evaluation_failed', 'no_policy_permits', 'request_invalid'];
  t.strictSame([...kinds.keys()].sort(), expected, 'each decision kind was compared');
});

const COMMON = 4;

/**
 * Builds policies shared by all agents, one per agent, and another per agent that no request
 * matches. Also exposes the engine's cache.
 */
function fleet(agents: number, common: number) {
  const each = (mark: string): Scope[] =>
    Array.from({ length: agents }, (_, agent) => [[`principal in Agent::"a${agent}"`], [mark]]);
  const scopes: Scope[] = [
    ...Array.from({ length: common }, () => [['principal is Agent']]),
    ...each('resource is Tool'),
    ...each('resource is Model'),
  ];
  const policies: ScopedPolicy[] = scopes.map((scope, number) => {
    const reach = { named: [], attributes: [], steps: 0 };
    return {
      id: `p${number}`,
      text: `${number}`,
      scope,
      observed: [],
      guards: [],
      isVariable: false,
      isPermit: true,
      reach,
    };
  });
  const held = new Map<string, number[]>();
  let made = 0;
  const slices = new Slices(policies, indexOf(scopes), (name, text) => {
    held.set(name, text === '' ? [] : text.split('\n').map(Number));
    if (text !== '') made += 1;
  });
  return {
    held,
    made: () => made,
    /** The indexes of the policies that the engine would evaluate for that agent. */
    ask: (agent: number): number[] | undefined => {
      const principal = { type: 'Agent', id: `a${agent}` };
      const other = { type: 'Tool', id: 't' };
      const marks = marksOfRequest({ principal, action: other, resource: other }, () => []);
      return held.get(slices.of(marks).name);
    },
    size: () => [...held.values()].reduce((sum, numbers) => sum + numbers.length, 0),
  };
}

t.test('with 10,000 per-agent policies, few are evaluated and the cache is bounded', async (t) => {
  const { ask, held, made, size } = fleet(10_000, COMMON);
  const isRight = (agent: number): boolean =>
    isDeepStrictEqual(ask(agent), [0, 1, 2, 3, COMMON + agent]);
  let most = 0;
  const wrong: number[] = [];
  for (let agent = 0; agent < 10_000; agent += 1) {
    wrong.push(...[agent, 0].filter((one) => !isRight(one)));
    most = Math.max(most, size());
  }
  t.equal(made(), 10_000, 'hot slices are built once');
  wrong.push(...[1, 9_999, 2].filter((one) => !isRight(one)));
  t.strictSame(wrong, [], 'including evicted slices');
  t.ok(most <= CACHED_POLICIES_MAX && most > CACHED_POLICIES_MAX / 2, `${most} policies cached`);
  t.ok(held.size <= CACHED_POLICIES_MAX / (COMMON + 2), `under ${held.size} names`);
});

t.test('with many large slices, the full policy set is evaluated instead', async (t) => {
  const { ask, made, size } = fleet(3_000, 1_000);
  const slicesMax = Math.floor(CACHED_POLICIES_MAX / 1_002);
  for (let agent = 0; agent < 100; agent += 1) {
    t.equal(ask(agent)?.length, agent < slicesMax ? 1_001 : 7_000, `agent ${agent}`);
  }
  t.equal(ask(0)?.length, 1_001, 'cached slices still work');
  t.equal(made(), slicesMax + 1);
  t.ok(size() <= CACHED_POLICIES_MAX + 7_000);
});

t.test('a policy is indexed under its most selective key', async (t) => {
  const scopes = ['a', 'b'].map((agent) => [
    ['action in Action::"call"'],
    [`principal in ${agent}`],
  ]);
  t.strictSame([...indexOf(scopes).keys()], ['principal in a', 'principal in b']);
});
