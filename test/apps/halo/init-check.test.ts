/** `halo init --check` lists the upgrade steps that apply to a setup. */

import { renameSync, rmSync, writeFileSync } from 'node:fs';
import t from 'tap';
import { containing, matches } from '../../fixtures/match.js';
import { writeScript } from '../halod/fixtures/other-node.js';
import { DOMAIN, Setup } from './fixtures/checked-setup.js';

const CLOUD = ['--provider', 'bedrock', '--aws-region', 'eu-central-1'];

t.test('a new setup needs no step, however its files are saved', async (t) => {
  const setup = await new Setup(t).init(...CLOUD, ...DOMAIN);
  matches(t, await setup.run('--check'), {
    exitCode: 0,
    out: /\nThe devices’ versions were not checked.*\nThe setup needs no upgrade step.\n$/,
  });
  const { out } = await setup.run('--check');
  t.match(out, /^This release’s halod needs Node\.js 26.*\n.*Laptops .* before `halod update`/);
  t.match(out, /dev containers.*Before you upgrade it,\n +change their recipes/);
  for (const name of setup.files().keys()) {
    setup.edit(name, (text) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le'));
  }
  t.strictSame(await setup.steps(), []);
});

t.test('what the files that run Halos lack is named with its reason', async (t) => {
  const setup = await new Setup(t).init(...DOMAIN);
  setup.edit('systemd/halos.service', (text) => text.replace(/^TimeoutStopSec.*\n/m, ''));
  setup.edit('.gitignore', (text) => text.replace('/secrets/\n', ''));
  rmSync(setup.path('systemd/halos-backup.timer'));
  rmSync(setup.path('Caddyfile'));
  const before = setup.files();
  const steps = [
    '.gitignore: missing /secrets/',
    'systemd/halos-backup.timer: missing file',
    'systemd/halos.service: missing TimeoutStopSec',
  ];
  t.strictSame((await setup.steps()).sort(), steps, 'a setup can have a proxy of its own');
  t.strictSame((await setup.steps(...DOMAIN)).sort(), [...steps, 'Caddyfile: missing file'].sort());
  matches(t, await setup.run('--check'), {
    exitCode: 1,
    out: containing('--print FILE\n3 steps.'),
  });
  t.strictSame(setup.files(), before, 'nothing was written');
});

t.test('a unit whose Node is too old is a step', async (t) => {
  const setup = await new Setup(t).init(...DOMAIN);
  const node = setup.path('100% old/node');
  const word = JSON.stringify(node.replace('%', '%%'));
  setup.replace('systemd/halos.service', /^ExecStart=\S+/m, `ExecStart=${word}`);
  writeScript(node, 'echo v22.23.2');
  t.strictSame(await setup.steps(), ['systemd/halos.service: outdated Node.js in ExecStart']);
  matches(
    t,
    (await setup.run('--check')).out,
    /It runs Node\.js 22\.23\.2, and this release needs/,
  );
  writeScript(node, `echo ${process.version}`);
  t.strictSame(await setup.steps(), []);
});

t.test('the user’s own choices are no step', async (t) => {
  const setup = await new Setup(t).init();
  setup.replace('policy/teams.yaml', 'engineering', 'platform');
  setup.replace('policy/budgets.yaml', /^ +- .name: prompt.*\n/m, '');
  setup.replace('policy/hooks-deletes.cedar', '"dist", ', '"ours", ');
  setup.replace('server.env', /^HALO_POLICY_EDITS.*/m, '');
  setup.replace('server.env', 'DIR=policy', 'DIR=rules');
  for (const name of ['seats.yaml', 'audit-log.yaml', 'hooks-agents.cedar']) {
    rmSync(setup.path(`policy/${name}`));
  }
  renameSync(setup.path('policy/hooks-git.cedar'), setup.path('policy/ours.cedar'));
  renameSync(setup.path('policy'), setup.path('rules'));
  t.strictSame(await setup.steps(), []);
});

t.test('an edited rule is a step only while it lacks a revision', async (t) => {
  const setup = await new Setup(t).init();
  setup.replace('policy/hooks.cedar', '"*/.mcp.json"', '"*/.ours.json"');
  const marker = /^.. Revis.*\n(?=@id\("protect-agent-settings)/m;
  const mark = (comment: string) => setup.replace('policy/hooks.cedar', marker, `// ${comment}\n`);
  mark('Revised in 1.2: in our own words.');
  t.strictSame(await setup.steps(), []);
  mark('Revised in 1.1: an earlier change.');
  t.strictSame(await setup.steps(), ['policy/hooks.cedar: outdated protect-agent-settings']);
  matches(t, (await setup.run('--check')).out, /Revision 2, from Halos 1.2: it covers more/);
  mark('Revision 9');
  t.strictSame(await setup.steps(), [], 'a newer release wrote it');
});

t.test('a deleted key is named only if its value no longer applies', async (t) => {
  const setup = await new Setup(t).init();
  const keys = (value: boolean) => {
    setup.replace(
      'gateway.yaml',
      /(\ndecide:.*)?$/s,
      `\ndecide: ${value}\nrequireOwner: ${value}\n`,
    );
  };
  keys(true);
  t.strictSame(await setup.steps(), []);
  keys(false);
  t.strictSame(await setup.steps(), ['gateway.yaml: decide', 'gateway.yaml: requireOwner']);
});

t.test('a changed default is a step only where it matters, and until the update', async (t) => {
  const setup = await new Setup(t).init(...CLOUD);
  setup.removeMark();
  const always = [
    'gateway.yaml: decide',
    'gateway.yaml: requireOwner',
    'gateway.yaml: requireAgent',
    'gateway.yaml: hideSecrets',
    'gateway.yaml: adapt',
    'prices.yaml: estimates',
  ];
  const last = [
    'policy/audit-log.yaml: allowedCommands',
    'server.env: HALO_AUDIT_ARCHIVE_AFTER',
    'policy: not updated',
  ];
  t.strictSame(await setup.steps(), [...always, ...last]);

  setup.replace('gateway.yaml', /^# (publicUrl|mcp):/gm, '$1:');
  setup.replace(
    'gateway.yaml',
    /region: "eu-central-1", inferenceProfile: "eu"/g,
    'region: ap-south-1, inferenceProfile: global',
  );
  setup.replace('policy/halos.yaml', /^agents:.*/m, '');
  setup.replace('policy/teams.yaml', /^signInGroups.*/m, '');
  setup.replace('policy/teams.yaml', 'leads: []', 'groups: [staff]');
  writeFileSync(
    setup.path('policy/own.cedar'),
    `@id("no-models")
forbid (principal in Team::"engineering", action == Action::"model:call", resource);
@id("no-drop")
forbid (principal, action == Action::"tool:call", resource)
when { context has sql && context.sql.contains("drop") && resource in Mcp_Server::"ours" };`,
  );
  t.strictSame(
    (await setup.steps()).filter((one) => ![...always, ...last].includes(one)),
    [
      'gateway.yaml: inferenceProfile',
      'policy/halos.yaml: mcp.requireUseForTools',
      'policy/own.cedar: no-models',
      'policy/own.cedar: no-drop',
      'policy/teams.yaml: signInGroups',
    ],
  );
  matches(t, await setup.run('--update', '--yes'), { exitCode: 0, out: /own.cedar: no-drop/ });
  t.strictSame(await setup.steps(), []);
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
  setup.replace('policy/teams.yaml', 'teams:', 'team:');
  matches(t, (await setup.steps())[0], /^policy.teams.yaml: settings_invalid in line/);
  setup.edit('prices.yaml', () => 'a: 1\na: 2\n');
  matches(t, await setup.run('--check'), { exitCode: 2, err: /prices.yaml, line 2: invalid YAML/ });
});
