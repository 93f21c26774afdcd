/** `halo init`, and the files that `halo up` and `halo` read before they start. */
import { chmodSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { readGatewayConfig } from '#apps/gateway/config/config.js';
import { runHalo } from '#apps/halo/program.js';
import { findLocalServer } from '#command-line/api/local-server.js';
import { matches, rejectsWith } from '../../fixtures/match.js';
import { mustRun } from '../../fixtures/programs/child.js';
import { programPath } from '../../fixtures/programs/new-setup.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

const KEY = 'sk-a-key-of-a-test';
const halo = (...args: string[]) => runInProcess(runHalo, args);

t.test('the files are valid, and only secrets/ has secrets', async (t) => {
  const parent = t.testdir({ key: Buffer.from(`\ufeff${KEY}\r\n`, 'utf16le') });
  const directory = join(parent, 'halos');
  const options = ['--provider-key-file', join(parent, 'key'), '--domain', 'Halo.Example.com:8443'];
  matches(t, await halo('init', directory, '--provider', 'Anthropic', ...options), { exitCode: 0 });
  matches(t, await readGatewayConfig(join(directory, 'gateway.yaml')), {
    providers: [{ key: KEY }],
    warnings: [],
    mcp: { publicUrl: 'https://halo.example.com:8443' },
  });
  const checked = await halo('policy', 'check', join(directory, 'policy'));
  matches(t, checked, { exitCode: 0, out: /^accepted/, err: /^$/ });
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
    const path = join(directory, name);
    if (name.startsWith('secrets')) t.equal(statSync(path).mode & 0o077, 0, name);
    else if (statSync(path).isFile()) {
      t.notMatch(readFileSync(path, 'utf8'), /sk-a-key|halo_admin_|PRIVATE KEY/, name);
    }
  }
  t.match(readFileSync(join(directory, '.gitignore'), 'utf8'), /^\/secrets\/\n\/data\/$/m);
});

t.test(
  'web search causes no warning, and one warning covers other provider-run tools',
  async (t) => {
    const parent = t.testdir({ key: KEY });
    const directory = join(parent, 'halos');
    await halo(
      'init',
      directory,
      '--provider',
      'openai',
      '--provider-key-file',
      join(parent, 'key'),
    );
    const path = join(directory, 'gateway.yaml');
    t.strictSame((await readGatewayConfig(path)).warnings, []);
    writeFileSync(path, readFileSync(path, 'utf8').replaceAll('[web_search]', '[web_search, mcp]'));
    const { warnings } = await readGatewayConfig(path);
    const models = 'gpt-*, codex-*, o3*, o4*, text-embedding-*';
    t.strictSame(warnings, [
      `Provider-run tools of ${models} bypass policy and can exceed a hold.`,
    ]);
  },
);

t.test('one existing file prevents every write', async (t) => {
  const directory = t.testdir({ secrets: { 'token-key.pem': 'mine' } });
  const { exitCode, err } = await halo('init', directory, '--provider', 'openai');
  matches(t, [exitCode, err], [1, /token-key.pem already exists; nothing was written/]);
  t.strictSame(readdirSync(directory, { recursive: true }), ['secrets', 'secrets/token-key.pem']);
});

t.test('a wrong option is named, and never quotes a key', async (t) => {
  const directory = t.testdir();
  const openai = ['--provider', 'openai'];
  for (const [args, message] of [
    [[], /specify --provider/],
    [['--provider', 'other'], /--provider must be/],
    [[...openai, '--provider-key-file', KEY], /cannot read --provider-key-file/],
    [[...openai, '--provider-url', 'ftp://x'], /--provider-url must be an http/],
    [[...openai, '--provider', 'anthropic', '--provider-url', 'http://x'], /once per provider/],
    [[...openai, '--domain', 'x.example {\nimport y'], /--domain must be a host name/],
  ] as const) {
    const { exitCode, err } = await halo('init', directory, ...args);
    matches(t, [exitCode, err, err.includes(KEY)], [2, message, false]);
  }
  t.strictSame(readdirSync(directory), []);
});

t.test('halo up names a missing setup, a missing key and a mistyped option', async (t) => {
  const directory = t.testdir();
  matches(t, await halo('up', directory), { exitCode: 2, err: /run `halo init`/ });
  matches(t, await halo('init', directory, '--provider', 'openai'), { out: /Put your API key/ });
  matches(t, await halo('up', directory), { exitCode: 1, err: /openai.key contains no key/ });
  writeFileSync(join(directory, 'server.env'), '# A comment\r\nHALO_OIDC_ISUER=x\r\n');
  matches(t, await halo('up', directory), { exitCode: 2, err: /line 2: HALO_OIDC_ISUER is not/ });
});

