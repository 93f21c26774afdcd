/** The CPU pool runs tasks on other cores, and rejects excess work as overload. */
import t from 'tap';
import { openCpuPool } from '#runtime/threads/cpu-pool.js';
import { rejectsWith } from '../fixtures/match.js';

const TASKS = new URL('../../src/actors/devices/cpu-tasks.js', import.meta.url);
const FRAGILE = new URL('./fixtures/fragile-tasks.js', import.meta.url);
/** Exceeds the queue limit of 10,000, even if a worker finishes some meanwhile. */
const TOO_MANY = 12_000;

t.test('a full pool rejects new tasks as overloaded and completes queued ones', async (t) => {
  const pool = openCpuPool(TASKS, 1);
  t.teardown(() => pool.close());
  const proof = { publicKey: 'x', message: 'm', signature: 'y' };
  const results = Array.from({ length: TOO_MANY }, () => pool.run<boolean>('verifyProof', proof));
  const codes = new Map<string, number>();
  for (const result of await Promise.allSettled(results)) {
    const code =
      result.status === 'fulfilled'
        ? String(result.value)
        : ((result.reason as { code?: string }).code ?? String(result.reason));
    codes.set(code, (codes.get(code) ?? 0) + 1);
  }
  t.strictSame([...codes.keys()].sort(), ['false', 'overloaded']);
  t.ok((codes.get('false') ?? 0) >= 10_000, `${codes.get('false')} were done`);
});

t.test('a closed pool rejects new tasks and starts no worker', async (t) => {
  const pool = openCpuPool(TASKS, 1);
  await pool.close();
  const proof = { publicKey: 'x', message: 'm', signature: 'y' };
  await rejectsWith(t, pool.run('verifyProof', proof), { code: 'actor_restarted' });
});

for (const how of ['throw', 'exit']) {
  t.test(`a worker that cannot start (${how}) fails only the tasks waiting for it`, async (t) => {
    const pool = openCpuPool(FRAGILE, 2);
    t.teardown(() => pool.close());
    process.env['FRAGILE_START'] = how;
    const waiting = [undefined, undefined, new AbortController().signal].map((signal) =>
      rejectsWith(t, pool.run('double', 1, signal), {
        code: 'overloaded',
        message: /could not start/,
      }),
    );
    await Promise.all(waiting);
    delete process.env['FRAGILE_START'];
    t.equal(await pool.run('double', 2), 4, 'the next task gets a new worker');
  });
}

t.test('a task that ends its worker does not strand the tasks queued behind it', async (t) => {
  const pool = openCpuPool(FRAGILE, 1);
  t.teardown(() => pool.close());
  await pool.run('double', 1);
  const fatal = t.rejects(pool.run('exit', null));
  t.strictSame(await Promise.all([pool.run('double', 2), pool.run('double', 3)]), [4, 6]);
  await fatal;
});
