/** Policy loading, validation and evaluation. */

import t from 'tap';
import { acceptPolicy, type Policy } from '#policy/policy.js';
import type { PolicyRequest } from '#policy/request/request.js';
import { policyDigest } from '#policy/validation/check-policy.js';
import { reported } from '#policy/verdict.js';
import { containing, matches } from '../fixtures/match.js';
import { HALOS, POLICIES, policyFiles, SCHEMA } from '../fixtures/policy-files.js';

const gateway = { type: 'gateway', id: 'gw_1' };

function accepted(changes?: Readonly<Record<string, string | undefined>>): Policy {
  const { policy, issues } = acceptPolicy(policyFiles(changes));
  if (policy === undefined) throw new Error(JSON.stringify(issues));
  return policy;
}

function request(changes: Partial<PolicyRequest> = {}): PolicyRequest {
  return {
    principal: { type: 'Agent', id: 'a' },
    action: 'tool:call',
    resource: { type: 'Tool', id: 'search' },
    ...changes,
  };
}

/** The error codes, each with its position. */
function errors(changes: Readonly<Record<string, string | undefined>>): string[] {
  return acceptPolicy(policyFiles(changes))
    .issues.filter(({ severity }) => severity === 'error')
    .map(({ code, file, line, column }) => `${code} ${file}:${line}:${column}`);
}

t.test('permits, forbids, approvals and the default deny decide requests', async (t) => {
  const policy = accepted();
  t.equal(policy.approvalTtlMs, 1_800_000);
  t.strictSame(reported(policy.decide(request(), gateway)), {
    decision: 'allow',
    reasons: ['agents-call-tools'],
  });
  t.strictSame(reported(policy.decide(request({ context: { amount: 500 } }), gateway)), {
    decision: 'needs_approval',
    reasons: ['dear-calls'],
  });
  t.strictSame(
    reported(policy.decide(request({ principal: { type: 'User', id: 'u' } }), gateway)),
    {
      decision: 'deny',
      reasons: ['no_policy_permits'],
    },
  );
});

t.test('approval is needed if any matching permit requires it', async (t) => {
  const broad = `${POLICIES}\n@id("all") permit (principal is Agent, action, resource is Tool);`;
  const policy = accepted({ 'agents.cedar': broad });
  t.equal(policy.decide(request({ context: { amount: 500 } }), gateway).result, 'needs_approval');
});

t.test('actions of a namespace are found by their ids, or by their full names', async (t) => {
  const schema = `namespace Acme {
  entity Agent; entity Tool;
  action call appliesTo {
    principal: [Agent], resource: [Tool], context: { caller: { type: String, id: String } }
  };
}`;
  const permit = `@id("ok")
permit (principal is Acme::Agent, action == Acme::Action::"call", resource)
when { context.caller.type == "gateway" };`;
  const files = { 'schema.cedarschema': schema, 'agents.cedar': permit, 'halos.yaml': undefined };
  const policy = accepted(files);
  const principal = { type: 'Acme::Agent', id: 'a' };
  const resource = { type: 'Acme::Tool', id: 't' };
  for (const action of ['call', 'Acme::Action::"call"']) {
    t.equal(policy.decide({ principal, action, resource }, gateway).result, 'allow', action);
  }
  for (const action of ['Action::"call"', 'other', '']) {
    t.equal(policy.decide({ principal, action, resource }, gateway).result, 'deny', action);
  }
});

t.test('the server sets context.caller, not the request', async (t) => {
  const policy = accepted();
  const context = { env: 'prod', caller: { type: 'gateway', id: 'mine' } };
  t.equal(policy.decide(request({ context }), gateway).result, 'allow');
  t.strictSame(reported(policy.decide(request({ context }), { type: 'device', id: 'dev_1' })), {
    decision: 'deny',
    reasons: ['not-in-prod'],
  });
});

