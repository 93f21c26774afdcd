/** What a rule on `mcp:use` does to tool calls, with and without `mcp.requireUseForTools`. */
import t from 'tap';
import { Evaluation, normalizeCall } from '#actors/decisions/evaluation.js';
import { DecisionsState } from '#actors/decisions/state.js';
import { examplePolicy } from '#apps/gateway/commands/example-policy.js';
import { starterFiles } from '#apps/halo/init/policy-files.js';
import type { JsonObject } from '#audit/format/canonical-json.js';
import { acceptPolicy, type PolicyOutcome } from '#policy/policy.js';
import { canonicalRequest } from '#policy/request/request.js';
import { matches } from '../fixtures/match.js';

const STARTER = Object.fromEntries(starterFiles());
const KEY = { 'halos.yaml': 'mcp: {requireUseForTools: true}' };
const USE = 'action == Action::"mcp:use"';
const CALL = 'action == Action::"tool:call"';
const BILLING = 'resource == Mcp_Server::"billing"';
const IN_BILLING = 'resource in Mcp_Server::"billing"';
const USE_ALL = `permit (principal, ${USE}, resource is Mcp_Server);`;
const CALL_ALL = `permit (principal, ${CALL}, resource is Tool);`;
const OPEN = `${USE_ALL}\n${CALL_ALL}\n`;
const FORBID = `@id("no-billing") forbid (principal, ${USE}, ${BILLING});`;
/** Like the starter rules, these permit no call at a gateway. */
const FOR_HOOKS = `permit (principal is Agent, ${CALL}, resource) when { context has local };
@confirm permit (principal is Agent, ${CALL}, resource) when { context has sql };`;

function outcomeOf(rules: string, more: Record<string, string> = {}): PolicyOutcome {
  const texts = {
    'schema.cedarschema': STARTER['schema.cedarschema']!,
    'hooks.cedar': FOR_HOOKS,
    'own.cedar': rules,
    ...more,
  };
  return acceptPolicy(Object.entries(texts).map(([name, text]) => ({ name, text })));
}

function warnedLines({ policy, issues }: PolicyOutcome): number[] {
  if (policy === undefined) throw new Error(JSON.stringify(issues));
  return issues.filter(({ code }) => code === 'mcp_use_misses_tools').map(({ line }) => line);
}

function callOf({ policy }: PolicyOutcome, id: string, context: JsonObject = {}) {
  const principal = { type: 'User', id: 'ann' };
  const resource = { type: 'Tool', id };
  const request = canonicalRequest({ principal, action: 'tool:call', resource, context });
  const input = normalizeCall({ request, caller: { type: 'gateway', id: 'east' } }, policy);
  const evaluation = new Evaluation(new DecisionsState(), policy!, 0);
  return { ...evaluation.evaluate(input).verdict, isHidden: evaluation.alwaysDenies(input) };
}

t.test('with the key, the stricter of the two actions decides a tool call', async (t) => {
  const held = `@id("held") @approval("required")
    permit (principal, ${USE}, resource == Mcp_Server::"hr");`;
  const wipe = `@id("no-wipe") forbid (principal, ${CALL}, resource == Tool::"hr/wipe");`;
  const outcome = outcomeOf(OPEN + FORBID + held + wipe, KEY);
  const denied = { result: 'deny', rules: ['no-billing'], isHidden: true };
  matches(t, callOf(outcome, 'billing/refund'), denied);
  matches(t, callOf(outcome, 'billing/a/b'), denied);
  matches(t, callOf(outcome, 'hr/read'), { result: 'needs_approval', rules: ['held'] });
  matches(t, callOf(outcome, 'hr/wipe'), { result: 'deny', rules: ['no-wipe'] });
  matches(t, callOf(outcome, 'docs/search'), { result: 'allow', isHidden: false });
  t.equal(callOf(outcomeOf(OPEN + FORBID), 'billing/refund').result, 'allow', 'without the key');
});

