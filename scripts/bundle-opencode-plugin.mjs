/**
 * Bundles the plugin for OpenCode, and writes a module that exports the result as a string. `halod`
 * embeds that string and installs it on devices, so this step precedes the programs' bundles.
 */
import { writeFile } from 'node:fs/promises';
import { build } from 'esbuild';

const FOLDER = 'src/coding-agents/opencode';

// The plugin is not minified, because users and administrators read what they install.
const { outputFiles } = await build({
  entryPoints: [`${FOLDER}/plugin/main.ts`],
  bundle: true,
  format: 'esm',
  platform: 'node',
  target: 'es2022',
  write: false,
  logLevel: 'warning',
});

await writeFile(
  `dist/${FOLDER}/plugin-bundle.js`,
  `export const PLUGIN_BUNDLE = ${JSON.stringify(outputFiles[0].text)};\n`,
);
