/** A restriction covers every name of a model or MCP tool, and a permit only its own. */

import t from 'tap';
import { acceptPolicy } from '#policy/policy.js';
import { canonicalRequest } from '#policy/request/request.js';
import { reported } from '#policy/verdict.js';

const SCHEMA = `entity Agent; entity Tier; entity Model in [Tier] { retired?: Bool };
entity Mcp_Server; entity Tool in [Mcp_Server];
action "model:call" appliesTo {
  principal: [Agent], resource: [Model], context: { modelName?: String }
};
action "tool:call" appliesTo {
  principal: [Agent], resource: [Tool], context: { arguments: { force?: Bool } }
};`;
const ALL = '@id("all") permit (principal is Agent, action, resource);';
const CALLER = { type: 'gateway', id: 'gw' };
const DATED = 'claude-opus-4-20250514';
const BEDROCK = `us.anthropic.${DATED}-v1:0`;

/** An ID with a slash is a tool. Returns the reasons of a denial, or else the decision. */
function decider(policies: string, halos = 'version: 1') {
  const { policy, issues } = acceptPolicy([
    { name: 'schema.cedarschema', text: SCHEMA },
    { name: 'main.cedar', text: policies },
    { name: 'halos.yaml', text: halos },
  ]);
  if (policy === undefined) throw new Error(JSON.stringify(issues));
  const requestFor = (id: string, aliases?: string[], all = {}) => {
    const isTool = id.includes('/');
    const sent = canonicalRequest({
      principal: { type: 'Agent', id: 'bot' },
      action: isTool ? 'tool:call' : 'model:call',
      resource: { type: isTool ? 'Tool' : 'Model', id },
    });
    return policy.normalize({ ...sent, aliases }, undefined, all);
  };
  const decide = (...call: Parameters<typeof requestFor>): string => {
    const { decision, reasons } = reported(policy.decide(requestFor(...call), CALLER));
    return decision === 'deny' ? reasons.join() : decision;
  };
  return {
    decide,
    each: (...ids: string[]) => ids.map((id) => decide(id)),
    isHidden: (id: string) => policy.alwaysDenies(requestFor(id), CALLER),
  };
}

const forbid = (resource: string, more = '') =>
  `@id("no") forbid (principal, action, resource ${resource}) ${more};`;
const permit = (annotation: string, resource: string) =>
  `${annotation} permit (principal, action, resource ${resource});`;

t.test('a forbid on any name of a model covers the others, and is not a prefix', async (t) => {
  const names = ['claude-opus-4', 'claude-opus-4-0', DATED, BEDROCK];
  for (const name of names) {
    const { decide, each, isHidden } = decider(ALL + forbid(`== Model::"${name}"`));
    t.strictSame(each(...names, 'claude-opus-4-1'), ['no', 'no', 'no', 'no', 'allow'], name);
    t.strictSame([decide('smart', [BEDROCK]), decide('smart')], ['no', 'allow']);
    t.strictSame([isHidden(DATED), isHidden('claude-opus-4-1')], [true, false]);
  }
});

t.test('a rule on one snapshot spares a call that specifies another', async (t) => {
  const { decide } = decider(ALL + forbid('== Model::"gpt-4o-2024-05-13"'));
  t.equal(decide('gpt-4o', ['gpt-4o-2024-08-06']), 'allow');
  t.equal(decide('gpt-4o'), 'no');
});

t.test('groups and attributes from halos.yaml cover the other names', async (t) => {
  const halos = `version: 1
resources:
  - {type: Model, id: claude-opus-4, parents: [{type: Tier, id: large}]}
  - {type: Model, id: claude-2, attrs: {retired: true}}`;
  const retired = '@id("old") forbid (principal, action, resource is Model)';
  const rules = `${forbid('in Tier::"large"')}
    ${retired} when { resource has retired && resource.retired };`;
  const { each } = decider(ALL + rules, halos);
  t.strictSame(each(BEDROCK, 'claude-2.0', 'claude-3'), ['no', 'old', 'allow']);
});

t.test('another name never gains a permit', async (t) => {
  const rules =
    permit('@id("a")', '== Model::"claude-opus-4"') +
    permit('@id("b") @approval("required")', '== Tool::"prod-db/drop-table"') +
    permit('@id("c")', 'in Mcp_Server::"my-docs"');
  const { decide, each } = decider(rules);
  t.strictSame(each('claude-opus-4', 'my-docs/read'), ['allow', 'allow']);
  const others = [
    ...each(DATED, 'prod_db/drop_table', 'my_docs/read'),
    decide('smart', ['claude-opus-4']),
  ];
  t.strictSame(new Set(others), new Set(['no_policy_permits']));
});

