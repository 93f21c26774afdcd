/** A policy that passes validation applies to the calls that it names, or gets a warning. */

import t from 'tap';
import type { JsonObject } from '#audit/format/canonical-json.js';
import { acceptPolicy } from '#policy/policy.js';
import { canonicalHost } from '#policy/request/egress.js';
import { canonicalRequest } from '#policy/request/request.js';
import { reported } from '#policy/verdict.js';
import { containing, matches } from '../fixtures/match.js';

const SCHEMA = `entity Agent; entity Zone; entity Host in [Zone];
entity Mcp_Server; entity Tool in [Mcp_Server];
type Options = { force?: Bool, target?: { name: String } };
action egress appliesTo { principal: [Agent], resource: [Host], context: { agent?: {
  user?: String, actor: String, parent?: String, actors: Set<String>,
  depth: Long, scope: Set<String>
} } };
action call appliesTo { principal: [Agent], resource: [Tool], context: { arguments: {
  paths?: Set<String>, options?: Options, price?: decimal, amount?: Long,
  files?: Set<{ path: String }>
} } };`;
const ALL = '@id("all") permit (principal is Agent, action, resource);';

function accept(policies: string, schema = SCHEMA, halos = 'version: 1') {
  return acceptPolicy([
    { name: 'schema.cedarschema', text: schema },
    { name: 'main.cedar', text: policies },
    { name: 'halos.yaml', text: halos },
  ]);
}

function decider(policies: string, halos?: string) {
  const { policy, issues } = accept(policies, SCHEMA, halos);
  if (policy === undefined || issues.length > 0) throw new Error(JSON.stringify(issues));
  return (id: string, all?: JsonObject): string => {
    const [action, type] = all ? ['call', 'Tool'] : ['egress', 'Host'];
    const sent = { principal: { type: 'Agent', id: 'bot' }, action, resource: { type, id } };
    const request = policy.normalize(canonicalRequest(sent), undefined, all);
    const { decision, reasons } = reported(policy.decide(request, { type: 'gateway', id: 'gw' }));
    return decision === 'deny' ? reasons.join() : decision;
  };
}

function forbid(id: string, condition: string): string {
  const text = condition.replaceAll('$', 'context.arguments');
  return `@id("${id}") forbid (principal, action == Action::"call", resource in Mcp_Server::"ops")
    when { ${text} };`;
}

t.test('policies see list, record and decimal arguments', async (t) => {
  const decide = decider(
    ALL +
      forbid('paths', '$ has paths && $.paths.contains("/etc")') +
      forbid('force', '$ has options.force && $.options.force') +
      forbid('price', '$ has price && $.price.greaterThan(decimal("9.99"))') +
      forbid('files', '$ has files && $.files.contains({ path: "/etc" })'),
  );
  const must = 'request_invalid: context.arguments.';
  const cases: [JsonObject, string | RegExp][] = [
    [{ paths: ['/tmp'], options: { force: false, other: 1.5 }, price: 9.99 }, 'allow'],
    [{ paths: ['/tmp', '/etc'] }, 'paths'],
    [{ options: { force: true, other: null } }, 'force'],
    [{ price: 10 }, 'price'],
    [{ price: '9.9901' }, 'price'],
    [{ files: [{ path: '/etc', mode: 'w' }] }, 'files'],
    [{ paths: '/etc' }, `${must}paths must be a list`],
    [{ paths: ['/tmp', ['/etc']] }, `${must}paths must be a list in which each item is text`],
    [{ paths: Array(1_001).fill('/tmp') }, /at most 1000 list items/],
    [{ options: { force: 'true' } }, `${must}options.force must be true or false`],
    [{ options: [] }, `${must}options must be an object`],
    [{ price: 9.990001 }, /price must be a decimal/],
    [{ price: { __extn: { fn: 'decimal', arg: '1.0' } } }, /price must be a decimal/],
    [{ amount: 'ten', options: { target: {} } }, 'allow'],
    [{ amount: 6.022e23, paths: null }, 'allow'],
  ];
  for (const [all, expected] of cases) {
    matches(t, decide('ops/run', all), expected, JSON.stringify(all).slice(0, 60));
  }
  t.equal(decide('docs/run', { paths: '/etc' }), 'allow', 'no forbid is in scope');
});

