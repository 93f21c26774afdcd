/** `halos/gateway` as a dependency of another project: its types and bundling. */
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, type Format } from 'esbuild';
import t, { type Test } from 'tap';
import { ModuleKind, ModuleResolutionKind } from 'typescript-native/sync';
import { compile, compiler, errorsOf } from '../fixtures/compiler.js';
import { mustRun } from '../fixtures/programs/child.js';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const MODULES = join(ROOT, 'node_modules');
const PROGRAM = `import { followKillList } from 'halos/gateway';
const list = followKillList({ url: 'http://127.0.0.1:1', token: 'x' });
const version: number = list.version;
list.close();
console.log('version', version);
`;

function project(t: Test): string {
  const folder = t.testdir({ 'gateway.ts': PROGRAM, 'package.json': '{"type":"module"}' });
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(ROOT, join(folder, 'node_modules/halos'));
  symlinkSync(join(MODULES, 'ws'), join(folder, 'node_modules/ws'));
  return folder;
}

t.test('its types are found with every module resolution mode', async (t) => {
  const folder = project(t);
  const { Bundler, NodeNext } = ModuleResolutionKind;
  const modes = {
    // The compiler no longer has `node10`, which differs from `bundler` by ignoring `exports`.
    node10: { moduleResolution: Bundler, resolvePackageJsonExports: false },
    bundler: { moduleResolution: Bundler },
    nodenext: { moduleResolution: NodeNext },
  };
  for (const [mode, options] of Object.entries(modes)) {
    using resolver = compiler().createModuleResolver({ module: ModuleKind.ESNext, ...options });
    const { resolvedModule } = resolver.resolveModuleName('halos/gateway', folder);
    t.equal(resolvedModule?.resolvedFileName, join(ROOT, 'dist/src/client/gateway.d.ts'), mode);
  }
});

t.test('a project with default settings and no Node types compiles', async (t) => {
  using compilation = compile([join(project(t), 'gateway.ts')], { noEmit: true });
  const errors = errorsOf(compilation.program).map(({ text }) => text);
  t.strictSame(errors, []);
});

t.test('it runs bundled as CommonJS and as an ES module', async (t) => {
  const cwd = project(t);
  const formats: readonly (readonly [Format, string, readonly string[]])[] = [
    ['cjs', 'gateway.cjs', []],
    ['esm', 'gateway.mjs', ['ws']],
  ];
  for (const [format, name, external] of formats) {
    const outfile = join(cwd, name);
    const entryPoints = [join(cwd, 'gateway.ts')];
    const platform = 'node';
    await build({ entryPoints, outfile, bundle: true, platform, format, external: [...external] });
    t.equal(await mustRun(process.execPath, [outfile]), 'version -1\n', format);
  }
});
