/** The command line of `halo-server`: help, version and wrong usage, without starting a server. */
import { readFileSync } from 'node:fs';
import t from 'tap';
import { runHaloServer } from '#apps/server/commands/program.js';
import { SERVE_OPTIONS } from '#apps/server/options.js';
import { environmentName } from '#command-line/options/option-table.js';
import { containing, matches } from '#test/fixtures/match.js';

async function run(
  args: readonly string[],
  environment: Record<string, string> = {},
): Promise<{ exitCode: number; out: string; err: string }> {
  let out = '';
  let err = '';
  const exitCode = await runHaloServer(args, {
    environment,
    out: (text) => {
      out += text;
    },
    err: (text) => {
      err += text;
    },
  });
  return { exitCode, out, err };
}

/** Public options, which must not be removed or renamed. */
const PUBLIC_OPTIONS = [
  'dev',
  'listen',
  'metrics-listen',
  'data-dir',
  'database-url-file',
  'auto-migrate',
  'call-records-days',
  'call-records-max',
  'checkpoint-file',
  'connection-files-dir',
  'connection-key-file',
  'database-direct-url-file',
  'database-pooled',
  'database-max-conns',
  'database-insecure-tls',
  'admin-token-file',
  'signing-key-file',
  'outbound-proxy',
  'outbound-proxy-key-file',
  'outbound-no-proxy',
  'outbound-ca-file',
  'policy-dir',
  'policy-edits',
  'audit-sinks-file',
  'forge-file',
  'release-tick',
  'release-delay',
  'front-threads',
  'front',
  'uwebsockets-dir',
  'actor-threads',
  'trusted-proxies',
  'lease-ttl',
  'shutdown-grace',
  'log-level',
  'ready-file',
  'public-url',
  'oidc-issuer',
  'oidc-client-id',
  'oidc-client-secret-file',
  'oidc-scopes',
  'oidc-user-claim',
  'oidc-trust-email',
  'oidc-groups-claim',
  'session-idle',
  'session-max',
  'cookie-domain',
  'sign-in-links',
  'scim-token-file',
  'token-key-file',
  'workload-files-dir',
  'audit-archive-after',
  'audit-archive-dir',
  'audit-delete-after',
];

t.test('help of serve names every option and the environment', async (t) => {
  const { exitCode, out, err } = await run(['serve', '--help']);
  t.equal(exitCode, 0);
  t.equal(err, '');
  for (const name of PUBLIC_OPTIONS) t.match(out, new RegExp(`  --${name}\\b`), name);
  t.match(out, /HALO_LISTEN for --listen/);
  t.match(out, /port\s+0\s+if\s+--listen\s+uses\s+port\s+0/);
  t.match(out, /Exit codes: 0 success, 1 failure, 2 usage error, 3 rejected/);
  t.strictSame(SERVE_OPTIONS.map(({ name }) => name).sort(), [...PUBLIC_OPTIONS].sort());
  t.equal(environmentName('database-max-conns'), 'HALO_DATABASE_MAX_CONNS');
});

t.test('the version is that of the package', async (t) => {
  const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string };
  t.strictSame(await run(['--version']), { exitCode: 0, out: `${version}\n`, err: '' });
});

t.test('invalid usage of halo-server exits with code 2 and the reason', async (t) => {
  const secret = 'postgres://halo:hunter2@db/halo';
  const wrong: ReadonlyArray<readonly [string[], RegExp]> = [
    [[], /Usage: halo-server/],
    [['bogus'], /unknown command/],
    [['serve'], /specify the storage/],
    [['serve', '--bogus'], /unknown option/],
    [['serve', '--listen'], /argument missing/],
    [['serve', '--dev', 'extra'], /too many arguments/],
    [['serve', '--dev', '--lease-ttl', '15'], /--lease-ttl/],
    [['serve', '--database-url-file', 'f'], /requires --signing-key-file/],
    [['serve', '--database-url-file', secret], /not a URL/],
    [['serve', `--database-url=${secret}`], /unknown option/],
    [['serve', '--dev', secret], /too many arguments/],
    [['serve', '--dev', 'a\nb', 'hunter2'], /too many arguments.* but got 2\.\n/],
    [[secret], /unknown command/],
  ];
  for (const [args, message] of wrong) {
    const { exitCode, out, err } = await run(args);
    t.equal(exitCode, 2, args.join(' '));
    t.equal(out, '');
    matches(t, err, message);
    t.notMatch(err, /hunter2/);
  }
  const fromEnvironment = await run(['serve'], { HALO_DATABASE_URL_FILE: 'f' });
  matches(t, fromEnvironment, { exitCode: 2, err: /requires --signing-key-file/ });
});

t.test('a header size limit that the HTTP library would misread is rejected', async (t) => {
  for (const UWS_HTTP_MAX_HEADERS_SIZE of ['', '16k', '-1', '0', '99999999']) {
    const { exitCode, err } = await run(['serve', '--dev'], { UWS_HTTP_MAX_HEADERS_SIZE });
    t.equal(exitCode, 2);
    matches(
      t,
      err,
      containing('UWS_HTTP_MAX_HEADERS_SIZE must be an integer from 1024 to 1048576'),
    );
  }
});
