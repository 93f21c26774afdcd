/**
 * Requests in one equivalence class get the decision that each would get alone. `SEED` replays a
 * run, and `ROUNDS` is the number of random policies.
 */

import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import t from 'tap';
import { starterFiles } from '#apps/halo/init/policy-files.js';
import { localRequest } from '#coding-agents/hooks/requests.js';
import { shellCall } from '#coding-agents/shell/shell.js';
import { RequestClasses } from '#policy/engine/request-classes.js';
import { newEngine, openPolicy, type Policy } from '#policy/policy.js';
import type { PolicyRequest } from '#policy/request/request.js';
import { type CheckedPolicy, checkPolicy } from '#policy/validation/check-policy.js';
import type { ReportedVerdict } from '#policy/verdict.js';
import { reported } from '#policy/verdict.js';

const SEED = Number(process.env['SEED'] ?? Date.now() % 1_000_000);
const ROUNDS = Number(process.env['ROUNDS'] ?? 40);
t.comment(`seed ${SEED}`);

const CONTEXT = `{ caller?: { type: String, id: String }, n?: Long, m?: Long, b?: Bool,
  s?: String, u?: String, l?: Set<String>, r?: { n?: Long, s?: String } }`;
const TYPES = ['Agent', 'Tool', 'Deep', 'Plan'];
const APPLIES = `appliesTo {
  principal: [Agent, Tool, Deep], resource: [${TYPES.join()}], context: Asked }`;
const SCHEMA = `type Asked = ${CONTEXT};
entity Team;
entity Agent in [Team] { n?: Long, s?: String, to?: Tool, deep?: Deep };
entity Tool in [Team] { n?: Long, s?: String };
entity Deep in [Team] { n?: Long, to?: Agent, of?: Tool };
entity Plan enum ["i0", "i1"];
action group;
action one ${APPLIES};
action two in [group] ${APPLIES};
`;

const uid = fc
  .tuple(fc.constantFrom('Agent', 'Tool', 'Deep'), fc.nat(1))
  .map(([type, id]) => ({ type, uid: `${type}::"i${id}"` }));
const party = fc.constantFrom('principal', 'resource');
const number = fc.constantFrom(
  'context.n',
  'context.m',
  'context.r.n',
  'resource.n',
  'principal.n',
);
const text = fc.constantFrom('context.s', 'context.u', 'context.r.s', 'resource.s', 'principal.s');
const order = fc.constantFrom('<', '<=', '>', '>=', '==', '!=');
const equality = fc.constantFrom('==', '!=');
const pattern = fc.constantFrom('a*', '*b', 'a', '*', 'a*b', '*a*b*', 'a*a', '', '*1');
const atom: fc.Arbitrary<string> = fc
  .oneof(
    fc.tuple(number, order, fc.constantFrom('-1', '0', '2', '4')).map((parts) => parts.join(' ')),
    fc.tuple(fc.constantFrom('-1', '2'), order, number).map((parts) => parts.join(' ')),
    fc.tuple(text, equality, fc.constantFrom('"a"', '"b"', '""')).map((parts) => parts.join(' ')),
    fc.tuple(number, order, number).map((parts) => parts.join(' ')),
    fc.tuple(text, equality, text).map((parts) => parts.join(' ')),
    fc.tuple(text, pattern).map(([one, like]) => `${one} like "${like}"`),
    text.map((one) => `["a", "c"].contains(${one})`),
    // Overflows for some values.
    number.map((one) => `${one} + 9223372036854775805 > 2`),
    fc.constantFrom(
      'context has n',
      'context has r.n',
      'resource has s',
      'principal has to.s',
      'resource has to.n',
      'context.b',
      'context.l.contains("a")',
      'context.l.contains(context.s)',
      'context.l.containsAny(["b", "c"])',
      '["ab", ""].containsAny(context.l)',
      '["a", "b"].containsAll(context.l)',
      'context.l.isEmpty()',
      'context.caller.type == "gateway"',
      'context.caller.id == "g1"',
      'context.caller.id == context.u',
      'principal is Agent && resource is Agent && principal == resource',
      'principal is Tool && resource is Tool && principal in resource',
      'principal is Agent && resource is Tool && principal.to == resource',
      'principal.to.n > 1',
      'principal.deep.to.n > 1',
      'resource is Deep && principal is Agent && resource.to == principal',
      'resource is Deep && resource.to.n == 2',
      'resource.of.s == "a"',
      '{ n: 2, s: "a" } == {n: context.n, s: context.s }',
      'Tool::"i0" has n && Tool::"i0".n == 2',
      'Agent::"i1" has to && Agent::"i1".to has s && Agent::"i1".to.s == "a"',
      '(if context.b then principal else principal) is Agent',
    ),
    fc.tuple(party, uid).map(([one, { type, uid }]) => `${one} is ${type} && ${one} == ${uid}`),
    fc.tuple(uid, party).map(([{ type, uid }, one]) => `${one} is ${type} && ${uid} != ${one}`),
    fc.tuple(party, uid).map(([one, { type, uid }]) => `${one} is ${type} && ${one} in [${uid}]`),
    fc
      .tuple(party, uid)
      .map(([one, { type, uid }]) => `${one} is ${type} && [${uid}].contains(${one})`),
    party.map((one) => `${one} in Team::"t"`),
    party.map((one) => `${one} is Agent in Team::"t"`),
  )
  .map(guarded);

