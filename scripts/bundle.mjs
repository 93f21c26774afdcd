/**
 * Bundles each program and each of its threads into a few files, which cuts a server's startup work
 * by a quarter and its memory by 12 MB. This is the second half of `npm run build`: the compiler
 * has already checked types and emitted the individual modules for the tests.
 */
import { hash } from 'node:crypto';
import { readFile, rm } from 'node:fs/promises';
import { build } from 'esbuild';

/** Entry points: the modules that are started by file name. They import everything else. */
const ENTRIES = [
  'cli/halo-server', // the programs
  'cli/halo',
  'cli/halo-verify',
  'cli/halo-shadow',
  'cli/halo-gateway',
  'server/actor-thread', // threads of a server
  'server/front-thread',
  'shadow/actor-thread', // threads of a shadow worker
  'shadow/front-thread',
  'cli/up/gateway-thread',
  'runtime/threads/watchdog-thread',
  'storage/file/writer/storage-worker',
  'actors/audit/chain/cpu-tasks', // tasks of CPU pools
  'server/policy/policy-tasks',
  'actors/identity/devices/cpu-tasks',
  'verify/signatures',
];
/**
 * Not bundled: these packages load their own files or each other, and `pg-native` is not installed.
 */
const EXTERNAL_PACKAGES = ['@cedar-policy/cedar-wasm', 'pg-native', 'pino', 'piscina', 'undici'];
/** Large, and loaded only by a gateway that uses their cloud. */
const CLOUD_LIBRARIES = ['@aws-sdk/*', '@azure/*', '@smithy/*', 'google-auth-library'];

await rm('dist/src/chunks', { recursive: true, force: true });
await build({
  entryPoints: ENTRIES.map((entry) => `src/${entry}.ts`),
  outbase: 'src',
  outdir: 'dist/src',
  chunkNames: 'chunks/[name]-[hash]',
  bundle: true,
  splitting: true,
  format: 'esm',
  platform: 'node',
  target: 'node20',
  sourcemap: true,
  sourcesContent: false,
  external: [...EXTERNAL_PACKAGES, ...CLOUD_LIBRARIES],
  // Bundled CommonJS packages need `require` to load Node's built-in modules.
  banner: {
    js: "import * as nodeModule from 'node:module'; const require = nodeModule.createRequire(import.meta.url);",
  },
  logLevel: 'warning',
});

// `halod` is copied to devices as one file. It embeds its bundle as a string, so that it can cache
// the compiled code.
const { version } = JSON.parse(await readFile('package.json', 'utf8'));
const standalone = { bundle: true, format: 'iife', platform: 'node', target: 'node20' };
const { outputFiles } = await build({
  ...standalone,
  entryPoints: ['src/cli/halod/main.ts'],
  write: false,
  globalName: 'main',
  minifyWhitespace: true,
  minifySyntax: true,
  lineLimit: 200,
  define: { HALOD_VERSION: JSON.stringify(version) },
  logLevel: 'warning',
});
const source = `(function (require) {${outputFiles[0].text}; return main; })`;
await rm('dist/src/cli/halod.js.map', { force: true });
await build({
  ...standalone,
  entryPoints: ['src/cli/halod.ts'],
  outfile: 'dist/src/cli/halod.js',
  define: {
    HALOD_SOURCE: JSON.stringify(source),
    HALOD_DIGEST: JSON.stringify(hash('sha256', source)),
  },
  logLevel: 'warning',
});
