/** The difference between two versions of a configuration. */
import t from 'tap';
import { type Difference, differenceOf } from '#policy/changes/difference.js';
import { policyDifference } from '#policy/changes/policy-difference.js';
import { boundedSettings, settingsOf, yamlSettings } from '#policy/changes/settings.js';
import { packPolicy } from '#policy/files/policy-archive.js';
import { POLICIES, policyFiles } from '../fixtures/policy-files.js';

const rowsOf = ({ changes }: Difference) => changes.map((change) => Object.values(change));
const ofYaml = (before: string, after: string) =>
  rowsOf(differenceOf(yamlSettings('f', before), yamlSettings('f', after)));

t.test('items of a list are compared by name, and their order counts', async (t) => {
  t.strictSame(
    ofYaml('b: [{name: x, limit: 1}, {name: y}]', 'b: [{name: y}, {name: x, limit: 2}]'),
    [
      ['f: b (order)', 'x\ny', 'y\nx'],
      ['f: b[x].limit', '1', '2'],
    ],
  );
  t.strictSame(ofYaml('a: 1\nb: 2', '# A comment\r\nb: 2\r\na: 1\r\n'), []);
  const users = Array.from({ length: 500 }, (_, at) => `user-${at}`).join();
  t.strictSame(ofYaml(`u: [${users}]`, `u: [${users}, eve]`), [['f: u', '…', '…\neve']]);
});

const offers = (...items: string[]) =>
  `r: [${items.map((item) => `{kind: k, item: ${item}}`).join()}]`;

t.test('an item without a name is found by its content, wherever it has moved', async (t) => {
  const names = Array.from({ length: 32 }, (_, at) => `rule-${at}`);
  t.strictSame(ofYaml(offers(...names), offers(...names.slice(1))), [
    ['f: r[was 1]', 'kind: k\nitem: rule-0', null],
  ]);
  t.strictSame(ofYaml(offers('a', 'b'), offers('c', 'a', 'b')), [
    ['f: r[1]', null, 'kind: k\nitem: c'],
  ]);
  t.strictSame(ofYaml(offers('a', 'b', 'c, s: 1'), offers('b', 'c, s: 2')), [
    ['f: r[2].s', '1', '2'],
    ['f: r[was 1]', 'kind: k\nitem: a', null],
  ]);
  t.strictSame(ofYaml(offers('a', 'b', 'b'), offers('b', 'a', 'b')), [
    ['f: r (order)', 'items 1, 2, 3', 'items 2, 1, 3'],
  ]);
  t.strictSame(ofYaml(offers('a, password: x', 'b'), offers('c', 'b', 'a, password: y')), [
    ['f: r[1]', null, 'kind: k\nitem: c'],
    ['f: r[3].password', '(secret)', '(secret) (changed)'],
    ['f: r (order)', 'items 1, 2', 'items 2, 1'],
  ]);
});

t.test('a list of values shows only those that changed, and a new order apart', async (t) => {
  t.strictSame(ofYaml('u: [a, b, c]', 'u: [a, c]'), [['f: u', '…\nb\n…', '…']]);
  t.strictSame(ofYaml('u: [a, b, c, d]', 'u: [a, d, c]'), [
    ['f: u', '…\nb\n…', '…'],
    ['f: u (order)', 'c\nd', 'd\nc'],
  ]);
  t.strictSame(ofYaml('u: [a, b]', 'u: [a, b, b]'), [['f: u', '…', '…\nb']]);
  t.strictSame(ofYaml("u: [{id: '7', n: 1}]", "u: [{id: '7', n: 2}]"), [['f: u[7].n', '1', '2']]);
});

t.test('a secret in a URL or a header shows only that it changed', async (t) => {
  for (const form of [
    'url: https://h/hooks/S',
    'url: https://h/v1?k=S',
    'url: https://u:S@h',
    'headers: {x: S}',
    'password: S',
    '{S',
  ]) {
    const rows = ofYaml(form.replace('S', 'hunter1'), form.replace('S', 'hunter2'));
    t.match(rows[0]?.[2], /\(changed\)$/, form);
    t.notMatch(JSON.stringify(rows), /hunter/);
  }
  t.strictSame(ofYaml('', 'headers: {x: 73914682}'), [['f: headers.x', null, '(secret)']]);
});

t.test('rules are compared by ID, without their comments, in any file of rules', async (t) => {
  const rule = '@id("new")\nforbid (principal, action, resource) when { context.a == "; //" };';
  const after = policyFiles({
    'agents.cedar': `// Another; comment\n${POLICIES.replace('"prod"', '"live"')}`,
    'more.cedar.trial': rule,
  });
  const rows = rowsOf(
    await policyDifference({ before: packPolicy(policyFiles()), after: packPolicy(after) }),
  );
  t.equal(rows[0]?.[0], 'agents.cedar: rule not-in-prod');
  t.strictSame(rows.slice(1), [['more.cedar.trial: rule new', null, rule]]);
});

t.test('many changes to one file hide neither another file nor their number', async (t) => {
  const many = (last: number) => settingsOf('big', { ...Array(5_000).fill(1), last });
  const { changes, total } = differenceOf([], [...many(1), ...settingsOf('small', { a: 1 })]);
  t.strictSame([changes.length, total, changes[1]?.setting], [200, 5_002, 'small: a']);
  t.equal(differenceOf(boundedSettings(many(1)), boundedSettings(many(2))).total, 1);
});