t.test('a missing permit is named, and stops only calls at a server', async (t) => {
  const outcome = outcomeOf(CALL_ALL, KEY);
  const message = 'No rule permits mcp:use on the MCP server docs.';
  matches(t, callOf(outcome, 'docs/search'), { result: 'deny', message });
  t.equal(callOf(outcome, 'claude-code/TodoWrite', { local: true }).result, 'allow');
  t.equal(callOf(outcome, 'deploy').result, 'allow');
});

t.test('a schema without mcp:use keeps its tool calls', async (t) => {
  const schema = STARTER['schema.cedarschema']!.replace(/^action "mcp:use".*\n/m, '');
  const outcome = outcomeOf(CALL_ALL, { ...KEY, 'schema.cedarschema': schema });
  t.equal(callOf(outcome, 'docs/search').result, 'allow');
});

t.test('the key must be true or false', async (t) => {
  const { issues } = outcomeOf(OPEN, { 'halos.yaml': 'mcp: {requireUseForTools: "yes"}' });
  matches(t, issues, [{ severity: 'error', message: 'requireUseForTools must be true or false' }]);
});

const ANN = 'principal == User::"ann"';
const UNLESS_ANN = `unless { ${ANN} }`;
/** The rules, and the lines of those that get a warning. */
const WARNINGS: Record<string, [string, number[]]> = {
  'the starter rules': [STARTER['gateway.cedar']!, []],
  'a forbid': [OPEN + FORBID, [3]],
  'a forbid of any action on the server alone': [
    `${OPEN}forbid (principal, action, ${BILLING});`,
    [3],
  ],
  'a forbid that selects the action in a condition': [
    `${OPEN}forbid (${ANN}, action, resource) when { ${USE} };`,
    [3],
  ],
  'an approval': [`${OPEN}@approval("required") permit (principal, ${USE}, ${BILLING});`, [3]],
  'a forbid of the server and its tools': [`${OPEN}forbid (principal, action, ${IN_BILLING});`, []],
  'a forbid with a twin for tools': [
    `${OPEN}${FORBID} forbid (principal, ${CALL}, ${IN_BILLING});`,
    [],
  ],
  'a forbid whose twin is narrower': [
    `${OPEN}${FORBID} forbid (${ANN}, ${CALL}, ${IN_BILLING});`,
    [3],
  ],
  'a forbid whose twin has one tool': [
    `${OPEN}${FORBID} forbid (principal, ${CALL}, resource == Tool::"billing/refund");`,
    [3],
  ],
  'a permit with a condition': [`${USE_ALL.replace(';', UNLESS_ANN)};\n${CALL_ALL}`, [1]],
  'a permit for one server': [`permit (principal, ${USE}, ${BILLING});\n${CALL_ALL}`, [1]],
  'a permit for one user': [`permit (${ANN}, ${USE}, resource);\n${CALL_ALL}`, [1]],
  'equally narrow permits': [
    `permit (${ANN}, ${USE}, ${BILLING});\npermit (${ANN}, ${CALL}, ${IN_BILLING});`,
    [],
  ],
  'a narrow permit in addition to a wide one': [`${OPEN}permit (${ANN}, ${USE}, ${BILLING});`, []],
  'no tool that a gateway may call': [`${USE_ALL}\n${FORBID}`, []],
};
for (const [name, [rules, lines]] of Object.entries(WARNINGS)) {
  t.test(`the warnings for ${name}`, async (t) => {
    t.strictSame(warnedLines(outcomeOf(rules)), lines);
    if (lines.length > 0) t.strictSame(warnedLines(outcomeOf(rules, KEY)), [], 'with the key');
  });
}

t.test('the gateway’s example policy has no warning', async (t) => {
  const files = examplePolicy([]).map(([name, text]) => ({ name, text }));
  t.strictSame(warnedLines(acceptPolicy(files)), []);
});