t.test('an allow list needs only the name that is called, and hides no forbid', async (t) => {
  const list = `@id("list") forbid (principal, action, resource is Model)
    unless { resource == Model::"smart" || resource == Model::"${DATED}" };`;
  const other = permit('@id("other")', '== Model::"claude-opus-4"');
  const { decide, each } = decider(ALL + list + other);
  t.equal(decide('smart', [BEDROCK]), 'allow');
  t.strictSame(each(DATED, BEDROCK), ['allow', 'list']);
  t.equal(decider(ALL + list + forbid('== Model::"claude-opus-4"')).decide(DATED), 'no');
});

t.test('a rule on a tool or its server covers each client’s spelling', async (t) => {
  const tool = decider(ALL + forbid('== Tool::"prod-db/repo.delete"'));
  t.strictSame(tool.each('prod-db/repo_delete', 'prod_db/repo_delete', 'prod_db/repo'), [
    'no',
    'no',
    'allow',
  ]);
  const except = 'unless { resource == Tool::"prod--db/read-rows" }';
  const server = decider(ALL + forbid('in Mcp_Server::"prod--db"', except));
  t.strictSame(server.each('prod/db__drop', 'prod/db__read_rows', 'prod/drop'), [
    'no',
    'allow',
    'allow',
  ]);
});

t.test('a condition on arguments applies to each spelling', async (t) => {
  const when = 'when { context.arguments has force && context.arguments.force }';
  const { decide } = decider(ALL + forbid('== Tool::"my-git/push"', when));
  const results = [true, false, 'yes'].map((force) => decide('my_git/push', undefined, { force }));
  t.strictSame(results.slice(0, 2), ['no', 'allow']);
  t.match(results[2], /^request_invalid: context.arguments.force/);
});

t.test('where spellings collide, the strictest result applies', async (t) => {
  const confirm = permit('@id("ask") @confirm', '== Tool::"db/a.b"');
  const approve = permit('@id("wait") @approval("required")', '== Tool::"db/a-b"');
  const results = [confirm, confirm + approve, confirm + approve + forbid('== Tool::"db/a b"')].map(
    (rules) => [...new Set(decider(ALL + rules).each('db/a.b', 'db/a-b', 'db/a_b'))],
  );
  t.strictSame(results, [['confirmation_required,ask'], ['needs_approval'], ['no']]);
});

const named = (pattern: string) =>
  `{ context has modelName && context.modelName like "${pattern}" }`;

t.test('a ban by pattern sees through aliases, dates and prefixes', async (t) => {
  for (const pattern of ['claude-opus-*', '*opus-4']) {
    const { decide, each, isHidden } = decider(ALL + forbid('is Model', `when ${named(pattern)}`));
    t.strictSame(each(DATED, BEDROCK, 'Claude-4-Opus', 'claude-haiku-4'), [
      'no',
      'no',
      'no',
      'allow',
    ]);
    t.strictSame([decide('smart', [BEDROCK]), decide('smart')], ['no', 'allow']);
    t.strictSame([isHidden(BEDROCK), isHidden('claude-haiku-4')], [true, false]);
  }
});

t.test('other names neither widen nor break an allow list by pattern', async (t) => {
  const only = named('claude-opus-*');
  for (const policies of [
    `@id("opus") permit (principal, action, resource is Model) when ${only};`,
    ALL + forbid('is Model', `unless ${only}`),
  ]) {
    const { decide } = decider(policies);
    const results = [decide(DATED, [BEDROCK, 'smart']), decide(BEDROCK), decide('smart', [DATED])];
    t.strictSame(
      results.map((one) => one === 'allow'),
      [true, false, false],
    );
  }
});

t.test('an exception to a ban by pattern holds for a version with a dot', async (t) => {
  const { each } = decider(
    ALL + forbid('is Model', `when ${named('gpt-*')} unless ${named('gpt-5.4*')}`),
  );
  t.strictSame(each('gpt-5.4', 'gpt-5.4-2026-03-05', 'gpt-5.5'), ['allow', 'allow', 'no']);
});