t.test('context.caller works through a schema’s type aliases', async (t) => {
  const context = '{ caller: { type: String, id: String }, amount?: Long, env?: String }';
  t.ok(SCHEMA.includes(context));
  const schemas = [
    `type Asked = ${context};\n${SCHEMA.replace(context, 'Asked')}`,
    `namespace Of { type Name = __cedar::String; type Who = { type: Name, id: String }; }
     type Caller = Of::Who;
     ${SCHEMA.replace('{ type: String, id: String }', 'Caller')}`,
  ];
  for (const schema of schemas) {
    const policy = accepted({ 'schema.cedarschema': schema });
    const input = request({ context: { env: 'prod', caller: gateway } });
    t.equal(policy.decide(input, gateway).result, 'allow');
    t.equal(policy.decide(input, { type: 'device', id: 'dev_1' }).result, 'deny');
  }
});

t.test('resource attributes in halos.yaml override the caller’s', async (t) => {
  const policy = accepted();
  const resource = { type: 'Tool', id: 'wipe', attrs: { tier: 'open' } };
  t.strictSame(reported(policy.decide(request({ resource }), gateway)).reasons, [
    'restricted-tools',
  ]);
  const principal = { type: 'Agent', id: 'builder' };
  t.equal(policy.decide(request({ resource, principal }), gateway).result, 'allow', 'its parents');
  const supplied = { type: 'Tool', id: 'other', attrs: { tier: 'restricted' } };
  t.equal(policy.decide(request({ resource: supplied }), gateway).result, 'deny');
});

t.test('a request that does not fit the schema is denied', async (t) => {
  const policy = accepted();
  for (const changes of [
    { action: 'tool:unknown' },
    { principal: { type: 'Robot', id: 'r' } },
    { context: { amount: '500' } },
    { context: { env: 7 } },
    { context: { other: 1 } },
    { resource: { type: 'Tool', id: 't', attrs: { tier: 1 } } },
    { resource: { type: 'Tool', id: 't', attrs: { colour: 'red' } } },
  ]) {
    const { decision, reasons } = reported(policy.decide(request(changes), gateway));
    t.equal(decision, 'deny', JSON.stringify(changes));
    t.match(reasons[0], /^request_invalid/);
  }
});

t.test('an undeclared entity has no attributes and is in only itself', async (t) => {
  const forbids = (condition: string): string =>
    reported(
      accepted({
        'agents.cedar': POLICIES,
        'no.cedar': `@id("no") forbid (principal, action, resource) when { ${condition} };`,
      }).decide(request(), gateway),
    ).reasons[0] ?? '';
  t.equal(forbids('resource has tier || principal has team'), 'agents-call-tools');
  t.equal(forbids('principal in Team::"sre"'), 'agents-call-tools');
  t.equal(forbids('principal in Agent::"a" && resource == Tool::"search"'), 'no');
});

t.test('an entity without a required attribute is denied', async (t) => {
  const demands = (type: string): string =>
    reported(
      accepted({
        'schema.cedarschema': SCHEMA.replace(
          'entity Tool { owner?: String, tier?: String };',
          type,
        ),
      }).decide(request(), gateway),
    ).reasons[0] ?? '';
  t.equal(demands('entity Tool { owner?: String, tier?: String } tags Long;'), 'agents-call-tools');
  t.match(demands('entity Tool { owner: String, tier?: String };'), /^request_invalid: /);
});

t.test('a cached decision is reused only for an identical request', async (t) => {
  const policy = accepted({
    'agents.cedar': `@id("one") permit (
      principal == Agent::"a", action == Action::"tool:call", resource == Tool::"search"
    ) unless { resource has tier || context has env || context.caller.id != "gw_1" };`,
  });
  const supplied = { type: 'Tool', id: 'search', attrs: { tier: 'low' } };
  const others: [Partial<PolicyRequest>, typeof gateway][] = [
    [{ principal: { type: 'Agent', id: 'b' } }, gateway],
    [{ principal: { type: 'User', id: 'a' } }, gateway],
    [{ resource: { type: 'Tool', id: 'else' } }, gateway],
    [{ resource: supplied }, gateway],
    [{ context: { env: 'test' } }, gateway],
    [{ action: 'tool:unknown' }, gateway],
    [{}, { type: 'gateway', id: 'gw_2' }],
  ];
  for (let round = 0; round < 2; round += 1) {
    t.equal(policy.decide(request(), gateway).result, 'allow');
    for (const [changes, caller] of others) {
      t.equal(policy.decide(request(changes), caller).result, 'deny', JSON.stringify(changes));
    }
  }
});