t.test('an argument of another type is absent unless that weakens a permit', async (t) => {
  const scope = 'permit (principal is Agent, action == Action::"call", resource)';
  const large = 'context.arguments has amount && context.arguments.amount > 100';
  const outcome = (policies: string) => decider(policies)('ops/pay', { amount: '1000' });
  t.equal(outcome(`${scope} when { ${large} };`), 'no_policy_permits');
  t.equal(outcome(`${ALL} ${scope} when { ${large} };`), 'allow');
  t.match(outcome(`${ALL} @approval("required") ${scope} when { ${large} };`), /request_invalid/);
  t.match(outcome(`${scope} unless { ${large} };`), /request_invalid/);
  t.match(outcome(`${scope} when { !(${large}) };`), /request_invalid/);
});

t.test('a policy covers the hosts of a domain and the tools of a server', async (t) => {
  const groups = ['Host::"*.example.com"', 'Host::"one.test"', 'Host::"*:22"', 'Zone::"far"'];
  const forbids = [...groups, 'Mcp_Server::"ops"'].map(
    (group, at) => `@id("g${at}") forbid (principal, action, resource in ${group});`,
  );
  const halos =
    'resources: [{ type: Host, id: "*.far.test:443", parents: [{ type: Zone, id: far }] }]';
  const decide = decider(ALL + forbids.join(''), halos);
  const expected = {
    'example.com:443': 'allow',
    'a.b.example.com:8443': 'g0',
    'A.Example.com.': 'g0',
    'badexample.com:443': 'allow',
    'one.test:80': 'g1',
    'a.one.test:80': 'allow',
    '[::1]:22': 'g2',
    'a.far.test:443': 'g3',
    'a.far.test:80': 'allow',
  };
  t.strictSame(Object.fromEntries(Object.keys(expected).map((id) => [id, decide(id)])), expected);
  t.strictSame([decide('ops2/run', {}), decide('ops/a/b', {})], ['allow', 'g4']);
  t.equal(canonicalHost('[::FFFF:10.0.0.1]:80'), '10.0.0.1:80');
});

t.test('a spelling that no request has is a warning', async (t) => {
  const warning = (rest: string, schema?: string): string => {
    const { policy, issues } = accept(`${ALL} forbid (principal, action, ${rest};`, schema);
    t.ok(policy, 'the policy loads');
    return issues.map(({ code, message }) => `${code}: ${message}`).join();
  };
  t.equal(warning('resource == Host::"example.com:443")'), '');
  t.equal(warning('resource is Tool in Mcp_Server::"ops")'), '');
  t.equal(warning('resource is Host) when { resource in [Host::"a.test", Host::"*.a.test"] }'), '');
  matches(
    t,
    warning('resource == Host::"Example.com.:443")'),
    containing('in Host::"example.com:443"'),
  );
  matches(
    t,
    warning('resource in Host::"bücher.test")'),
    containing('in Host::"xn--bcher-kva.test"'),
  );
  matches(t, warning('resource == Host::"example.com")'), containing('write `resource in'));
  matches(t, warning('resource in Host::"*example.com")'), containing('write HOST'));
  matches(
    t,
    warning('resource in Host::"https://example.com")'),
    containing('in Host::"example.com"'),
  );
  matches(t, warning('resource == Tool::"ops/*")'), containing('* is not a wildcard'));
  matches(
    t,
    warning('resource) when { context has agent.user && context.agent.user == "Ann" }'),
    containing('lowercase'),
  );
  const partial = SCHEMA.replace('depth: Long, ', '');
  t.match(warning('resource is Host)', partial), /^agent_shape/);
  const flat = `${SCHEMA.replace('Tool in [Mcp_Server]', 'Tool')}
    action use appliesTo { principal: [Agent], resource: [Mcp_Server] };`;
  matches(t, warning('resource in Mcp_Server::"ops")', flat), containing('Tool in [Mcp_Server]'));
});
