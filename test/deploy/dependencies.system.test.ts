/** Dependencies are documented, pinned and fit the Node version. */
import { existsSync, readFileSync } from 'node:fs';
import t from 'tap';

interface Package {
  readonly license?: string;
  readonly files?: readonly string[];
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
  readonly overrides?: object;
}

const readPackage = (path: string): Package => JSON.parse(readFileSync(path, 'utf8')) as Package;
const root = readPackage('package.json');
const ofTests = readPackage('test/package.json');
const page = readFileSync('docs/internals/dependencies.md', 'utf8');

/** Packages whose license field is missing or wrong. These values are from their license files. */
const CORRECTED_LICENSES: Readonly<Record<string, string>> = {
  '@openfeature/ofrep-provider': 'Apache-2.0',
};

/** The cells of each row of the table under a heading. */
function rowsUnder(heading: string): string[][] {
  const section = page.split(/^## /m).find((part) => part.startsWith(heading)) ?? '';
  return section
    .split('\n')
    .filter((line) => line.startsWith('| `'))
    .map((line) =>
      line
        .split('|')
        .slice(1, -1)
        .map((cell) => cell.trim()),
    );
}

const nameIn = (cell: string | undefined): string => /`([^`]+)`/.exec(cell ?? '')?.[1] ?? '';

for (const [heading, folder, wanted] of [
  ['Runtime', '.', root.dependencies ?? {}],
  ['Build and test', '.', root.devDependencies ?? {}],
  ['System and long tests', 'test', ofTests.devDependencies ?? {}],
] as const) {
  t.test(`the page lists exactly the packages under ${heading}`, async (t) => {
    const rows = rowsUnder(heading);
    t.strictSame(
      rows.map(([name]) => nameIn(name)),
      Object.keys(wanted).sort(),
      'in the same order',
    );
    for (const [name, , license = ''] of rows) {
      const stated = readPackage(`${folder}/node_modules/${nameIn(name)}/package.json`).license;
      t.equal(license, CORRECTED_LICENSES[nameIn(name)] ?? stated, `license of ${name}`);
    }
  });
}

t.test('versions are exact, and no indirect dependency is held back', async (t) => {
  const all = { ...root.dependencies, ...root.devDependencies, ...ofTests.devDependencies };
  for (const [name, version] of Object.entries(all)) {
    t.match(version, /^(npm:[\w@/-]+@)?\d+\.\d+\.\d+(-[\w.]+)?$/, `${name} is pinned`);
  }
  t.strictSame([root.overrides, ofTests.overrides], [undefined, undefined]);
});

t.test('the native libraries ship in the build, with their license', async (t) => {
  t.ok(root.files?.includes('dist/src'));
  t.ok(existsSync('dist/src/native/LICENSE'));
  t.notOk(root.dependencies?.['uWebSockets.js'], 'its binaries would be unchecked');
});

t.test('no dependency requires a newer Node than the project does', async (t) => {
  const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8')) as {
    packages: Record<string, { engines?: { node?: string }; optional?: boolean }>;
  };
  const newer = Object.entries(packages)
    .filter(([, { engines }]) => /^\s*>=?\s*(2[7-9]|[3-9]\d)(\.\S+)?\s*$/.test(engines?.node ?? ''))
    .map(([path]) => path);
  t.strictSame(newer, []);
});