t.test('an evaluation error denies the request, even in a forbid', async (t) => {
  const overflow = `@id("sum") forbid (principal is Agent, action == Action::"tool:call", resource)
when { context has amount && context.amount + 9223372036854775807 > 0 };`;
  const policy = accepted({ 'more.cedar': overflow });
  const { decision, reasons } = reported(
    policy.decide(request({ context: { amount: 5 } }), gateway),
  );
  t.equal(decision, 'deny');
  t.strictSame(reasons, ['evaluation_failed:sum']);
});

t.test('entities that a policy reaches only through attributes are loaded', async (t) => {
  const policy = accepted({
    'schema.cedarschema': `entity User { suspended?: Bool }; entity Tool;
entity Agent { owner?: User };
action call appliesTo { principal: [Agent], resource: [Tool],
  context: { from?: { type: String, id: String, owner?: User } } };`,
    'agents.cedar': `@id("all") permit (principal is Agent, action, resource);
@id("owner") forbid (principal, action, resource) when { principal has owner.suspended };
@id("from") forbid (principal, action, resource) when { context has from.owner.suspended };`,
    'halos.yaml': `principals:
  - { type: User, id: bob, attrs: { suspended: true } }
  - { type: Agent, id: of-bob, attrs: { owner: { type: User, id: bob } } }`,
  });
  const from = { type: 'User', id: 'x', owner: { type: 'User', id: 'Bob' } };
  const input = request({ action: 'call', principal: { type: 'Agent', id: 'of-bob' } });
  t.strictSame(reported(policy.decide(input, gateway)).reasons, ['owner']);
  const named = request({ action: 'call', context: { from } });
  t.strictSame(reported(policy.decide(named, gateway)).reasons, ['from']);
});

t.test('action groups that a policy names are loaded for each request', async (t) => {
  const policy = accepted({
    'schema.cedarschema': `entity Agent; entity Tool; action all; action other in [all];
action call appliesTo { principal: [Agent], resource: [Tool], context: { n: Long } };`,
    'agents.cedar': `permit (principal is Agent, action, resource)
when { Action::"other" in Action::"all" && context.n + 1 < 9 };`,
    'halos.yaml': undefined,
  });
  for (const n of [1, 2]) {
    t.equal(policy.decide(request({ action: 'call', context: { n } }), gateway).result, 'allow');
  }
});

t.test('annotations are ignored, except for near misses of @approval', async (t) => {
  const outcomeWith = (annotation: string) =>
    acceptPolicy(
      policyFiles({ 'x.cedar': `${annotation} permit (principal is Agent, action, resource);` }),
    );
  for (const annotation of [
    '@incident("INC-7")',
    '@controls("SOC2 CC6.1")',
    '@approved_by("ann")',
    '@advice',
    '@removal("2027")',
  ]) {
    t.ok(outcomeWith(annotation).policy, annotation);
  }
  for (const name of [
    'Approval',
    'aproval',
    'approve',
    'approved',
    'needs_approval',
    'approvals',
  ]) {
    const { policy, issues } = outcomeWith(`@${name}("required")`);
    t.notOk(policy, name);
    matches(
      t,
      issues[0]?.message,
      containing(`@${name} does not request approval: use @approval("required")`),
    );
  }
});

