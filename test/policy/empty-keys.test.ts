/** Deleting the last entry under a YAML key leaves a valid file. */
import { join } from 'node:path';
import t from 'tap';
import { readAuditSinks } from '#actors/audit-export/sinks-file.js';
import { SETTINGS_FILES } from '#apps/server/modules.js';
import { readShadowConfig } from '#apps/shadow/config.js';
import { readHalosFile } from '#policy/files/halos-file.js';
import { readSettings } from '#policy/files/settings-file.js';
import type { PolicyIssue } from '#policy/validation/issue.js';
import { silentLog } from '#runtime/log/log.js';
import { matches } from '../fixtures/match.js';

function read(name: string, text: string): { settings: any; issues: string[] } {
  const issues: PolicyIssue[] = [];
  const settings =
    name === 'halos.yaml'
      ? readHalosFile({ name, text }, issues)
      : readSettings([{ name, text }], SETTINGS_FILES, issues)[name];
  return { settings, issues: issues.map(({ message }) => message) };
}

t.test('an empty key in a policy file is an empty list or map', (t) => {
  const entity = 'resources:\n  - type: Tool\n    id: t\n';
  for (const [name, text, spelledOut] of [
    ['roles.yaml', 'admin:\n  groups: [a]\n  users:\n', 'admin: {groups: [a], users: []}'],
    ['roles.yaml', 'admin:\n  # users: [ann]\nviewer:\n  groups:\n', '{}'],
    ['requests.yaml', 'requests:\nwebhook:\n', 'requests: []'],
    ['budgets.yaml', 'budgets:\r\n', 'budgets: []'],
    ['halos.yaml', 'resources:\nprincipals:\napprovals:\n', '{}'],
    ['halos.yaml', `${entity}    parents:\n    attrs:\n`, entity],
    ['halos.yaml', `${entity}    attrs:\n      readers:\n`, `${entity}    attrs: {readers: []}`],
  ] as const) {
    t.strictSame(read(name, text), { ...read(name, spelledOut), issues: [] }, text);
  }
  t.end();
});

t.test('a comment that ends with CR alone does not hide the rest of a file', (t) => {
  const text = '# Who may do what\nadmin:\n  users: [ann]\n';
  t.strictSame(read('roles.yaml', text.replaceAll('\n', '\r')), read('roles.yaml', text));
  t.end();
});

t.test('a file that only grants access can be commented out entirely', (t) => {
  for (const text of ['# admin:\r\n#   users: [ann]\r\n', '---\n# none\n']) {
    for (const [name, spelledOut] of [
      ['roles.yaml', '{}'],
      ['requests.yaml', 'requests: []'],
      ['portal.yaml', '{}'],
    ] as const) {
      t.strictSame(read(name, text), { ...read(name, spelledOut), issues: [] }, name);
    }
    matches(t, read('budgets.yaml', text).issues, [/has no content/], 'limits are not dropped');
  }
  t.end();
});

t.test('an empty key that is misspelled or needs a value is still rejected', (t) => {
  for (const [name, text] of [
    ['roles.yaml', 'admin:\n  user:\n'],
    ['roles.yaml', 'admins:\n'],
    ['requests.yaml', 'requests:\n  - kind: role\n    item:\n'],
    ['budgets.yaml', 'budgets:\n  - name: a\n    unit: tokens\n    period: 1h\n    limit:\n'],
    ['halos.yaml', 'principals:\n  - type: Agent\n    id: a\n    owner:\n'],
  ] as const) {
    t.equal(read(name, text).issues.length, 1, text);
  }
  t.end();
});

t.test('the files outside the policy directory follow the same rule', async (t) => {
  const candidate = 'name: a, url: "https://a.example", model: m, maxOutputTokens: 1';
  const item = `{${candidate}, inputPrice: 0, outputPrice: 0, takes: }`;
  const folder = t.testdir({
    'sinks.yaml': 'sinks:\n',
    'shadow.yaml': `limit: 0\nproduction:\ncandidates:\n  - ${item}\n`,
  });
  t.strictSame(await readAuditSinks(join(folder, 'sinks.yaml'), silentLog), []);
  const config = await readShadowConfig(join(folder, 'shadow.yaml'), () => undefined);
  t.strictSame([config.production, config.candidates[0]?.takes], [null, []]);
});
