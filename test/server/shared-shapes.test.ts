import { spawnSync } from 'node:child_process';
import t from 'tap';

const script = new URL('../../../scripts/shared-shapes.mjs', import.meta.url);
const { withSharedShapes } = await import(script.href);

t.test('only object literals that add to a leading spread are rewritten', async (t) => {
  const same = `const { ...rest } = a; f({ ...a }, { b, ...a }, [...a, b], '{ ...a, b }');`;
  t.equal(withSharedShapes(same), same);
  t.equal(
    withSharedShapes('f({\n...{ ...a, b }, ...c });'),
    'f({\n...null, ...{ ...null, ...a, b }, ...c });',
  );
});

t.test('their results have the same value, and share a hidden class', async (t) => {
  const code = `${withSharedShapes('const extend = (call) => ({ ...call, cost: 2 });')}
    const all = Array.from({ length: 100 }, (_, id) => extend({ id }));
    console.log(JSON.stringify(all[99]), %HaveSameMap(all[98], all[99]));`;
  const { stdout } = spawnSync(process.execPath, ['--allow-natives-syntax', '-e', code]);
  t.equal(String(stdout), '{"id":99,"cost":2} true\n');
});
