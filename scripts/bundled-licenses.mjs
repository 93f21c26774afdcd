/** Collects the licenses of bundled packages, whose own folders an installation may not have. */
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { readBundledPackages } from './bundled-packages.mjs';

const TARGET = 'dist/src/THIRD-PARTY-LICENSES.txt';
const LICENSE_FILE = /^(?:(?:un)?licen[cs]e|notice)/i;

async function sectionOf(folder) {
  const { name, version, license } = JSON.parse(await readFile(`${folder}/package.json`, 'utf8'));
  const files = (await readdir(folder)).filter((file) => LICENSE_FILE.test(file));
  const texts = await Promise.all(files.map((file) => readFile(`${folder}/${file}`, 'utf8')));
  return [`${name} ${version} (${license})\n`, ...texts].join('\n');
}

const sections = await Promise.all((await readBundledPackages()).map(sectionOf));
await writeFile(TARGET, [...new Set(sections)].sort().join(`\n${'='.repeat(80)}\n\n`));