t.test('a device may request decisions only for its own principals', async (t) => {
  const policy = accepted();
  const device = { id: 'dev_1', user: 'alice' };
  const own = (type: string, id: string): boolean => policy.isOwn({ type, id }, device);
  t.ok(own('Device', 'dev_1') && own('Acme::Device', 'dev_1') && own('User', 'alice'));
  t.ok(own('Agent', 'builder'), 'of its user');
  t.ok(own('Agent', 'sensor'), 'of the device itself');
  t.notOk(own('Device', 'dev_2') || own('User', 'bob') || own('Agent', 'dev_1'));
  t.notOk(policy.isOwn({ type: 'Agent', id: 'sensor' }, { id: 'dev_2', user: 'alice' }));
});

const FAULTS: ReadonlyArray<[string, Readonly<Record<string, string | undefined>>, string]> = [
  ['no schema', { 'schema.cedarschema': undefined }, 'file_invalid schema.cedarschema:1:1'],
  ['no policies', { 'agents.cedar': undefined }, 'file_invalid *.cedar:1:1'],
  ['a slip', { 'x.cedar': '\npermit (principal,\n action resource);' }, 'syntax x.cedar:3:9'],
  [
    'a policy that only the engine sees',
    { 'x.cedar': '// no\rforbid (principal, action, resource);' },
    'syntax x.cedar:1:1',
  ],
  ['a schema that is none', { 'schema.cedarschema': 'entity;' }, 'syntax schema.cedarschema:1:7'],
  [
    'an unknown type, behind letters of several bytes',
    { 'x.cedar': '// ä€\npermit (principal is Foo, action, resource is Tool);' },
    'entity_type_unknown x.cedar:2:22',
  ],
  [
    'an unknown attribute',
    {
      'x.cedar':
        'permit (principal is Agent, action, resource is Tool)\nwhen { resource.nothing };',
    },
    'schema_violation x.cedar:2:8',
  ],
  [
    'a permit for everybody to everything',
    { 'x.cedar': '@id("a") permit (principal, action, resource) when { context has amount };' },
    'permit_unconditional x.cedar:1:1',
  ],
  [
    'an approval on a forbid',
    { 'x.cedar': '\n @approval("required") forbid (principal is Agent, action, resource);' },
    'approval_on_forbid x.cedar:2:2',
  ],
  [
    'an approval that is none',
    { 'x.cedar': '@approval("maybe") permit (principal is Agent, action, resource);' },
    'approval_unknown x.cedar:1:1',
  ],
  [
    'a slip in the annotation',
    { 'x.cedar': '@aproval("required") permit (principal is Agent, action, resource);' },
    'approval_misspelt x.cedar:1:1',
  ],
  [
    'an id twice',
    { 'x.cedar': '@id("dear-calls") permit (principal is Agent, action, resource);' },
    'id_invalid x.cedar:1:1',
  ],
  [
    'a user whom nobody can be',
    { 'x.cedar': 'forbid (principal == User::"Ann", action, resource);' },
    'user_misspelt x.cedar:1:1',
  ],
  [
    'such a user in a condition',
    { 'x.cedar': '\nforbid (principal, action, resource) when { principal in [User::"ANN"] };' },
    'user_misspelt x.cedar:2:1',
  ],
  [
    'a template',
    { 'x.cedar': 'permit (principal == ?principal, action, resource);' },
    'template x.cedar:1:1',
  ],
  [
    'a forbid that never applies',
    { 'x.cedar': 'forbid (principal is Agent, action, resource is Tool) when { false };' },
    'forbid_never_applies x.cedar:1:1',
  ],
  [
    'a caller of another shape',
    { 'schema.cedarschema': SCHEMA.replace('type: String, id: String', 'id: String') },
    'schema_violation agents.cedar:13:52',
  ],
  ['an unknown key', { 'halos.yaml': `${HALOS}colour: red\n` }, 'halos_invalid halos.yaml:16:1'],
  [
    'an unknown key of an entity',
    { 'halos.yaml': 'version: 1\nresources:\n  - type: Tool\n    id: x\n    atrs: {}\n' },
    'halos_invalid halos.yaml:5:5',
  ],
  [
    'an entity of a type that the schema does not have',
    { 'halos.yaml': 'resources:\n  - {type: Toool, id: x}\n' },
    'halos_invalid halos.yaml:2:5',
  ],
  [
    'an attribute that the schema does not have',
    { 'halos.yaml': 'resources:\n  - {type: Tool, id: x, attrs: {teir: a}}\n' },
    'halos_invalid halos.yaml:2:5',
  ],
  [
    'an attribute of another type',
    {
      'halos.yaml':
        'resources:\n  - {type: Tool, id: a}\n  - {type: Tool, id: x, attrs: {tier: 7}}\n',
    },
    'halos_invalid halos.yaml:3:5',
  ],
  [
    'a parent of a type that the schema does not allow',
    { 'halos.yaml': 'principals:\n  - {type: Agent, id: x, parents: [{type: Tool, id: t}]}\n' },
    'halos_invalid halos.yaml:2:5',
  ],
  [
    'parents that are a cycle',
    {
      'schema.cedarschema': SCHEMA.replace('entity Team;', 'entity Team in [Team];'),
      'halos.yaml': `principals:
  - {type: Agent, id: out, parents: [{type: Team, id: a}]}
  - {type: Team, id: a, parents: [{type: Team, id: b}]}
  - {type: Team, id: b, parents: [{type: Team, id: a}]}
`,
    },
    'halos_invalid halos.yaml:4:5',
  ],
  [
    'more parents than anybody decides with',
    {
      'halos.yaml': `principals:
  - type: Agent
    id: x
    parents: [${Array.from({ length: 65 }, (_, i) => `{type: Team, id: t${i}}`).join(', ')}]
`,
    },
    'halos_invalid halos.yaml:2:5',
  ],
  [
    'an alias',
    {
      'halos.yaml': `resources:
  - {type: Tool, id: a, attrs: {tier: &t x}}
  - {type: Tool, id: b, attrs: {tier: *t }}
`,
    },
    'halos_invalid halos.yaml:3:39',
  ],
  [
    'a tag that means nothing',
    { 'halos.yaml': 'resources:\n  - {type: Tool, id: !it x}\n' },
    'halos_invalid halos.yaml:2:22',
  ],
  [
    'a number that is rounded',
    { 'halos.yaml': 'resources:\n  - {type: Tool, id: x, attrs: {tier: 9007199254740993}}\n' },
    'halos_invalid halos.yaml:2:39',
  ],
  ['no YAML', { 'halos.yaml': 'version: [1\n' }, 'halos_invalid halos.yaml:2:1'],
  ['a wrong time', { 'halos.yaml': 'approvals: { ttl: 1y }' }, 'halos_invalid halos.yaml:1:19'],
  [
    'one entity twice',
    { 'halos.yaml': 'resources:\n  - {type: T, id: x}\n  - {type: T, id: x}\n' },
    'halos_invalid halos.yaml:3:5',
  ],
];
t.test('each error has its file, line and column', async (t) => {
  for (const [what, changes, expected] of FAULTS) {
    const found = errors(changes);
    t.ok(found.includes(expected), `${what}: ${found.join(', ')}`);
    t.equal(acceptPolicy(policyFiles(changes)).policy, undefined, `${what} is rejected`);
  }
});

