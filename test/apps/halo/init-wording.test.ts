/** What a new user reads in a setup's policy. */
import t from 'tap';
import { policyFiles } from '#apps/halo/init/policy-files.js';
import { runHalo } from '#apps/halo/program.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

const FILES = policyFiles('ann', 'https://halo.example.com');

t.test('a new policy does not mention releases 1.0 or 1.1', async (t) => {
  const mentioning = FILES.filter(([, text]) => /(?<![\w.])1\.[01]\b/.test(text));
  t.strictSame(
    mentioning.map(([path]) => path),
    [],
  );
});

t.test('the error for unit: usd explains how to write dollars', async (t) => {
  const edited = FILES.map(([path, text]) => [
    path.replace('policy/', ''),
    text.replace('unit: microusd', 'unit: usd'),
  ]);
  const directory = t.testdir(Object.fromEntries(edited));
  const { exitCode, out, err } = await runInProcess(runHalo, ['policy', 'check', directory]);
  t.equal(exitCode, 1);
  t.match(out + err, /for dollars, use microusd and write limits as \$100/);
});
