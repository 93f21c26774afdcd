/** The rollback scenario of `halo chaos`. */
import t from 'tap';
import { runHalo } from '../../src/cli/halo/program.js';
import { runInProcess } from '../fixtures/programs/run-in-process.js';

t.test('a rollback survives the loss of its leader', async (t) => {
  const args = ['chaos', '--scenario', 'rollback-interrupted', '--seed', '7'];
  const { out } = await runInProcess(runHalo, args);
  t.match(out, /no rollback is lost +held/);
  t.match(out, /no pull request is duplicated +held/);
});
