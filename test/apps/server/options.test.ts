/** Parsing and validation of `halo-server serve` options, from flags and the environment. */
import { join } from 'node:path';
import { Command } from 'commander';
import t from 'tap';
import {
  readServeOptions,
  SERVE_OPTIONS,
  type ServeOptionName,
  type ServeOptions,
} from '#apps/server/options.js';
import { ONE_SHOT_OPTIONS, oneShotLocation } from '#command-line/options/data-location.js';
import { declareOptions, gatherOptions } from '#command-line/options/option-table.js';
import {
  formatDuration,
  parseDurationMs,
  parseListenAddress,
  parseNetworks,
} from '#command-line/options/option-values.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { matches, throwsWith } from '../../fixtures/match.js';

function read(line: string, environment: Record<string, string> = {}): ServeOptions {
  const command = new Command('serve').exitOverride().configureOutput({ writeErr: () => {} });
  declareOptions(command, SERVE_OPTIONS);
  command.parse(line.split(' ').filter(Boolean), { from: 'user' });
  return readServeOptions(gatherOptions<ServeOptionName>(command, SERVE_OPTIONS, environment));
}

const POSTGRES = '--database-url-file url --signing-key-file key --admin-token-file tokens';

t.test('--dev alone selects the file backend in ./.halos, on loopback', async (t) => {
  t.strictSame(read('--dev'), {
    dev: true,
    listen: { host: '127.0.0.1', port: 8080 },
    metricsListen: { host: '127.0.0.1', port: 9464 },
    backend: { kind: 'file', dataDir: './.halos' },
    adminTokenFile: '.halos/admin-token',
    signingKeyFile: '.halos/signing-key.pem',
    policyDir: null,
    checkpointFile: '.halos/published-checkpoints.json',
    scimTokenFile: null,
    publicUrl: null,
    modules: {
      auditSinks: { file: null },
      auditRetention: undefined,
      findings: null,
      edits: { isEnabled: false, isAlone: true },
      callRetention: { days: undefined, recordsMax: undefined },
      forge: { file: null },
      controller: { tickMs: 5_000, delayMs: 60_000 },
      agents: { keyFile: '.halos/token-key.pem', createsKey: true, filesDir: null },
      signIn: {
        cookieDomain: null,
        idleMs: 7_200_000,
        maxMs: 43_200_000,
        provider: null,
        allowsLinks: true,
      },
      connections: { keyFile: null, filesDir: null },
    },
    outbound: { proxyUrl: undefined, proxyKeyFile: undefined, exceptions: [], caFile: undefined },
    frontThreads: null,
    front: 'auto',
    uWebSocketsDir: undefined,
    actorThreads: null,
    trustedProxies: [],
    leaseTtlMs: 15_000,
    shutdownGraceMs: 8_000,
    logLevel: 'info',
    readyFile: null,
  });
});