t.test(
  'halo up does not create empty storage for a setup that has run, unless asked',
  async (t) => {
    const directory = t.testdir();
    await halo('init', directory, '--provider', 'openai');
    writeFileSync(join(directory, 'secrets/gateway-token'), 'from an earlier run\n');
    const refused = await halo('up', directory);
    matches(t, refused, { exitCode: 1, err: /has run before, but .* has no data.*--new-storage/ });
    t.notOk(readdirSync(directory).includes('data'));
    // The missing key is the next check.
    matches(t, await halo('up', directory, '--new-storage'), { err: /openai.key contains no key/ });
  },
);

t.test('the default token is not sent to a server that --url names', async (t) => {
  matches(t, await halo('status', '--url', 'http://127.0.0.1:1'), {
    exitCode: 2,
    err: /--url names another server: specify its token with --token-file/,
  });
});

t.test('a dev server’s token is not sent to the default port if it uses another', async (t) => {
  const cwd = t.testdir({ '.halos': {} });
  const running = JSON.stringify({ pid: process.pid, url: 'http://127.0.0.1:1' });
  writeFileSync(join(cwd, '.halos/server.json'), running, { mode: 0o600 });
  // There is no token file, so nothing is sent even if the check fails.
  const args = [programPath('halo'), 'status', '--url', 'http://127.0.0.1:8080'];
  await rejectsWith(t, mustRun(process.execPath, args, { cwd }), {
    err: /--url names another server/,
  });
});

t.test('only a private file with a live process and a loopback URL names a server', async (t) => {
  const directory = t.testdir({ data: {} });
  const isFound = (mode: number, more: object): boolean => {
    const facts = { pid: process.pid, url: 'http://127.0.0.1:1', ...more };
    writeFileSync(join(directory, 'data/up.json'), JSON.stringify(facts));
    chmodSync(join(directory, 'data/up.json'), mode);
    return findLocalServer(directory) !== undefined;
  };
  t.equal(isFound(0o600, {}), true);
  t.equal(isFound(0o644, {}), false);
  t.equal(isFound(0o600, { pid: 2 ** 30 }), false);
  t.equal(isFound(0o600, { url: 'https://halo.example.com' }), false);
});

t.test('in a setup that is not running, `halo` names that as the cause', async (t) => {
  const cwd = t.testdir({ halos: { 'server.env': '' } });
  const args = [programPath('halo'), 'status'];
  await rejectsWith(t, mustRun(process.execPath, args, { cwd }), {
    code: 1,
    err: /^halo: this account runs no `halo up` for .*halos, or it is still starting/,
  });
});

t.test('the key can be piped in', async (t) => {
  const cwd = t.testdir();
  const script = `echo ${KEY} | "$0" "$1" init --provider openai --provider-key-file /dev/stdin`;
  await mustRun('sh', ['-ec', script, process.execPath, programPath('halo')], { cwd });
  matches(t, await readGatewayConfig(join(cwd, 'halos/gateway.yaml')), {
    providers: [{ key: KEY }],
  });
});

t.test('price updates are off unless a flag or a user chooses them', async (t) => {
  const parent = t.testdir({ key: KEY });
  const provider = ['--provider', 'openai', '--provider-key-file', join(parent, 'key')];
  const quiet = { out: () => undefined, err: () => undefined, environment: {} };
  // It declines the test of the key, which would call the real provider.
  const agreeing = { confirm: async (question: string) => /prices/.test(question), ...quiet };
  for (const [name, console, flags, expected] of [
    ['script', quiet, [], false],
    ['flag', quiet, ['--price-updates', 'on'], true],
    ['terminal', agreeing, [], true],
    ['declined', agreeing, ['--price-updates', 'off'], false],
  ] as const) {
    await runHalo(['init', join(parent, name), ...provider, ...flags], console);
    t.equal(
      (await readGatewayConfig(join(parent, name, 'gateway.yaml'))).priceUpdates,
      expected,
      name,
    );
  }
});

t.test('a second `halo init` names `halo up` and --check', async (t) => {
  const directory = join(t.testdir(), 'setup');
  await halo('init', directory, '--provider', 'openai');
  matches(t, await halo('init', directory, '--provider', 'anthropic'), {
    exitCode: 1,
    err: /is already a setup.*`halo up (\S+setup|'.+setup')`.*`halo init \1 --update`/,
  });
});

t.test('halo up names the server’s other options as variables of server.env', async (t) => {
  const directory = t.testdir();
  await halo('init', directory, '--provider', 'openai');
  matches(t, await halo('up', directory, '--data-dir', 'x'), {
    exitCode: 2,
    err: /unknown option '--data-dir'\n.*other options in server\.env/,
  });
  writeFileSync(join(directory, 'server.env'), 'HALO_DATABASE_URL_FILE=url\n');
  const { exitCode, err } = await halo('up', directory);
  matches(t, [exitCode, err], [2, /requires HALO_\w+_FILE.*The variables are in .+server\.env/]);
  t.notMatch(err, / --/);
});
