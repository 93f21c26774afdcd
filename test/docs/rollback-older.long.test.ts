/** The rollback table of docs/releases/1.2.md, against the programs of release 1.1. */
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';
import { RELEASE_1_1, testWithRelease } from '../apps/server/fixtures/released-build.js';
import { containing, matches } from '../fixtures/match.js';
import { NewSetup } from '../fixtures/programs/new-setup.js';
import { notesSince } from './upgrade-notes.js';

/** A return to 1.1 also needs the steps for each later release. */
const TABLE = notesSince('1.1.0');

const CHECKS = {
  policy: ['halo', 'policy', 'check', 'halos/policy'],
  gateway: ['halo-gateway', 'check', '--config-file', 'halos/gateway.yaml'],
} as const;

const CONNECTIONS = `servers:
  - name: wiki
    url: https://wiki.example.com/mcp
    scope: read
    client: {id: halos, issuer: "https://login.example.com"}
`;
const ENDPOINTS = ['authorization', 'token'].map((key) => `${key}: "https://example.com/${key}"`);
const adding = (line: string) => (text: string) => `${text}    ${line}\n`;

/** What a row names, the file that has it, how to add it, and the check that then fails. */
const SETTINGS: readonly [string, string, (text: string) => string, keyof typeof CHECKS][] = [
  ['`period: 1min`', 'policy/budgets.yaml', (text) => text.replace(': day', ': 1min'), 'policy'],
  [
    '`catalogIds`',
    'gateway.yaml',
    (text) => text.replace('inferenceProfile: "us"', '$&, catalogIds: true'),
    'gateway',
  ],
  [
    'providers for both APIs',
    'gateway.yaml',
    (text) => text.replace('{name: bedrock}', '{name: bedrock-openai}'),
    'gateway',
  ],
  [
    '`issuer`',
    'policy/connections.yaml',
    (text) => text.replace(/, (issuer: .*)}/, '}\n    $1'),
    'policy',
  ],
  [
    '`endpoints`',
    'policy/connections.yaml',
    adding(`endpoints: {${ENDPOINTS.join(', ')}}`),
    'policy',
  ],
  ['`resource`', 'policy/connections.yaml', adding('resource: false'), 'policy'],
];

testWithRelease(t, RELEASE_1_1, 'the rollback table is complete', async (t, server) => {
  const cloud = ['--provider', 'bedrock', '--aws-region', 'us-east-1'];
  const direct = ['--provider', 'anthropic', '--provider-key-file', 'key'];
  const setup = await NewSetup.init(t, [], ...direct, ...cloud, '--domain', 'halo.example.com');
  const released = (program: string, ...args: string[]) =>
    setup.spawn(process.execPath, [join(dirname(server), `${program}.js`), ...args]);

  const flagsIn = (help: string): string[] => help.match(/(?<=^ +)--[a-z-]+/gm) ?? [];
  for (const [program, command] of [
    ['halo-server', 'serve'],
    ['halo-gateway', 'serve'],
    ['halo', 'up'],
  ] as const) {
    const known = flagsIn((await released(program, command, '--help')).out);
    const flags = flagsIn(await setup.must(program, command, '--help'));
    t.ok(known.length > 0, `${program} ${command} has options`);
    for (const flag of flags.filter((one) => !known.includes(one))) {
      matches(t, TABLE, containing(`\`${flag}\``), `the table names ${flag}`);
    }
  }

  writeFileSync(join(setup.home, 'halos/policy/connections.yaml'), CONNECTIONS);
  // The only steps that a new setup needs, for each release from 1.6.0 back to 1.1.0.
  setup.edit('halos/policy/halos.yaml', (text) => text.replace(/^mcp:.*\n/m, ''));
  setup.edit('halos/server.env', (text) => text.replace(/^HALO_EXPECT_BACKUPS=.*\n/m, ''));
  setup.edit('halos/server.env', (text) => text.replace(/^HALO_POLICY_EDITS=.*\n/m, ''));
  setup.edit('halos/gateway.yaml', (text) => text.replace(/^requireOwner:.*\n/m, ''));
  setup.edit('halos/gateway.yaml', (text) => text.replace(/^scanUserText:.*\n/m, ''));
  setup.edit('halos/policy/audit-log.yaml', (text) => text.replace(/^keepTargets:.*\n/m, ''));
  setup.edit('halos/policy/budgets.yaml', (text) => text.replace(/^.*per: key.*\n/m, ''));
  setup.edit('halos/gateway.yaml', (text) => text.replace(/^secretNotices:.*\n/m, ''));
  setup.edit('halos/gateway.yaml', (text) => text.replace(/^likelyHolds:.*\n/m, ''));
  setup.edit('halos/gateway.yaml', (text) => text.replaceAll(', catalogIds: true', ''));
  for (const [program, ...args] of Object.values(CHECKS)) {
    matches(t, await released(program, ...args), { code: 0 }, `${program} accepts a new setup`);
  }

  for (const [named, file, add, check] of SETTINGS) {
    const [program, ...args] = CHECKS[check];
    const original = setup.read(`halos/${file}`);
    setup.edit(`halos/${file}`, add);
    const codes = [await setup.run(program, ...args), await released(program, ...args)];
    t.strictSame(
      [TABLE.includes(named), ...codes.map(({ code }) => code === 0)],
      [true, true, false],
      `${named} is listed, and only release 1.1 rejects it`,
    );
    setup.edit(`halos/${file}`, () => original);
  }

  const serverEnv = setup.read('halos/server.env');
  for (const [named, name, value] of [
    ['`HALO_UWEBSOCKETS_DIR`', 'HALO_UWEBSOCKETS_DIR', 'uws'],
    ['`HALO_OUTBOUND_*`', 'HALO_OUTBOUND_NO_PROXY', 'example.com'],
  ] as const) {
    setup.edit('halos/server.env', () => `${serverEnv}${name}=${value}\n`);
    matches(t, TABLE, containing(named));
    const started = await released('halo', 'up', '--listen', '127.0.0.1:0');
    matches(t, started, { code: 2, err: containing(name) }, `release 1.1 rejects ${name}`);
  }

  const tested = await released('halo', 'policy', 'test', 'halos/policy');
  t.equal(TABLE.includes('`tests.yaml`'), tested.code !== 0, 'the starter tests, if they fail');
});
