/** What `npm pack` puts into the package. Even a dry run compresses all of it. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import t from 'tap';

/** Six native libraries take 42 MB, so a seventh would exceed this. */
const PACKED_BYTES_MAX = 65e6;

t.test('the npm package contains only the native libraries that it needs', async (t) => {
  const args = ['pack', '--dry-run', '--ignore-scripts', '--json'];
  const output = execFileSync('npm', args, {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const [{ files, unpackedSize }] = JSON.parse(output) as [
    { files: { path: string }[]; unpackedSize: number },
  ];
  const known = readFileSync('scripts/native-files.sha256', 'utf8').trim().split('\n');
  t.same(
    files.map(({ path }) => path).filter((path) => path.endsWith('.node')),
    known.map((line) => `dist/src/native/${line.split('  ')[1]}`).sort(),
  );
  t.ok(files.some(({ path }) => path === 'dist/src/native/LICENSE'));
  t.ok(unpackedSize < PACKED_BYTES_MAX, `${Math.round(unpackedSize / 1e6)} MB`);
});
