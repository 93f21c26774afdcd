/** Collects the licenses of bundled packages, whose own folders an installation may not have. */
import { readdir, readFile, writeFile } from 'node:fs/promises';

const TARGET = 'dist/src/THIRD-PARTY-LICENSES.txt';
/** Bundled by `bundle-console.mjs`. */
const CONSOLE_PACKAGES = ['preact', 'preact-iso', 'uplot'];
const PACKAGE_FOLDER = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/;
const LICENSE_FILE = /^(?:(?:un)?licen[cs]e|notice)/i;

/** `metafiles` are the bundler's reports. */
export async function writeLicenses(metafiles) {
  const folders = new Set([
    ...metafiles
      .flatMap(({ inputs }) => Object.keys(inputs))
      .flatMap((path) => PACKAGE_FOLDER.exec(path) ?? []),
    ...CONSOLE_PACKAGES.map((name) => `node_modules/${name}`),
  ]);
  const sections = await Promise.all([...folders].map(sectionOf));
  await writeFile(TARGET, [...new Set(sections)].sort().join(`\n${'='.repeat(80)}\n\n`));
}

async function sectionOf(folder) {
  const { name, version, license } = JSON.parse(await readFile(`${folder}/package.json`, 'utf8'));
  const files = (await readdir(folder)).filter((file) => LICENSE_FILE.test(file));
  const texts = await Promise.all(files.map((file) => readFile(`${folder}/${file}`, 'utf8')));
  return [`${name} ${version} (${license})\n`, ...texts].join('\n');
}