t.test('the options of serve are parsed into their settings', async (t) => {
  const all = read(
    `${POSTGRES} --listen [::1]:0 --metrics-listen 0.0.0.0:9000 --database-direct-url-file direct` +
      ' --database-pooled --database-max-conns 32 --database-insecure-tls --auto-migrate' +
      ' --front-threads 2 --actor-threads 3 --trusted-proxies 10.1.2.3/8,::1' +
      ' --lease-ttl 3s --shutdown-grace 500ms --log-level debug --ready-file ready' +
      ' --checkpoint-file checkpoints --policy-dir policy --audit-sinks-file sinks' +
      ' --public-url https://halo.example.com --oidc-issuer https://login.example.com/realms/a' +
      ' --oidc-client-id halos --oidc-client-secret-file secret --oidc-scopes openid,groups' +
      ' --oidc-user-claim upn --oidc-trust-email --oidc-groups-claim roles' +
      ' --session-idle 1h --session-max 8h --cookie-domain example.com --scim-token-file scim',
  );
  t.strictSame(all, {
    dev: false,
    listen: { host: '::1', port: 0 },
    metricsListen: { host: '0.0.0.0', port: 9000 },
    backend: {
      kind: 'postgres',
      urlFile: 'url',
      directUrlFile: 'direct',
      pooled: true,
      connectionsMax: 32,
      insecureTls: true,
      autoMigrate: true,
    },
    adminTokenFile: 'tokens',
    signingKeyFile: 'key',
    policyDir: 'policy',
    checkpointFile: 'checkpoints',
    scimTokenFile: 'scim',
    publicUrl: 'https://halo.example.com',
    modules: {
      auditSinks: { file: 'sinks' },
      auditRetention: undefined,
      findings: null,
      edits: { isEnabled: false, isAlone: false },
      callRetention: { days: undefined, recordsMax: undefined },
      forge: { file: null },
      controller: { tickMs: 5_000, delayMs: 60_000 },
      agents: { keyFile: null, createsKey: false, filesDir: null },
      signIn: {
        cookieDomain: 'example.com',
        idleMs: 3_600_000,
        maxMs: 28_800_000,
        provider: {
          issuer: 'https://login.example.com/realms/a',
          clientId: 'halos',
          clientSecretFile: 'secret',
          scopes: 'openid groups',
          userClaim: 'upn',
          trustsEmail: true,
          groupsClaim: 'roles',
        },
        allowsLinks: false,
      },
      connections: { keyFile: null, filesDir: null },
    },
    outbound: { proxyUrl: undefined, proxyKeyFile: undefined, exceptions: [], caFile: undefined },
    frontThreads: 2,
    front: 'auto',
    uWebSocketsDir: undefined,
    actorThreads: 3,
    trustedProxies: ['10.0.0.0/8', '::1/128'],
    leaseTtlMs: 3_000,
    shutdownGraceMs: 500,
    logLevel: 'debug',
    readyFile: 'ready',
  });
});

t.test('an option comes from the environment when its flag is omitted', async (t) => {
  const environment = {
    HALO_DATA_DIR: 'from-environment',
    HALO_LISTEN: '127.0.0.1:1',
    HALO_SHUTDOWN_GRACE: '9s',
    HALO_DEV: 'false',
    HALO_READY_FILE: '',
  };
  const options = read('--listen 127.0.0.1:2', environment);
  t.strictSame(options.backend, { kind: 'file', dataDir: 'from-environment' });
  t.equal(options.listen.port, 2, 'the command line wins');
  t.equal(options.shutdownGraceMs, 9_000);
  t.equal(options.dev, false, 'a switch in the environment can be off');
  t.equal(options.readyFile, null, 'an empty variable counts as not set');
  t.equal(read('', { HALO_DEV: '1' }).dev, true);
  t.throws(
    () => read('--dev', { HALO_DATABASE_POOLED: 'yes' }),
    /HALO_DATABASE_POOLED must be true or false/,
  );
});

t.test('the lease TTL is configurable within the elector’s limits', async (t) => {
  t.equal(read('--dev').leaseTtlMs, 15_000);
  t.equal(read(`${POSTGRES} --lease-ttl 3s`).leaseTtlMs, 3_000);
  t.equal(read('--dev', { HALO_LEASE_TTL: '5m' }).leaseTtlMs, 300_000);
  for (const wrong of ['999ms', '301s', '0', 'soon']) {
    t.throws(() => read(`--dev --lease-ttl ${wrong}`), /^--lease-ttl/, wrong);
  }
});

t.test('a server on a free port has its metrics on a free port too', async (t) => {
  t.equal(read('--dev --listen 127.0.0.1:0').metricsListen.port, 0);
  const both = read('--dev --listen 127.0.0.1:0 --metrics-listen 127.0.0.1:9000');
  t.equal(both.metricsListen.port, 9000);
});

t.test('conflicting serve options are usage errors', async (t) => {
  const invalid: ReadonlyArray<readonly [string, RegExp]> = [
    ['', /specify the storage/],
    [
      '--data-dir d --database-url-file u',
      /--data-dir and --database-url-file are mutually exclusive/,
    ],
    [`--dev ${POSTGRES}`, /--dev and --database-url-file are mutually exclusive/],
    ['--dev --listen 127.0.0.1:9464', /--listen and --metrics-listen cannot use the same port/],
    ['--data-dir d --auto-migrate', /--auto-migrate requires --database-url-file/],
    ['--dev --database-max-conns 8', /--database-max-conns requires --database-url-file/],
    ['--dev --database-direct-url-file f', /requires --database-url-file/],
    ['--database-url-file u --admin-token-file a', /requires --signing-key-file/],
    ['--database-url-file u --signing-key-file k', /requires --admin-token-file/],
    [`${POSTGRES} --token-key-file t`, /Set HALO_PUBLIC_URL .* After an import/],
  ];
  for (const [line, message] of invalid) {
    throwsWith(t, () => read(line), UsageError, line);
    throwsWith(t, () => read(line), message, line);
  }
  t.throws(
    () => read('--database-url-file u', { HALO_DATA_DIR: 'd' }),
    /HALO_DATA_DIR and --database-url-file/,
    'the message names the conflicting variable',
  );
});

