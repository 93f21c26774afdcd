/**
 * Bundles each program and each of its threads into chunks whose compiled code can be cached, which
 * cuts a server's startup work and its memory. This is the second half of `npm run build`: the compiler
 * has already checked types and emitted the individual modules for the tests.
 */
import { hash } from 'node:crypto';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, relative } from 'node:path';
import { build } from 'esbuild';
import { writeLicenses } from './bundled-licenses.mjs';
import { CHUNK_URL, chunkFunction, OPENING } from './chunk-function.mjs';
import { withSharedShapes } from './shared-shapes.mjs';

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
const EXTERNAL_PACKAGES = ['@cedar-policy/cedar-wasm', 'pg-native', 'piscina', 'undici'];
/** These modules are bundled on their own, because their libraries cannot be made into chunks. */
const CLOUDS = ['aws', 'azure', 'google'];

const CHUNKS = 'dist/src/chunks';
const LOADER = `${CHUNKS}/load-bundle.js`;
const chunkOf = (entry) => entry.replaceAll('/', '-');
const forNode = { bundle: true, format: 'esm', platform: 'node', target: 'node20' };

const separateClouds = {
  name: 'separate-clouds',
  setup(bundler) {
    const filter = new RegExp(`^\\./(${CLOUDS.join('|')})\\.js$`);
    bundler.onResolve({ filter }, ({ path, resolveDir }) =>
      resolveDir.endsWith('src/gateway/clouds')
        ? { path: `../chunks/cloud-${basename(path)}`, external: true }
        : undefined,
    );
  },
};

const bundles = await build({
  ...forNode,
  entryPoints: ENTRIES.map((entry) => ({ in: `src/${entry}.ts`, out: chunkOf(entry) })),
  outdir: CHUNKS,
  splitting: true,
  sourcemap: true,
  sourcesContent: false,
  external: EXTERNAL_PACKAGES,
  plugins: [separateClouds],
  // Resolves packages as Node does. The bundler's own `module` condition picks ES modules for
  // `require`, which `chunkFunction` cannot convert.
  conditions: [],
  banner: { js: OPENING },
  define: { 'import.meta.url': CHUNK_URL },
  write: false,
  metafile: true,
  logLevel: 'warning',
});
const { inputs, outputs } = bundles.metafile;
for (const path of Object.keys(inputs).filter((input) => inputs[input].format === 'esm')) {
  if (/^export let /m.test(await readFile(path, 'utf8')))
    throw new Error(`${path} exports a variable, whose changes other chunks would not see.`);
}

for (const folder of [CHUNKS, 'dist/code-cache'])
  await rm(folder, { recursive: true, force: true });
await mkdir(CHUNKS, { recursive: true });
for (const { path, text } of bundles.outputFiles) {
  const name = `${CHUNKS}/${basename(path)}`;
  if (name.endsWith('.map')) await writeFile(name, text);
  else await writeFile(name, withSharedShapes(chunkFunction(name, text, outputs[name].imports)));
}
await build({
  ...forNode,
  entryPoints: ['src/runtime/startup/load-bundle.ts'],
  outfile: LOADER,
  logLevel: 'warning',
});

const clouds = await build({
  ...forNode,
  entryPoints: CLOUDS.map((name) => ({
    in: `src/gateway/clouds/${name}.ts`,
    out: `cloud-${name}`,
  })),
  outdir: CHUNKS,
  conditions: [],
  // Their CommonJS packages require Node's own modules.
  banner: {
    js: `import { createRequire as requireFrom } from 'node:module';
const require = requireFrom(import.meta.url);`,
  },
  metafile: true,
  logLevel: 'warning',
});

// Each entry point's compiled module is replaced with a few lines that load its chunks.
for (const entry of ENTRIES) {
  const file = `dist/src/${entry}.js`;
  const { exports } = outputs[`${CHUNKS}/${chunkOf(entry)}.js`];
  const hashbang = /^#!.*\n/.exec(await readFile(`src/${entry}.ts`, 'utf8'))?.[0] ?? '';
  const exported = exports.length === 0 ? '' : `export const { ${exports.join(', ')} } = `;
  await rm(`${file}.map`, { force: true });
  await writeFile(
    file,
    `${hashbang}import { loadBundle } from '${relative(dirname(file), LOADER)}';\n` +
      `${exported}await loadBundle('${chunkOf(entry)}');\n`,
  );
}

// `halod` is copied to devices as one file. It embeds its bundle as a string, so that it can cache
// the compiled code.
const { version } = JSON.parse(await readFile('package.json', 'utf8'));
const standalone = { bundle: true, format: 'iife', platform: 'node', target: 'node20' };
const { outputFiles, metafile } = await build({
  ...standalone,
  entryPoints: ['src/cli/halod/main.ts'],
  write: false,
  metafile: true,
  globalName: 'main',
  minify: true,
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

await writeLicenses([bundles.metafile, clouds.metafile, metafile]);
