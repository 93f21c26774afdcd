/** `halo init --check` compares a setup with what `halo init` writes today. */

import { renameSync, rmSync, writeFileSync } from 'node:fs';
import t from 'tap';
import { RULE_REVISIONS } from '#apps/halo/init/rule-revisions.js';
import { revisionsOf } from '#apps/halo/init/template-parts.js';
import { containing, matches } from '../../fixtures/match.js';
import { DOMAIN, Setup } from './fixtures/checked-setup.js';

const CLOUD = ['--provider', 'bedrock', '--aws-region', 'eu-central-1'];

t.test('a new setup lacks nothing, however its files are saved', async (t) => {
  const setup = await new Setup(t).init(...CLOUD, ...DOMAIN);
  matches(t, await setup.run('--check'), { exitCode: 0, out: /^The setup has every file.*\n$/ });
  for (const name of setup.files().keys()) {
    setup.edit(name, (text) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le'));
  }
  t.strictSame(await setup.missing(), []);
});

t.test('every file and variable that init writes is missed, with a reason', async (t) => {
  const setup = await new Setup(t).init(...DOMAIN);
  const files = setup.files();
  const variables = [...(files.get('server.env') ?? '').matchAll(/^(\w+)=/gm)].map(
    ([, name]) => name,
  );
  for (const name of files.keys()) rmSync(setup.path(name));
  writeFileSync(setup.path('server.env'), '');
  const names = [...files.keys()].filter((name) => !/^server.env$|anthropic.key$/.test(name));
  t.strictSame(
    (await setup.missing(...DOMAIN)).sort(),
    [
      ...names.map((name) => `${name}: file`),
      ...variables.map((name) => `server.env: ${name}`),
    ].sort(),
  );
  const { exitCode, out } = await setup.run('--check', ...DOMAIN);
  t.equal(exitCode, 1);
  t.notMatch(out, /Reason: *$/m);
  t.strictSame([...setup.files()], [['server.env', '']], 'nothing was written');
});

t.test('a missing key, entry, rule or line is named with its own comment', async (t) => {
  const setup = await new Setup(t).init(...CLOUD, ...DOMAIN);
  const drop = (name: string, part: RegExp) => setup.edit(name, (text) => text.replace(part, ''));
  drop('gateway.yaml', /^ +adapt.*\n/m);
  drop('policy/budgets.yaml', /^ +- .name: prompt.*\n/m);
  drop('policy/gateway.cedar', /^@id\("call-tools"\)\n.*\n/m);
  drop('policy/schema.cedarschema', /, namesOnly\?: Bool/);
  drop('policy/schema.cedarschema', /, sql\?: Set<String>/);
  drop('systemd/halos.service', /^TimeoutStopSec.*\n/m);
  matches(t, await setup.missing(), [
    'gateway.yaml: providers[bedrock].adapt',
    'systemd/halos.service: TimeoutStopSec',
    /^policy.schema.cedarschema: .*tool:call.*sql/,
    /^policy.schema.cedarschema: .*namesOnly/,
    'policy/gateway.cedar: call-tools',
    'policy/budgets.yaml: budgets[prompt]',
  ]);
  const { out } = await setup.run('--check');
  t.match(out, containing('    adapt: true\n    Reason: omit the flags'));
  t.match(out, /name: prompt.*\n {4}Reason: Stops a runaway loop/);
});

t.test('a schema without the targets of commands gets their purpose as the reason', async (t) => {
  const setup = await new Setup(t).init();
  setup.edit('policy/schema.cedarschema', (text) => text.replace(/^ +variables\?.*\n/m, ''));
  t.match((await setup.run('--check')).out, /kubeContext.*\n {4}Reason: .*production/);
});

t.test('a rule from before its last revision is outdated, and an adapted one is not', async (t) => {
  const setup = await new Setup(t).init();
  setup.edit('policy/hooks-deletes.cedar', (text) =>
    text
      .replace(/^.. Revision \d+\n(?=@id\("confirm-lose-earlier-work)/m, '')
      .replace('"dist", ', '"ours", '),
  );
  t.strictSame(await setup.missing(), ['policy/hooks-deletes.cedar: confirm-lose-earlier-work']);
  matches(t, await setup.run('--check'), {
    exitCode: 1,
    out: /outdated confirm-lose-earlier-work\n {4}Reason: Revision 2, from Halos 1.3: it covers/,
  });
});

t.test('the comment of an earlier release counts if it names the last change', async (t) => {
  const setup = await new Setup(t).init();
  const marker = /^.. Revis.*\n(?=@id\("protect-agent-settings)/m;
  const mark = (comment: string) =>
    setup.edit('policy/hooks.cedar', (text) => text.replace(marker, `// ${comment}\n`));
  mark('Revised in 1.2: in our own words.');
  t.strictSame(await setup.missing(), []);
  mark('Revised in 1.1: an earlier change.');
  t.strictSame(await setup.missing(), ['policy/hooks.cedar: protect-agent-settings']);
  mark('Revision 9');
  t.strictSame(await setup.missing(), [], 'a newer release wrote it');
});

t.test('a new setup has no history, and halo explains each revision', async (t) => {
  const rules = [...(await new Setup(t).init()).files().values()].join('\n');
  t.notMatch(rules, /Revised in/);
  const revised = [...revisionsOf(rules)].filter(([, revision]) => revision > 1);
  const explained = [...RULE_REVISIONS].map(([id, changes]) => [id, changes.length + 1]);
  t.strictSame(revised.sort(), explained.sort());
});

t.test('the user’s rules are named if their file has something to update', async (t) => {
  const setup = await new Setup(t).init();
  const own = (id: string) => `@id("${id}")\nforbid (principal, action, resource);\n`;
  setup.edit('policy/hooks-git.cedar', (text) => text + own('in-a-current-file'));
  setup.edit('policy/hooks.cedar', (text) => text + own('no-publishing') + own('no-sudo'));
  t.notMatch((await setup.run('--check')).out, /no-publishing/);
  setup.edit('policy/hooks.cedar', (text) => text.replace(/^.. Revision .*\n/gm, ''));
  const { out } = await setup.run('--check');
  t.match(out, /of your own:\n {2}policy.hooks.cedar: no-publishing, no-sudo\n\n/);
  t.notMatch(out, /in-a-current-file/);
});

t.test('the user’s own choices are not missed', async (t) => {
  const setup = await new Setup(t).init();
  const replace = (name: string, old: string | RegExp, text: string) =>
    setup.edit(name, (all) => all.replace(old, text));
  replace('policy/teams.yaml', 'engineering', 'platform');
  replace('policy/roles.yaml', '{users:', '{groups:');
  replace('policy/budgets.yaml', '$100', '$5');
  replace('server.env', /^HALO_DATA_DIR=.*/m, 'export HALO_DATABASE_URL_FILE=secrets/url');
  replace('server.env', 'DIR=policy', 'DIR=rules');
  replace('server.env', 'secrets/token-key.pem', 'tokens.pem');
  renameSync(setup.path('secrets/token-key.pem'), setup.path('tokens.pem'));
  renameSync(setup.path('policy/hooks-git.cedar'), setup.path('policy/ours.cedar'));
  renameSync(setup.path('policy'), setup.path('rules'));
  t.strictSame(await setup.missing(), []);
  t.match((await setup.run('--check')).out, /--domain HOST:\n.*SHUTDOWN_GRACE.*halos.service/s);
});

t.test('a setup that cannot be read is an error that names the cause', async (t) => {
  const setup = new Setup(t);
  matches(t, await setup.run('--check'), { exitCode: 2, err: /server.env does not exist/ });
  matches(t, await setup.run('--print', 'x'), { exitCode: 2, err: /requires --check/ });
  await setup.init();
  matches(t, await setup.run('--check', '--print', 'x'), {
    exitCode: 2,
    err: /one of .*server.env/,
  });
  setup.edit('prices.yaml', () => 'a: 1\na: 2\n');
  matches(t, await setup.run('--check'), { exitCode: 2, err: /prices.yaml, line 2: invalid YAML/ });
});

t.test('a budget of another name counts, if it limits the same calls', async (t) => {
  const setup = await new Setup(t).init();
  const replace = (old: string, text: string) =>
    setup.edit('policy/budgets.yaml', (all) => all.replace(old, text));
  replace(
    'name: keys, per: key, unit: microusd, period: month',
    'name: own, per: key, unit: microusd, period: day',
  );
  t.strictSame(await setup.missing(), []);
  replace('name: own,', 'name: own, models: [gpt-5],');
  t.strictSame(await setup.missing(), ['policy/budgets.yaml: budgets[keys]']);
});
