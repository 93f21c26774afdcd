/** Policies that crash the engine are rejected. If it crashes anyway, a new engine takes over. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import t from 'tap';
import { CONDITION_DEPTH_MAX } from '#policy/analysis/depth.js';
import { ENGINE_PERIOD_MS } from '#policy/engine/restarting-engine.js';
import { openPolicy } from '#policy/policy.js';
import { type CheckedPolicy, checkPolicy } from '#policy/validation/check-policy.js';
import { matches } from '../fixtures/match.js';
import { policyFiles } from '../fixtures/policy-files.js';
import type { ThreadRequest, ThreadResults } from './fixtures/deciding-thread.js';

const gateway = { type: 'gateway', id: 'gw_1' };
const IS_X = 'principal == Agent::"x"';
const IS_NOT_X = 'principal != Agent::"x"';
const DAY = 'datetime("2024-01-01")';

function around(before: string, inner: string, after: string, count: number): string {
  return `${before.repeat(count)}${inner}${after.repeat(count)}`;
}

/** For each kind of nesting: its fixed depth, and a condition with `count` operators. */
const NESTINGS: Readonly<Record<string, readonly [number, (count: number) => string]>> = {
  or: [2, (count) => around('', IS_X, ` || ${IS_X}`, count)],
  and: [2, (count) => around('', IS_NOT_X, ` && ${IS_NOT_X}`, count)],
  clauses: [2, (count) => around('', IS_X, ` } unless { ${IS_X}`, count)],
  plus: [4, (count) => `context has amount && 5 < ${around('', 'context.amount', ' + 1', count)}`],
  'else if': [2, (count) => around(`if ${IS_X} then true else `, IS_X, '', count)],
  brackets: [2, (count) => around('true == (', IS_X, ')', count)],
  not: [2, (count) => around('!(', IS_X, ')', count)],
  sets: [2, (count) => `${around('[', '1', ']', count)} == ${around('[', '2', ']', count)}`],
  records: [
    2,
    (count) => `${around('{a: ', '1', '}', count)} == ${around('{a: ', '2', '}', count)}`,
  ],
  calls: [3, (count) => `${around('', DAY, '.offset(duration("1s"))', count)} == ${DAY}`],
};

function checked(condition: string, tool = 'deep'): CheckedPolicy {
  const scope = `principal is Agent, action == Action::"tool:call", resource == Tool::"${tool}"`;
  return checkPolicy(policyFiles({ 'x.cedar': `\n  permit (${scope})\nwhen { ${condition} };` }));
}

/** Nested conditions in which each level makes the engine evaluate the inner one twice. */
const REPEATING: Readonly<Record<string, (levels: number) => string>> = {
  'is … in': (levels) => {
    const after = ' is Agent in Team::"sre" then principal else principal)';
    return `${around('(if ', 'principal', after, levels)} == principal`;
  },
  'has a.b': (levels) => `${around('(if {a: {b: ', '1', '}} has a.b then 1 else 2)', levels)} == 1`,
};

t.test('a condition with exponential evaluation cost is rejected', async (t) => {
  for (const [name, condition] of Object.entries(REPEATING)) {
    t.not(checked(condition(5)).ready, undefined, name);
    matches(t, checked(condition(12)).issues, [{ code: 'too_deep', file: 'x.cedar' }], name);
  }
});

t.test('a condition at the depth limit is evaluated, and a deeper one is rejected', async (t) => {
  for (const [name, [beside, condition]] of Object.entries(NESTINGS)) {
    const { policy, issues } = openPolicy(checked(condition(CONDITION_DEPTH_MAX - beside)));
    t.not(policy, undefined, `${name}: ${issues[0]?.message}`);
    const request = {
      principal: { type: 'Agent', id: 'a' },
      action: 'tool:call',
      resource: { type: 'Tool', id: 'deep' },
      context: { amount: 5 },
    };
    t.equal(policy?.decide(request, gateway).result, 'allow', name);
    const deeper = checked(condition(CONDITION_DEPTH_MAX - beside + 1));
    t.equal(deeper.ready, undefined, name);
    matches(t, deeper.issues, [{ code: 'too_deep', file: 'x.cedar', line: 2, column: 3 }], name);
  }
});

t.test('a long chain is accepted if it is grouped in parentheses', async (t) => {
  const part = `(${around('', IS_X, ` || ${IS_X}`, 40)})`;
  t.not(checked(around('', part, ` || ${part}`, 20)).ready, undefined);
});

/** Uses a worker, as a server does: the main thread would throw before the engine breaks. */
async function decideOnThread(asks: readonly ThreadRequest[]): Promise<ThreadResults> {
  const checkedWith = checked(IS_X, 'deadly');
  const policies = checkedWith.ready?.policies.map((one) => ({
    ...one,
    text: one.text.replace(IS_X, around('', IS_X, ` || ${IS_X}`, 600)),
  }));
  const unchecked = { ...checkedWith, ready: { ...checkedWith.ready, policies } };
  const thread = new Worker(new URL('./fixtures/deciding-thread.js', import.meta.url), {
    workerData: { checked: unchecked, asks },
  });
  // A thread's last message and its exit can arrive in one event-loop iteration.
  const [[answers]] = await Promise.all([once(thread, 'message'), once(thread, 'exit')]);
  return answers as ThreadResults;
}

const ALLOWED = { decision: 'allow', reasons: ['agents-call-tools'] };
const DIED = {
  decision: 'deny',
  reasons: ['evaluation_failed: the request crashed the policy engine'],
};

const MISSING = {
  decision: 'deny',
  reasons: ['evaluation_failed: the policy engine is restarting'],
};

t.test('a request that crashes the engine is denied, and the next is decided', async (t) => {
  const { verdicts, deaths } = await decideOnThread([
    { principal: 'a', tool: 'search' },
    { principal: 'a', tool: 'deadly' },
    { principal: 'b', tool: 'search' },
    { principal: 'b', tool: 'wipe' },
    { principal: 'a', tool: 'deadly' },
  ]);
  const restricted = { decision: 'deny', reasons: ['restricted-tools'] };
  t.strictSame(verdicts, [ALLOWED, DIED, ALLOWED, restricted, DIED]);
  t.equal(deaths, 1, 'the request crashes only one engine');
});

t.test('replacing a crashed engine is rate limited', async (t) => {
  const { verdicts, deaths } = await decideOnThread([
    { principal: 'a', tool: 'deadly' },
    { principal: 'b', tool: 'deadly' },
    { principal: 'c', tool: 'search', afterMs: ENGINE_PERIOD_MS - 1 },
    { principal: 'c', tool: 'deadly' },
    { principal: 'a', tool: 'deadly' },
    { principal: 'c', tool: 'search', afterMs: 1 },
  ]);
  t.strictSame(verdicts, [DIED, DIED, MISSING, MISSING, DIED, ALLOWED]);
  t.equal(deaths, 2);
});
