/**
 * Builds the web console into `dist/src/console`: `index.html` and its assets, each with Brotli and
 * gzip copies, so that the server compresses nothing at run time.
 */
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { promisify } from 'node:util';
import { brotliCompress, gzip } from 'node:zlib';
import { build } from 'esbuild';
import { AUDIT_EVENT_KINDS } from '../dist/src/server/modules.js';

const SOURCE = 'src/console';
const TARGET = 'dist/src/console';
/** The only asset without a content hash: every version of the server must have it. */
const BOOT = 'boot.js';

const sentences = Object.entries(AUDIT_EVENT_KINDS).map(([kind, { sentence }]) => [kind, sentence]);

const shared = {
  entryNames: '[name]-[hash]',
  outdir: TARGET,
  loader: { '.svg': 'copy' },
  bundle: true,
  minify: true,
  format: 'esm',
  target: ['chrome123', 'firefox120', 'safari17.5'],
  write: false,
  logLevel: 'warning',
};
// Built apart, because the injected JSX factory would add Preact to every other asset.
const app = await build({
  ...shared,
  entryPoints: { app: `${SOURCE}/main.tsx` },
  define: { AUDIT_SENTENCES: JSON.stringify(Object.fromEntries(sentences.sort())) },
  inject: [`${SOURCE}/jsx-factory.ts`],
  tsconfigRaw: {
    compilerOptions: { jsx: 'react', jsxFactory: 'jsxElement', jsxFragmentFactory: 'JsxFragment' },
  },
});
const others = await build({
  ...shared,
  entryPoints: {
    boot: `${SOURCE}/boot.ts`,
    chart: `${SOURCE}/chart.ts`,
    style: `${SOURCE}/styles/index.css`,
    icon: `${SOURCE}/icon.svg`,
  },
});
const outputFiles = [...app.outputFiles, ...others.outputFiles];

const files = new Map(
  outputFiles.map(({ path, contents }) => [basename(path).replace(/^boot-.*/, BOOT), contents]),
);
const assetUrl = (entry) =>
  `/console/assets/${[...files.keys()].find((name) => name.split(/[-.]/)[0] === entry)}`;
const template = await readFile(`${SOURCE}/index.html`, 'utf8');
files.set(
  'index.html',
  template.replace(/asset:(\w+)/g, (_, entry) => assetUrl(entry)),
);

await rm(TARGET, { recursive: true, force: true });
await mkdir(TARGET, { recursive: true });
await Promise.all(
  [...files].map(async ([name, contents]) => {
    await writeFile(`${TARGET}/${name}`, contents);
    await writeFile(`${TARGET}/${name}.br`, await promisify(brotliCompress)(contents));
    await writeFile(`${TARGET}/${name}.gz`, await promisify(gzip)(contents, { level: 9 }));
  }),
);
