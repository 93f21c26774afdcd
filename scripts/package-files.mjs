/**
 * Decides which compiled files an installation gets, and writes that as `dist/src/.npmignore`. The
 * programs run from their bundles, so of the compiler's modules, only the SDK's are needed. The
 * others stay in a checkout, where the tests import them.
 */
import { writeFileSync } from 'node:fs';
import { relative } from 'node:path';
import { build } from 'esbuild';
import { OTHER_THREADS, PROGRAMS, SERVER_THREADS } from './entry-points.mjs';

const ROOT = 'dist/src';

/** The compiled modules that `halos/gateway` imports, even indirectly. */
async function sdkModules() {
  const { metafile } = await build({
    entryPoints: [`${ROOT}/client/gateway.js`],
    bundle: true,
    platform: 'node',
    format: 'esm',
    packages: 'external',
    write: false,
    metafile: true,
    logLevel: 'warning',
  });
  return Object.keys(metafile.inputs).map((path) => relative(ROOT, path));
}

const entries = [...PROGRAMS, 'cli/halod', ...SERVER_THREADS, ...OTHER_THREADS];
const kept = [
  'chunks/*',
  'apps/console/*',
  ...entries.map((entry) => `${entry}.js`),
  ...(await sdkModules()).flatMap((path) => [path, `${path}.map`]),
];
const lines = ['*.js', '*.js.map', ...kept.sort().map((path) => `!/${path}`)];
writeFileSync(`${ROOT}/.npmignore`, `${lines.join('\n')}\n`);