t.test('an extremely nested file is rejected with a short list of errors', async (t) => {
  const found = errors({ 'halos.yaml': '['.repeat(100_000) });
  t.ok(found.length > 0 && found.length <= 20);
  t.match(found[0], /^halos_invalid halos\.yaml:1:/);
});

t.test('policy positions are correct despite comments, strings and many policies', async (t) => {
  const one = (id: number): string => `// "permit" ${id};
permit (principal == Agent::"a${id}", action, // ;
  resource is Tool) when { "a;\\"//b" == "a;\\"//b" };`;
  const many = `/${'/ä'.repeat(9)}\n${Array.from({ length: 25 }, (_, id) => one(id)).join(' ')}`;
  const policy = accepted({ 'agents.cedar': many });
  t.equal(policy.policies, 25);
  for (const id of [0, 2, 10, 24]) {
    const { reasons } = reported(
      policy.decide(request({ principal: { type: 'Agent', id: `a${id}` } }), gateway),
    );
    t.strictSame(reasons, [`agents/${id + 1}`]);
  }
  const plain = 'permit (principal, action, resource);';
  const found = errors({ 'x.cedar': `// ${plain}\n@id("a") ${plain}\n${plain} ${plain}` });
  t.strictSame(
    found.map((error) => error.replace('permit_unconditional ', '')),
    ['x.cedar:2:1', 'x.cedar:3:1', 'x.cedar:3:39'],
  );
});

