/** `posture.yaml`, its rules, and the report rate limit. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { ReportRate } from '#actors/fleet/report-rate.js';
import { checkRules, type Facts } from '#actors/fleet/rules.js';
import { postureFile } from '#actors/fleet/settings.js';
import { runHalo } from '#apps/halo/program.js';
import { readSettings } from '#policy/files/settings-file.js';
import type { PolicyIssue } from '#policy/validation/issue.js';
import { POSTURE_YAML } from '../../fixtures/fleet.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches } from '../../fixtures/match.js';
import { settingsOf } from '../../fixtures/policy-settings.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

keepAlive(t);

const KEY = Buffer.alloc(32, 7).toString('base64url');
const rule = (text: string): string => `require:\n  - {fact: f, ${text}}`;
const release = (more: string): string => `release:\n  channel: stable\n  ${more}`;

function issuesOf(text: string): string {
  const issues: PolicyIssue[] = [];
  readSettings([{ name: 'posture.yaml', text }], [postureFile], issues);
  return issues.map((one) => `${one.severity} ${one.line}: ${one.message}`).join('\n');
}

function resultOf(text: string, facts: Facts, platform = 'linux'): string {
  const { rules = [] } = settingsOf({ 'posture.yaml': rule(text) }).of(postureFile) ?? {};
  return checkRules(rules, facts, platform)[0]?.code ?? 'passes';
}

t.test('each operator passes, fails, or finds the fact mistyped', async (t) => {
  const cases: Record<string, [passes: unknown[], fails: unknown[], mistyped: unknown[]]> = {
    'op: eq, value: true': [[true], [false], ['true', 1]],
    'op: ne, value: beta': [['stable', ''], ['beta'], [0, false]],
    'op: in, value: [x64, 64]': [['x64', 64], ['64', 32], [true]],
    'op: gte, value: 10': [
      [10, 10.5],
      [9, -11],
      ['11', true],
    ],
    'op: lte, value: 0': [[0, -1], [0.1], ['0', false]],
    'op: versionGte, value: 14.10': [
      ['14.10', '14.10.0', '14.11', 'v15', 15, '14.10.2-45-generic'],
      ['14.9', '14.1', '14', '9.99', 14],
      ['latest', '', '15.x', 15.1, true],
    ],
  };
  for (const [text, lists] of Object.entries(cases)) {
    for (const [at, expected] of ['passes', 'rule_failed', 'fact_mistyped'].entries()) {
      for (const f of lists[at] ?? []) t.equal(resultOf(text, { f }), expected, `${text}: ${f}`);
    }
    t.equal(resultOf(text, {}), 'fact_missing');
    t.equal(resultOf(text, { f: null }), 'fact_missing');
    t.equal(resultOf(text, { f: '[masked]' }), 'fact_masked');
  }
  const inherited = [{ fact: 'constructor', op: 'ne', value: 'x' }] as const;
  matches(t, checkRules(inherited, {}, 'linux'), [{ code: 'fact_missing' }]);
});

t.test('a rule applies only to its platforms, in any letter case', async (t) => {
  const text = 'op: eq, value: true, platforms: [macOS]';
  t.equal(resultOf(text, {}, 'linux'), 'passes');
  t.equal(resultOf(text, {}, 'MacOS'), 'fact_missing');
  t.equal(resultOf(text, {}, 'darwin'), 'fact_missing');
  for (const [written, enrolled] of Object.entries({ Darwin: 'macos', win32: 'windows' })) {
    const alias = `op: eq, value: true, platforms: [${written}]`;
    t.equal(resultOf(alias, {}, enrolled), 'fact_missing', written);
  }
});

t.test('mistakes are reported with their line', async (t) => {
  const many = (n: number) => `require:\n${'  - {fact: f, op: eq, value: 1}\n'.repeat(n)}`;
  const cases: [string, RegExp][] = [
    [many(100), /^$/],
    [many(101), /^error 102: .*at most 100 rules/],
    [rule('op: matches, value: a'), /^error 2: .*must be one of eq, ne, in/],
    [rule('op: eq'), /^error 2: .*eq requires a string/],
    [rule('op: in, value: a'), /^error 2: .*in requires a list/],
    [rule('op: gte, value: 1.2.3'), /^error 2: .*versionGte compares versions/],
    [rule('op: versionGte, value: 1.x'), /^error 2: .*dotted numbers/],
    [rule('op: eq, value: yes'), /^warning 2: yes is a string/],
    [rule('op: eq, value: 1, platforms: []'), /^error 2: platforms is empty/],
    [rule('op: eq, value: 1, platforms: [ubuntu]'), /^warning 2: ubuntu matches no halod device/],
    [rule('op: eq, value: 1, platforms: [Linux, darwin]'), /^$/],
    [rule('op: eq, value: 1, platform: [linux]'), /^error 2: .*unknown key/],
    ['maxAge: 30', /^error 1: .*such as 30m/],
    ['maxAge: 2m', /^warning 1: halod reports every 5 minutes/],
    ['# require:', /^error 1: the file has no content/],
    [release(`url: https://example.com/a\n  keys: [${KEY}]`), /^$/],
    [release(`url: http://127.0.0.1/a\n  keys: [${KEY}]\n  allowPrivate: true`), /^$/],
    [release(`url: http://example.com/a\n  keys: [${KEY}]`), /^error 3: .*an https URL/],
    [release('url: https://example.com/a\n  keys: [short]'), /^error 4: .*Ed25519/],
    [release(`url: https://example.com/a\n  keys: [${'A'.repeat(43)}]`), /^error 4: .*Ed25519/],
    [release('url: https://example.com/a\n  keys: []'), /^error 4: .*1 to 16 keys/],
  ];
  for (const [text, expected] of cases) matches(t, issuesOf(text), expected, text.slice(0, 70));
});

t.test('halo policy check reads a file in UTF-16 with a BOM and CRLF', async (t) => {
  const directory = t.testdir();
  const check = (text: string) => {
    const saved = Buffer.from(`\uFEFF${text.replaceAll('\n', '\r\n')}`, 'utf16le');
    writeFileSync(join(directory, 'posture.yaml'), saved);
    return runInProcess(runHalo, ['policy', 'check', directory]);
  };
  matches(t, await check(POSTURE_YAML), { exitCode: 0 });
  const { exitCode, out, err } = await check(POSTURE_YAML.replace('op: eq', 'op: is'));
  t.equal(exitCode, 1);
  t.match(out + err, /posture\.yaml:3:\d+/);
});

t.test('the rate limit slides, and counts reports that are not committed yet', async (t) => {
  let nowMs = 0;
  const rate = new ReportRate({ monotonicMs: () => nowMs });
  for (nowMs = 50_000; nowMs < 75_000; nowMs += 5_000) rate.add('a');
  t.strictSame(
    [rate.waitSeconds('a', 0), rate.waitSeconds('a', 1), rate.waitSeconds('b', 5)],
    [0, 35, 0],
  );
  rate.add('a');
  nowMs = 109_500;
  t.equal(rate.waitSeconds('a', 0), 1);
  nowMs = 110_000;
  t.equal(rate.waitSeconds('a', 0), 0);
});
