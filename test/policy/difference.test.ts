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
      ['f: b', 'x\ny', 'y\nx'],
      ['f: b[x].limit', '1', '2'],
    ],
  );
  t.strictSame(ofYaml('a: 1\nb: 2', '# A comment\r\nb: 2\r\na: 1\r\n'), []);
  const users = Array.from({ length: 500 }, (_, at) => `user-${at}`).join();
  t.strictSame(ofYaml(`u: [${users}]`, `u: [${users}, eve]`), [['f: u', '…', '…\neve']]);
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