t.test('a condition that always holds counts as no condition', async (t) => {
  const codes = (effect: string, conditions: string): string[] =>
    errors({ 'x.cedar': `${effect} (principal, action, resource) ${conditions};` }).map(
      (found) => found.split(' ')[0] ?? '',
    );
  for (const conditions of [
    '',
    'when { true }',
    'unless { false }',
    'when { principal == principal }',
    'when { resource == resource } unless { resource != resource }',
    'when { principal in principal }',
    'when { principal in [resource, principal] }',
    'when { [principal].contains(principal) }',
    'when { principal == User::"ann" || true }',
    'when { principal == User::"ann" || principal != User::"ann" }',
    'when { resource has tier || !(resource has tier) }',
    'when { if principal == User::"ann" then true else true }',
    'when { if true then 1 == 1 else principal == User::"ann" }',
    'when { !(principal == resource && false) }',
    'when { context == context && principal == principal }',
    'when { action == Action::"tool:call" || 1 == 2 }',
    'unless { principal == User::"ann" && "a" == "b" }',
  ]) {
    t.ok(codes('permit', conditions).includes('permit_unconditional'), conditions);
  }
  for (const conditions of [
    'when { principal == User::"ann" }',
    'when { principal == principal && principal is Agent }',
    'when { if principal is Agent then true else false }',
    'unless { principal == User::"ann" || "a" == "b" }',
  ]) {
    t.notOk(codes('permit', conditions).includes('permit_unconditional'), conditions);
  }
  for (const conditions of [
    'when { false }',
    'unless { principal == principal }',
    'when { principal != principal }',
    'when { principal is Agent } unless { principal is Agent }',
  ]) {
    t.strictSame(codes('forbid', conditions), ['forbid_never_applies'], conditions);
  }
});

t.test('a reference that no entity can match is a warning with its position', async (t) => {
  const schema = `entity Org; entity Team in [Org]; entity User in [Team];
entity Agent in [User, Team] { owner?: User, team?: Team };
entity Tool in [Team] { owner?: User, teams?: Set<Team> } tags String;
action use appliesTo { principal: [Agent, User], resource: [Tool],
  context: { by?: User, from?: { team?: Team } } };`;
  const halos = `resources: [{ type: Tool, id: t, parents: [{ type: Team, id: sre }] }]
principals: [{ type: Agent, id: a, attrs: { team: { type: Team, id: lead } } }]`;
  const warningsFor = (forbid: string): string[] =>
    acceptPolicy([
      { name: 'schema.cedarschema', text: schema },
      { name: 'halos.yaml', text: halos },
      { name: 'p.cedar', text: `permit (principal is Agent, action, resource);\n${forbid};` },
    ]).issues.map(({ severity, code, file, line }) => `${severity} ${code} ${file}:${line}`);
  const when = (condition: string): string =>
    `forbid (principal is Agent, action, resource) when { ${condition} }`;
  for (const forbid of [
    'forbid (principal in Team::"ops", action, resource)',
    'forbid (principal is Agent in User::"ann", action, resource)',
    'forbid (principal, action, resource in Team::"ops")',
    when('principal in [Team::"sre", Team::"ops"]'),
    when('!(principal is Agent in Team::"ops")'),
    when('resource has owner && resource.owner in Team::"ops"'),
    when('context has by && context.by in Org::"all"'),
    when('principal has team && principal.team == Team::"ops"'),
    when('User::"ann" in Team::"sre"'),
  ]) {
    t.strictSame(warningsFor(forbid), ['warning entity_unnamed p.cedar:2'], forbid);
  }
  for (const tag of ['hasTag("x")', 'hasTag("x") && resource.getTag("x") == "y"']) {
    t.strictSame(warningsFor(when(`resource.${tag}`)), ['warning tags_unknown p.cedar:2'], tag);
  }
  for (const forbid of [
    'forbid (principal in Team::"sre", action, resource)',
    'forbid (principal in User::"ann", action in [Action::"use"], resource == Tool::"x")',
    'forbid (principal, action, resource) when { principal in [User::"ann", User::"bob"] }',
    when('context has from.team && context.from.team == Team::"ops"'),
    when('resource has teams && resource.teams.contains(Team::"ops")'),
    when('principal has team && principal.team == Team::"lead"'),
  ]) {
    t.strictSame(warningsFor(forbid), [], forbid);
  }
});

