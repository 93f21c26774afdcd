/** The cleanup after a load run. */
import t from 'tap';
import { exitOf, spawnTracked } from '#load/harness/child-processes.js';
import type { LoadOptions } from '#load/harness/options.js';
import { withRunContext } from '#load/harness/run-context.js';

t.test('a failed run kills the children that have no cleanup step', async (t) => {
  const child = spawnTracked('sleep', ['60'], { stdio: 'ignore' });
  const failing = () => Promise.reject(new Error('not ready'));
  await t.rejects(withRunContext({ durationSeconds: 1 } as LoadOptions, failing), /not ready/);
  await exitOf(child);
  t.equal(child.signalCode, 'SIGKILL');
});