t.test('an invalid value is rejected, naming its option', async (t) => {
  const invalid = [
    '--listen 8080',
    '--listen 127.0.0.1',
    '--listen 127.0.0.1:65536',
    '--listen 300.0.0.1:80',
    '--listen ::1:80',
    '--listen :8080',
    '--metrics-listen x',
    '--front-threads 0',
    '--front-threads 65',
    '--actor-threads 1.5',
    '--actor-threads -1',
    '--shutdown-grace forever',
    '--shutdown-grace 15',
    '--shutdown-grace 10m',
    '--log-level verbose',
    '--trusted-proxies 10.0.0.0/33',
    '--trusted-proxies 10.0.0/8',
    '--trusted-proxies 10.0.0.0/8,,::1',
    '--trusted-proxies fe80::/129',
    '--trusted-proxies proxy.example',
  ];
  for (const line of invalid) {
    const option = line.slice(0, line.indexOf(' '));
    t.throws(() => read(`--dev ${line}`), new RegExp(`^${option} must be `), line);
  }
  t.throws(() => read(`${POSTGRES} --database-max-conns 3`), /from 4 to 1000/);
});

t.test('a URL in place of a file is rejected and never echoed', async (t) => {
  const secret = 'postgres://halo:hunter2@db/halo';
  for (const option of ['database-url-file', 'database-direct-url-file', 'signing-key-file']) {
    try {
      read(`${POSTGRES} --${option} ${secret}`);
      t.fail(`${option} accepted a URL`);
    } catch (error) {
      matches(t, error, { message: /not a URL/ });
      t.notMatch(String(error), /hunter2/);
    }
  }
});

t.test('addresses, durations and networks are parsed', async (t) => {
  t.strictSame(parseListenAddress('--x', 'localhost:80'), { host: 'localhost', port: 80 });
  t.strictSame(parseListenAddress('--x', '[2001:db8::1]:443'), { host: '2001:db8::1', port: 443 });
  const bounds = { minMs: 0, maxMs: 86_400_000 };
  for (const [text, ms] of [
    ['0ms', 0],
    ['250ms', 250],
    ['90s', 90_000],
    ['1d', 86_400_000],
  ] as const) {
    t.equal(parseDurationMs('--x', text, bounds), ms);
    t.equal(parseDurationMs('--x', formatDuration(ms), bounds), ms, 'round trip');
  }
  t.equal(formatDuration(90_000), '90s');
  t.equal(parseDurationMs('--x', '24h', bounds), 86_400_000);
  t.strictSame(parseNetworks('--x', '192.168.1.77/24, 2001:db8::ffff/32,127.0.0.1'), [
    '192.168.1.0/24',
    '2001:db8::/32',
    '127.0.0.1/32',
  ]);
});

t.test('--policy-dir takes a setup, for a server and for a command without one', async (t) => {
  const setup = t.testdir({ 'server.env': 'HALO_POLICY_DIR=rules\n', rules: { 'a.cedar': '' } });
  const rules = join(setup, 'rules');
  for (const given of [setup, rules]) {
    t.equal(read('--dev', { HALO_POLICY_DIR: given }).policyDir, rules);
    const command = new Command('check');
    declareOptions(command, ONE_SHOT_OPTIONS);
    const args = ['--data-dir', setup, '--signing-key-file', 'key', '--policy-dir', given];
    command.parse(args, { from: 'user' });
    t.equal(oneShotLocation(gatherOptions(command, ONE_SHOT_OPTIONS, {}))?.policyDir, rules);
  }
});
