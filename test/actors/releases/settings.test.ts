/** The validation of `releases.yaml`. */
import t from 'tap';
import { releasesFile } from '#actors/releases/settings.js';
import type { PolicyIssue } from '#policy/validation/issue.js';
import { YamlReader } from '#runtime/yaml/yaml-reader.js';
import { matches } from '../../fixtures/match.js';

function read(...releases: readonly string[]) {
  const issues: PolicyIssue[] = [];
  const text = `releases:\n${releases.map((one) => `  - {${one}}\n`).join('')}`;
  const settings = releasesFile.read(new YamlReader({ name: 'releases.yaml', text }, issues), {});
  return { settings, errors: issues.map(({ line, message }) => `${line}: ${message}`) };
}

const R = 'id: r, current: a';
const many = (count: number, item: (n: number) => string): string[] =>
  Array.from({ length: count }, (_, n) => item(n));
const experiment = (fields: string): string =>
  `${R}, metrics: {errors: {}}, experiment: {name: e, ${fields}}`;
const steps = (...list: string[]): string => `${R}, rollout: {steps: [${list.join()}]}`;

t.test('each mistake is reported once, with its line', async (t) => {
  const cases: readonly (readonly [RegExp, ...string[]])[] = [
    [/^2: .*current: .*put a number in quotes/, 'id: r, current: 4.10'],
    [/^2: .*id: must be 1 to 64/, 'id: a/b, current: a'],
    [/^2: .*rollouts: unknown key/, `${R}, rollouts: {}`],
    [/^3: another release/, R, R],
    [/^3: another release/, 'id: e, current: a', experiment('candidate: b, share: 0.1')],
    [/above 0 and below 1/, experiment('candidate: b, share: 10%')],
    [/above 0 and below 1/, experiment('candidate: b, share: .nan')],
    [/must differ/, experiment('candidate: a, share: 0.1')],
    [/min must not exceed max/, experiment('candidate: b, share: 0.1, max: 1h')],
    [/at least one metric/, `${R}, experiment: {name: e, candidate: b, share: 0.1}`],
    [/floor: must be a positive/, `${R}, metrics: {errors: {floor: 0}}`],
    [/a metric name/, `${R}, metrics: {error rate: {}}`],
    [/above 0 and below 1/, steps('{share: 1, for: 1h}')],
    [/for: must be a duration/, steps('{share: 0.1, for: 300}')],
    [/larger share/, steps('{share: 0.5, for: 1h}', '{share: 0.5, for: 1h}')],
    [/more than once/, `${R}, force: {a: [x], b: [x]}`],
    [/more than 16 metrics/, `${R}, metrics: {${many(17, (n) => `m${n}: {}`)}}`],
    [/more than 20 steps/, steps(...many(21, (n) => `{share: ${(n + 1) / 100}, for: 1h}`))],
    [/more than 1000 forced/, `${R}, force: {b: [${many(1_001, (n) => `u${n}`)}]}`],
    [/^102: more than 100 releases/, ...many(101, (n) => `id: r${n}, current: a`)],
  ];
  for (const [expected, ...releases] of cases) {
    const { errors } = read(...releases);
    t.equal(errors.length, 1, errors.join());
    matches(t, errors[0], expected);
  }
});

t.test('a key that looks like a number keeps its spelling', async (t) => {
  const { settings, errors } = read(`${R}, force: {1.10: [x], 007: [y], True: [z]}`);
  t.strictSame(errors, []);
  t.strictSame(
    settings?.releases[0]?.force.map(({ value }) => value),
    ['1.10', '007', 'True'],
  );
  matches(t, read(`${R}, force: {1.10: [x], "1.10": [y]}`).errors, [/unique/]);
});