/** Adds the `has` guards that validation requires for optional attributes. */
function guarded(expression: string): string {
  const guards = new Set<string>();
  for (const [path] of expression.matchAll(
    /\b(?:context|principal|resource)(?:\.[a-z]+\b(?!\())+/g,
  )) {
    const names = path.split('.');
    for (let at = 1; at < names.length; at += 1) {
      guards.add(`${names.slice(0, at).join('.')} has ${names[at]}`);
    }
  }
  return `(${[...guards, expression].join(' && ')})`;
}

const condition = fc.oneof(
  { weight: 4, arbitrary: atom },
  fc.tuple(atom, fc.constantFrom('&&', '||'), atom).map((parts) => `(${parts.join(' ')})`),
  atom.map((one) => `!(${one})`),
  fc.tuple(atom, atom, atom).map(([a, b, c]) => `(if ${a} then ${b} else ${c})`),
);
const policy = fc
  .record({
    effect: fc.constantFrom('permit', 'permit', 'forbid'),
    principal: fc.constantFrom('principal', 'principal is Agent', 'principal == Agent::"i2"'),
    action: fc.constantFrom('action', 'action == Action::"one"', 'action in Action::"group"'),
    resource: fc.constantFrom('resource', 'resource is Tool', 'resource == Tool::"i2"'),
    when: fc.constantFrom('when', 'unless'),
    condition,
  })
  .map((one) => {
    const { effect, principal, action, resource, when } = one;
    return `${effect} (${principal}, ${action}, ${resource}) ${when} { ${one.condition} };`;
  });

const AGENT_ATTRS = [{}, { n: 2 }, { to: { __entity: { type: 'Tool', id: 'i3' } } }];
const halos = fc
  .record({ attrs: fc.constantFrom(...AGENT_ATTRS), isMember: fc.boolean(), tool: fc.boolean() })
  .map(({ attrs, isMember, tool }) => {
    const parents = isMember ? [{ type: 'Team', id: 't' }] : [];
    return JSON.stringify({
      version: 1,
      principals: [{ type: 'Agent', id: 'i2', attrs, parents }],
      resources: tool ? [{ type: 'Tool', id: 'i4', attrs: { n: 2, s: 'a' } }] : [],
    });
  });

const numbers = fc.constantFrom(-2, -1, 0, 1, 2, 3, 4, 5);
const texts = fc.constantFrom('', 'a', 'ab', 'b', 'c', 'g1');
const someText = fc.record({ n: numbers, s: texts }, { requiredKeys: [] });
const reference = fc.nat(5).map((id) => `i${id}`);
const context = fc.record(
  {
    n: numbers,
    m: numbers,
    s: texts,
    u: texts,
    b: fc.boolean(),
    r: someText,
    l: fc.uniqueArray(texts, { maxLength: 2 }),
  },
  { requiredKeys: [] },
);
const attributes: Readonly<Record<string, fc.Arbitrary<object>>> = {
  Tool: someText,
  Deep: fc.oneof(
    reference.map((id) => ({ to: { type: 'Agent', id } })),
    reference.map((id) => ({ of: { type: 'Tool', id }, n: 2 })),
  ),
};
const resource = fc
  .record({ type: fc.constantFrom('Tool', 'Tool', ...TYPES), id: reference, isBare: fc.boolean() })
  .chain(({ type, id, isBare }) => {
    const attrs = (isBare ? undefined : attributes[type]) ?? fc.constant({});
    return attrs.map((some) => ({ type, id, attrs: some }));
  });
const anyRequest = fc.record({
  principal: fc.record({ type: fc.constantFrom('Agent', 'Agent', 'Tool', 'Deep'), id: reference }),
  action: fc.constantFrom('one', 'two'),
  resource,
  context: fc.oneof(
    { weight: 49, arbitrary: context },
    fc.constantFrom({ n: 'a' }, { n: 1.5 }, { none: 1 }, { s: null }),
  ),
});
/** Requests that differ from a few base requests in a value or two, like those of one class. */
const alike = fc
  .tuple(
    fc.array(anyRequest, { minLength: 4, maxLength: 4 }),
    fc.array(fc.tuple(fc.nat(3), fc.constantFrom('principal', 'resource', 'context'), anyRequest), {
      minLength: 150,
      maxLength: 150,
    }),
  )
  .map(([bases, others]) =>
    others.map(([number, field, other]) => {
      const base = bases[number] as (typeof bases)[number];
      const changed = field === 'context' ? { ...base.context, ...other.context } : other[field];
      return { ...base, [field]: changed } as PolicyRequest;
    }),
  );
const caller = fc.record({
  type: fc.constantFrom('gateway', 'device'),
  id: fc.constantFrom('g1', 'g2'),
});

/** Opens the policy with a counter of engine calls. */
function opened(checked: CheckedPolicy): { readonly policy: Policy; readonly asked: () => number } {
  const engine = newEngine();
  let count = 0;
  const counting = new Proxy(engine, {
    get: (cedar, name, receiver) => {
      if (name === 'statefulIsAuthorized') count += 1;
      return Reflect.get(cedar, name, receiver);
    },
  });
  const { policy, issues } = openPolicy(checked, counting);
  if (policy === undefined) throw new Error(JSON.stringify(issues));
  return { policy, asked: () => count };
}

/** The same policy with request classes disabled. */
function withoutClasses(checked: CheckedPolicy): CheckedPolicy {
  if (checked.ready === undefined) throw new Error(JSON.stringify(checked.issues));
  const actions = { ...checked.ready.actions, plainContexts: new Set<string>() };
  return { ...checked, ready: { ...checked.ready, actions } };
}

/** Drops error details, because the engine reports an arbitrary one of several errors. */
function plain({ decision, reasons }: ReportedVerdict): ReportedVerdict {
  return { decision, reasons: reasons.map((reason) => reason.replace(/: .*/s, ':')) };
}

t.test('a class gives each request the decision that it would get alone', async (t) => {
  const worlds = fc.record({
    policies: fc.array(policy, { minLength: 1, maxLength: 5 }),
    halos,
    requests: alike,
    callers: fc.array(caller, { minLength: 150, maxLength: 150 }),
  });
  const kinds = new Map<string, number>();
  let all = 0;
  let alone = 0;
  let refused = 0;
  for (const { policies, halos, requests, callers } of await fc.sample(worlds, {
    seed: SEED,
    numRuns: ROUNDS,
  })) {
    const checked = checkPolicy([
      { name: 'schema.cedarschema', text: SCHEMA },
      { name: 'p.cedar', text: policies.join('\n') },
      { name: 'halos.yaml', text: halos },
    ]);
    if (checked.ready === undefined) {
      refused += 1;
      if (process.env.WHY) console.error(checked.issues[0]?.message, policies);
      continue;
    }
    const withClasses = opened(checked);
    const perRequest = opened(withoutClasses(checked));
    for (const [number, one] of requests.entries()) {
      const by = callers[number] ?? { type: 'gateway', id: 'g1' };
      const verdict = plain(reported(perRequest.policy.decide(one, by)));
      const classVerdict = plain(reported(withClasses.policy.decide(one, by)));
      if (!isDeepStrictEqual(classVerdict, verdict)) {
        t.strictSame(
          classVerdict,
          verdict,
          JSON.stringify({ one, by, policies, halos }, undefined, 1),
        );
        return;
      }
      const name = `${verdict.reasons[0]}`.replace(/[/:].*/s, '');
      kinds.set(`${verdict.decision} ${name}`, (kinds.get(`${verdict.decision} ${name}`) ?? 0) + 1);
    }
    all += withClasses.asked();
    alone += perRequest.asked();
  }
  t.comment(JSON.stringify({ all, alone, refused, ...Object.fromEntries(kinds) }));
  t.ok(kinds.size >= 4, 'each decision kind was compared');
  t.ok(all < alone * 0.9, `${all} engine calls instead of ${alone}`);
});

t.test('a class follows the engine for every short pattern and text', async (t) => {
  const words = (letters: readonly string[], length: number): string[] =>
    length === 0
      ? ['']
      : ['', ...letters.flatMap((one) => words(letters, length - 1).map((rest) => one + rest))];
  const all = words(['a', '😀', '*', '\\*'], 3).concat('a*a*a', '*aa*aa', '*a*😀*a*');
  const texts = words(['a', '😀', '*'], 4);
  const engine = newEngine();
  for (const pattern of all) {
    const text = `permit (principal is Agent, action, resource is Tool)
      when { context has s && context.s like "${pattern}" };`;
    const files = { 'schema.cedarschema': SCHEMA, 'p.cedar': text };
    const checked = checkPolicy(Object.entries(files).map(([name, text]) => ({ name, text })));
    const allowedBy = (one: CheckedPolicy): string[] => {
      const { policy } = openPolicy(one, engine);
      const request = { principal: { type: 'Agent', id: 'a' }, action: 'one' };
      return texts.filter((s) => {
        const whole = { ...request, resource: { type: 'Tool', id: 't' }, context: { s } };
        return policy?.decide(whole, { type: 'gateway', id: 'g1' }).result === 'allow';
      });
    };
    const expected = allowedBy(withoutClasses(checked));
    if (expected.length === 0 || !isDeepStrictEqual(allowedBy(checked), expected)) t.fail(pattern);
  }
  t.pass(`${all.length} patterns`);
});

t.test('the starter policy evaluates ordinary commands once for each class', async (t) => {
  const { policy, asked } = opened(
    checkPolicy(starterFiles().map(([name, text]) => ({ name, text }))),
  );
  const workspace = { home: '/h', directory: '/h/p', realPath: String, exists: () => false };
  const decide = (command: string): string[] =>
    shellCall(command, workspace).actions.map((action) => {
      const request = localRequest({ type: 'Agent', id: 'claude-code' }, action, '/h/p');
      return policy.decide(request, { type: 'device', id: 'd' }).result;
    });
  decide('git diff src/a.ts | head -n 5');
  const before = asked();
  t.notOk(decide('git diff lib/b.ts | head -n 7').includes('deny'));
  t.equal(asked(), before);
  t.ok(decide('git diff ~/.aws/b.ts | head -n 7').includes('deny'));
});

t.test('one request’s error is not reused for another', async (t) => {
  const { policy } = opened(
    checkPolicy([
      { name: 'schema.cedarschema', text: SCHEMA },
      { name: 'p.cedar', text: 'permit (principal is Agent, action, resource is Tool);' },
    ]),
  );
  const by = { type: 'gateway', id: 'g1' };
  for (const l of [
    ['a', 1],
    ['a', 'a', 1],
  ]) {
    const { reasons } = reported(
      policy.decide(
        {
          principal: { type: 'Agent', id: 'a' },
          action: 'one',
          context: { l },
          resource: { type: 'Tool', id: 't' },
        },
        by,
      ),
    );
    t.match(reasons.join(), new RegExp(`context.l.${l.length - 1}. must be text`));
  }
});

t.test('similar requests that a policy distinguishes get different decisions', async (t) => {
  const agent = { type: 'Agent', id: 'a' };
  const tool = { type: 'Tool', id: 't', attrs: { s: 'a' } };
  const of = { action: 'one', context: {} };
  const ofSets = [
    'context.l.contains("a")',
    'context.l.containsAny(["a", "z"])',
    '["a", "z"].containsAny(context.l)',
    '["a", "b"].containsAll(context.l)',
  ].map((condition): [string, PolicyRequest, PolicyRequest] => [
    `permit (principal is Agent, action, resource) when { context has l && ${condition} };`,
    { ...of, principal: agent, resource: tool, context: { l: ['b', 'a'] } },
    { ...of, principal: agent, resource: tool, context: { l: ['b', 'c'] } },
  ]);
  const pairs: readonly [string, PolicyRequest, PolicyRequest][] = [
    ...ofSets,
    [
      `permit (principal is Agent, action, resource)
       when { resource has to && resource.to == principal };`,
      { ...of, principal: agent, resource: { type: 'Deep', id: 'd', attrs: { to: agent } } },
      {
        ...of,
        principal: { type: 'Agent', id: 'b' },
        resource: { type: 'Deep', id: 'd', attrs: { to: agent } },
      },
    ],
    [
      `permit (principal is Tool, action, resource is Tool)
       when { (if context has b && context.b then resource else principal) has s };`,
      { ...of, principal: { type: 'Tool', id: 'p' }, resource: tool, context: { b: true } },
      { ...of, principal: { type: 'Tool', id: 'p' }, resource: tool, context: { b: false } },
    ],
    [
      `permit (principal is Agent, action, resource is Tool)
       when { Tool::"t" has s && Tool::"t".s == "a" };`,
      { ...of, principal: agent, resource: tool },
      { ...of, principal: agent, resource: { ...tool, attrs: { s: 'b' } } },
    ],
    [
      `permit (principal is Agent, action, resource is Tool)
       when { principal has to.s && principal.to.s == "a" };`,
      { ...of, principal: { type: 'Agent', id: 'declared' }, resource: tool },
      {
        ...of,
        principal: { type: 'Agent', id: 'declared' },
        resource: { ...tool, attrs: { s: 'b' } },
      },
    ],
  ];
  const halos = `{ version: 1, principals: [
    { type: Agent, id: declared, attrs: { to: { __entity: { type: Tool, id: t } } } }] }`;
  for (const [text, allowed, denied] of pairs) {
    const { policy } = opened(
      checkPolicy([
        { name: 'schema.cedarschema', text: SCHEMA },
        { name: 'p.cedar', text },
        { name: 'halos.yaml', text: halos },
      ]),
    );
    const by = { type: 'gateway', id: 'g1' };
    const decisions = [allowed, denied].map((one) => policy.decide(one, by).result);
    t.strictSame(decisions, ['allow', 'deny'], text);
  }
});

t.test('an action is not taken for one of another namespace', async (t) => {
  const schema = `entity Agent; entity Tool;
    action "Action::a" appliesTo { principal: Agent, resource: Tool, context: { of?: Agent } };
    namespace Action {
      action a appliesTo { principal: Agent, resource: Tool, context: { of?: String } };
    }`;
  const text = `permit (principal is Agent, action == Action::"Action::a", resource)
    when { context has of && context.of == principal };`;
  const { policy } = opened(
    checkPolicy([
      { name: 'schema.cedarschema', text: schema },
      { name: 'p.cedar', text },
    ]),
  );
  const decisions = ['a', 'b'].map((id) =>
    reported(
      policy.decide(
        {
          principal: { type: 'Agent', id },
          action: 'Action::a',
          resource: { type: 'Tool', id: 't' },
          context: { of: { type: 'Agent', id: 'a' } },
        },
        { type: 'gateway', id: 'g1' },
      ),
    ),
  );
  t.strictSame(
    decisions.map(({ decision }) => decision),
    ['allow', 'deny'],
  );
});

t.test('the cache of request kinds does not grow with undeclared IDs', async (t) => {
  const { ready } = checkPolicy([
    { name: 'schema.cedarschema', text: SCHEMA },
    { name: 'p.cedar', text: 'permit (principal is Agent, action, resource is Tool);' },
    { name: 'halos.yaml', text: '{ version: 1, principals: [{ type: Agent, id: declared }] }' },
  ]);
  if (ready === undefined) throw new Error('The policy is refused.');
  let lookups = 0;
  const classes = new RequestClasses(ready, () => {
    lookups += 1;
    return new Set(['principal is Agent', 'resource is Tool']);
  });
  const classOf = (type: string, id: string): unknown =>
    classes.of({
      principal: { type, id },
      action: { type: 'Action', id: 'one' },
      resource: { type: 'Tool', id: 't' },
      attrs: {},
      context: { n: 1 },
    });
  t.equal(classOf('Unknown', 'a'), undefined, 'a type that the schema does not have');
  t.equal(classOf('Plan', 'none'), undefined, 'an id that its enumeration does not have');
  t.equal(lookups, 0);
  t.strictSame(classOf('Agent', 'a'), classOf('Agent', 'b'));
  t.equal(lookups, 1, 'unnamed agents share a class');
  classOf('Agent', 'declared');
  classOf('Agent', 'a');
  t.equal(lookups, 2, 'a named agent has its own');
});

t.test('policies with too many comparisons are evaluated for each request', async (t) => {
  const by = { type: 'gateway', id: 'g1' };
  const engineCalls = (literals: number): number => {
    const all = Array.from({ length: literals }, (_, literal) => literal);
    const scope = 'permit (principal is Agent, action, resource is Tool)';
    const { policy, asked } = opened(
      checkPolicy([
        { name: 'schema.cedarschema', text: SCHEMA },
        {
          name: 'p.cedar',
          text: `${scope} when { context has n && [${all.join()}].contains(context.n) };`,
        },
      ]),
    );
    for (const n of [10_000, 10_001, 10_002]) {
      const principal = { type: 'Agent', id: 'a' };
      const resource = { type: 'Tool', id: 't' };
      reported(policy.decide({ principal, action: 'one', resource, context: { n } }, by));
    }
    return asked();
  };
  t.equal(engineCalls(1_999), 1);
  t.equal(engineCalls(2_000), 3);
});

t.test('the time distinguishes requests only if a policy reads it', async (t) => {
  const schema = `entity Agent; entity Tool;
type When = { now: datetime, hour: Long };
action plain appliesTo { principal: Agent, resource: Tool, context: When };
action entity appliesTo { principal: Agent, resource: Tool,
  context: { now: datetime, hour: Long, by: Agent } };`;
  const engineCalls = (action: string, condition: string): number[] => {
    const text = `permit (principal is Agent, action, resource) when { ${condition} };`;
    const files = { 'schema.cedarschema': schema, 'p.cedar': text };
    const { policy, asked } = opened(
      checkPolicy(Object.entries(files).map(([name, text]) => ({ name, text }))),
    );
    return [0, 999, 1_000, 3_600_000].map((atMs) => {
      const context = action === 'plain' ? {} : { by: { type: 'Agent', id: 'b' } };
      const principal = { type: 'Agent', id: 'a' };
      const resource = { type: 'Tool', id: 't' };
      const request = { principal, action, resource, context };
      t.equal(policy.decide(request, { type: 'gateway', id: 'g1' }, atMs).result, 'allow');
      return asked();
    });
  };
  for (const action of ['plain', 'entity']) {
    t.strictSame(engineCalls(action, 'principal != Agent::"z"').slice(0, 3), [1, 1, 1], action);
    t.strictSame(engineCalls(action, 'context.now < datetime("2026-01-01")'), [1, 1, 2, 3], action);
  }
  t.strictSame(engineCalls('plain', 'context.hour < 20'), [1, 1, 1, 1]);
});