t.test('the digest covers the name and text of every file', async (t) => {
  const digest = policyDigest(policyFiles());
  t.equal(digest, policyDigest(policyFiles().reverse()));
  t.match(digest, /^[0-9a-f]{64}$/);
  t.not(digest, policyDigest(policyFiles({ 'agents.cedar': `${POLICIES} ` })));
  t.not(
    policyDigest([{ name: 'a.cedar', text: 'bc' }]),
    policyDigest([{ name: 'a.cedarb', text: 'c' }]),
  );
});

t.test('an active policy is unaffected by policies loaded after it', async (t) => {
  const one = accepted();
  const expensive = request({ context: { amount: 500 } });
  for (let count = 0; count < 5; count += 1) {
    accepted({
      'more.cedar': `@id("none-${count}") forbid (principal is Agent, action, resource);`,
    });
  }
  t.equal(one.decide(request(), gateway).result, 'allow');
  t.equal(one.decide(expensive, gateway).result, 'needs_approval', 'its approvals too');
});

t.test('a policy that would crash the engine is rejected without affecting others', async (t) => {
  const one = accepted();
  const permit = (condition: string): string =>
    `permit (principal is Agent, action, resource is Tool) when { ${condition} };`;
  const many = (text: string, between = ''): string => Array(2_000).fill(text).join(between);
  for (const condition of [
    many('principal == Agent::"a"', ' || '),
    `${many('(')}true${many(')')}`,
    `${many('[')}${many(']')} == []`,
    `${many('if principal == Agent::"a" then true else ')}false`,
  ]) {
    const found = errors({ 'x.cedar': `\n${permit(condition)}` });
    matches(t, found, [/^too_deep x\.cedar:[12]:1$/]);
    t.equal(one.decide(request(), gateway).result, 'allow', 'the accepted policy still works');
  }
  const deepSchema = `entity Tool { a: ${many('Set<')}Long${many('>')} };`;
  matches(t, errors({ 'schema.cedarschema': deepSchema }), [/^too_deep schema/]);
  const list = many('Agent::"a"', ', ');
  t.equal(accepted({ 'x.cedar': permit(`principal in [${list}]`) }).policies, 5, 'a long list');
});

t.test('an older policy keeps deciding while a newer one is rejected or accepted', async (t) => {
  const one = accepted();
  acceptPolicy(policyFiles({ 'agents.cedar': 'nonsense' }));
  const two = accepted({ 'agents.cedar': POLICIES.replace('> 100', '> 1') });
  t.equal(one.decide(request({ context: { amount: 50 } }), gateway).result, 'allow');
  t.equal(two.decide(request({ context: { amount: 50 } }), gateway).result, 'deny');
});
