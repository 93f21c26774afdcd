/** The bill of materials is valid CycloneDX, and lists what the package ships. */
import { readdirSync, readFileSync } from 'node:fs';
import { Ajv } from 'ajv';
import t from 'tap';

const CHUNKS = 'dist/src/chunks';
const SCHEMAS = 'test/node_modules/@cyclonedx/cyclonedx-library/res/schema';

const readJson = (path: string): any => JSON.parse(readFileSync(path, 'utf8'));
const bill = readJson('dist/src/sbom.cdx.json');
const project = readJson('package.json');

function shippedAs(form: 'bundled' | 'installed'): string[] {
  return bill.components
    .filter(({ properties }: any) => properties.some(({ value }: any) => value === form))
    .map(({ name, version }: any) => `${name}@${version}`);
}

function packageIn(folder: string): string {
  const { name, version } = readJson(`${folder}/package.json`);
  return `${name}@${version}`;
}

function lacking(folders: readonly string[], listed: readonly string[]): string[] {
  return [...new Set(folders)].map(packageIn).filter((one) => !listed.includes(one));
}

t.test('it is valid under the schema of CycloneDX', async (t) => {
  // The formats are those of times and addresses, and the bill has neither.
  const ajv = new Ajv({ strict: false, validateFormats: false });
  for (const name of ['spdx.SNAPSHOT.schema.json', 'jsf-0.82.SNAPSHOT.schema.json']) {
    ajv.addSchema(readJson(`${SCHEMAS}/${name}`), `http://cyclonedx.org/schema/${name}`);
  }
  const validate = ajv.compile(readJson(`${SCHEMAS}/bom-${bill.specVersion}.SNAPSHOT.schema.json`));
  t.ok(validate(bill), ajv.errorsText(validate.errors));
  t.notOk(validate({ ...bill, components: [{ name: 'jose' }] }), 'a component needs a type');
});

t.test('it lists every package whose code is in a bundle', async (t) => {
  // The bundler puts a comment with its path before each module.
  const comment = /(?<=^\/\/ )(?:\S+\/)?node_modules\/(?:@[^/]+\/)?[^/]+/gm;
  const folders = readdirSync(CHUNKS)
    .filter((name) => name.endsWith('.js'))
    .flatMap((name) => readFileSync(`${CHUNKS}/${name}`, 'utf8').match(comment) ?? []);
  t.ok(folders.includes('node_modules/@azure/identity'));
  // The console and halod are minified, and the native files are copied.
  const others = ['preact', 'uplot', 'smol-toml', 'uWebSockets.js'];
  const all = [...folders, ...others.map((name) => `node_modules/${name}`)];
  t.strictSame(lacking(all, shippedAs('bundled')), []);
});

t.test('it lists the installed packages, and no tools', async (t) => {
  const names = [...Object.keys(project.dependencies), 'pg-protocol'];
  const folders = names.map((name) => `node_modules/${name}`);
  t.strictSame(lacking(folders, shippedAs('installed')), []);
  const tools = bill.components.filter(({ name }: any) => /^(tap|typescript|esbuild)$/.test(name));
  t.strictSame(tools, []);
});

t.test('a scanner can identify every package, and trace it to Halos', async (t) => {
  t.equal(bill.metadata.component.purl, `pkg:npm/${project.name}@${project.version}`);
  const reached = new Set<string>([bill.metadata.component.purl]);
  for (const ref of reached) {
    const { dependsOn } = bill.dependencies.find((one: any) => one.ref === ref);
    for (const next of dependsOn) reached.add(next);
  }
  const incomplete = bill.components.filter(
    ({ name, version, purl, licenses, hashes }: any) =>
      decodeURIComponent(purl) !== `pkg:npm/${name}@${version}` ||
      !reached.has(purl) ||
      licenses === undefined ||
      hashes.length === 0,
  );
  t.strictSame(incomplete, []);
});
