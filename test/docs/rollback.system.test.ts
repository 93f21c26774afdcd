/** The release notes' steps for a return to a recent release, against that release's programs. */
import { dirname, join } from 'node:path';
import t from 'tap';
import {
  LAST_RELEASE,
  RELEASE_1_2,
  RELEASE_1_3,
  RELEASE_1_4,
  RELEASE_1_5,
  RELEASE_1_6,
  testWithRelease,
} from '../apps/server/fixtures/released-build.js';
import { containing, matches } from '../fixtures/match.js';
import { NewSetup } from '../fixtures/programs/new-setup.js';
import { notesSince } from './upgrade-notes.js';

testWithRelease(
  t,
  [LAST_RELEASE, RELEASE_1_5, RELEASE_1_4, RELEASE_1_3, RELEASE_1_2],
  'the notes name what that release rejects',
  async (t, server, release) => {
    const cloud = ['--provider', 'bedrock', '--aws-region', 'us-east-1'];
    const direct = ['--provider', 'anthropic', '--provider-key-file', 'key'];
    const setup = await NewSetup.init(t, [], ...direct, ...cloud, '--domain', 'halo.example.com');
    const released = (program: string, ...args: string[]) =>
      setup.spawn(process.execPath, [join(dirname(server), `${program}.js`), ...args]);

    const version = (await released('halo', '--version')).out.trim();
    const notes = notesSince(version);
    matches(t, notes, containing(`an upgrade from ${version.replace(/\.\d+$/, '')},`));

    const flagsIn = (help: string): string[] => help.match(/(?<=^ +)--[a-z-]+/gm) ?? [];
    for (const [program, command] of [
      ['halo-server', 'serve'],
      ['halo-gateway', 'serve'],
      ['halo', 'up'],
      ['halo', 'backup'],
    ] as const) {
      const known = flagsIn((await released(program, command, '--help')).out);
      const flags = flagsIn(await setup.must(program, command, '--help'));
      t.ok(known.length > 0, `${program} ${command} has options`);
      for (const flag of flags.filter((one) => !known.includes(one))) {
        matches(t, notes, containing(`\`${flag}\``), `the notes name ${flag}`);
      }
    }

    const isBefore15 = release !== RELEASE_1_6 && release !== RELEASE_1_5;
    const isBefore16 = release !== RELEASE_1_6;
    if (isBefore16) matches(t, notes, containing('`HALO_EXPECT_BACKUPS=true`'));
    // The address is checked after the names in server.env, so neither run starts a server.
    const start = () => released('halo', 'up', '--listen', 'no address');
    const since14 = isBefore15 ? ['HALO_POLICY_EDITS'] : [];
    const since15 = isBefore16 ? ['HALO_EXPECT_BACKUPS'] : [];
    for (const name of [...since14, ...since15]) {
      matches(t, notes, containing(`Remove \`${name}\` from \`server.env\``));
      matches(t, await start(), { code: 2, err: containing(name) });
      setup.edit('halos/server.env', (text) => text.replace(new RegExp(`^${name}=.*\n`, 'm'), ''));
    }
    matches(t, await start(), { code: 2, err: containing('listen') });
    if (isBefore15) {
      for (const [file, key] of [
        ['gateway.yaml', 'scanUserText'],
        ['policy/audit-log.yaml', 'keepTargets'],
      ]) {
        matches(t, notes, containing(`\`${key}: true\``));
        setup.edit(`halos/${file}`, (text) => text.replace(new RegExp(`^${key}:.*\n`, 'm'), ''));
      }
    }
    if (release === RELEASE_1_3 || release === RELEASE_1_2) {
      matches(t, notes, containing('a budget with `per: key`'));
      setup.edit('halos/policy/budgets.yaml', (text) => text.replace(/^.*per: key.*\n/m, ''));
    }
    matches(t, notes, containing('`halos.yaml` has `mcp: {requireUseForTools: true}`, remove it'));
    setup.edit('halos/policy/halos.yaml', (text) => text.replace(/^mcp:.*\n/m, ''));
    matches(t, await released('halo', 'policy', 'check', 'halos/policy'), { code: 0 });
    if (release === RELEASE_1_3 || release === RELEASE_1_2) {
      matches(t, notes, /`secretNotices: true`[^-]*remove it before a rollback/);
      setup.edit('halos/gateway.yaml', (text) => text.replace(/^secretNotices:.*\n/m, ''));
    }
    if (release === RELEASE_1_2) {
      matches(t, notes, containing('| `likelyHolds` in `gateway.yaml` | Remove it'));
      setup.edit('halos/gateway.yaml', (text) => text.replace(/^likelyHolds:.*\n/m, ''));
    }
    matches(
      t,
      notes,
      containing('`gateway.yaml` has `requireOwner` or `hideSecrets`, remove them'),
    );
    setup.edit('halos/gateway.yaml', (text) => text.replace(/^requireOwner:.*\n/m, ''));
    const checked = await released('halo-gateway', 'check', '--config-file', 'halos/gateway.yaml');
    matches(t, checked, { code: 0 });
    const tested = await released('halo', 'policy', 'test', 'halos/policy');
    const isWarned = notes.includes('remove the examples that fail');
    t.equal(isWarned, tested.code !== 0, 'the starter tests, if they fail');
  },
);
