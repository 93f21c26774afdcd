/** What `npm pack` puts into the package, and what installing it takes. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';

const INSTALLED_MB_MAX = 120;

const folder = mkdtempSync(join(tmpdir(), 'halos-package-'));
t.teardown(() => rmSync(folder, { recursive: true }));

/** The runner drops `NODE_EXTRA_CA_CERTS`, so npm reaches a registry with the system's CAs. */
const env = { ...process.env, NODE_OPTIONS: '--use-openssl-ca' };

function run(program: string, args: readonly string[], cwd = '.'): string {
  return execFileSync(program, args, { cwd, env, encoding: 'utf8', stdio: 'pipe' });
}

const packed = run('npm', ['pack', '--ignore-scripts', '--json', '--pack-destination', folder]);
const [{ files, filename }] = JSON.parse(packed) as [
  { files: { path: string }[]; filename: string },
];

t.test('the npm package contains only the native libraries that it needs', async (t) => {
  const known = readFileSync('scripts/native-files.sha256', 'utf8').trim().split('\n');
  t.strictSame(
    files.map(({ path }) => path).filter((path) => path.endsWith('.node')),
    known.map((line) => `dist/src/native/${line.split('  ')[1]}`).sort(),
  );
  t.ok(files.some(({ path }) => path === 'dist/src/native/LICENSE'));
});

t.test('the npm package contains the bill of materials', async (t) => {
  t.ok(files.some(({ path }) => path === 'dist/src/sbom.cdx.json'));
});

t.test('an installation is small, and has the cloud libraries and the SDK', async (t) => {
  const quietly = ['--prefer-offline', '--no-audit', '--no-fund'];
  run('npm', ['install', '--prefix', folder, ...quietly, join(folder, filename)]);
  const megabytes = Number.parseInt(run('du', ['-sm', 'node_modules'], folder), 10);
  t.ok(megabytes < INSTALLED_MB_MAX, `${megabytes} MB`);

  const clouds = ['aws', 'azure', 'google'].map(
    (name) => `./node_modules/halos/dist/src/chunks/cloud-${name}.js`,
  );
  const script = [...clouds, 'halos/gateway'].map((name) => `await import('${name}');`).join('');
  t.doesNotThrow(() => run(process.execPath, ['--input-type=module', '-e', script], folder));
  const licenses = readFileSync(
    join(folder, 'node_modules/halos/dist/src/THIRD-PARTY-LICENSES.txt'),
  );
  t.match(String(licenses), /^@azure\/identity \S+ \(MIT\)\n\nCopyright \(c\) Microsoft/m);
});
