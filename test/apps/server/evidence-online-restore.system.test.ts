/**
 * The database is restored to an earlier state while replicas keep making decisions. Appends resume
 * automatically, and every later decision is in the audit log.
 */
import t from 'tap';
import { copyTables } from '../../fixtures/postgres/backup.js';
import { startHaloCluster } from '../../fixtures/programs/halo-cluster.js';
import { eventually, type HaloServer } from '../../fixtures/programs/halo-server.js';
import { epochOf } from '../../fixtures/programs/server-status.js';
import { AnsweredRefs } from './fixtures/answered-refs.js';

const REPLICAS = 2;
const CLIENTS = 8;
const RESTORES = 2;
/**
 * Keeps the number of audit records below the checkpoint interval, because an audit log that loses
 * a published checkpoint waits for an operator (`evidence-restore.system.test.ts`).
 */
const MEANWHILE_MAX = 400;

t.test('decisions acknowledged after a restore under load are in the audit log', async (t) => {
  const halo = await startHaloCluster(REPLICAS);
  t.teardown(() => halo.stop());
  const { database, servers } = halo;
  let turn = 0;
  const next = () => ({ server: servers[turn++ % REPLICAS] as HaloServer, amount: turn });
  const runClients = (answered: AnsweredRefs, isDone: () => boolean): Promise<unknown> =>
    Promise.all(Array.from({ length: CLIENTS }, () => answered.ask(isDone, next)));

  const before = new AnsweredRefs(t, halo);
  await runClients(before, () => before.answers >= 50);
  const restore = await copyTables(database);
  const [first] = servers as [HaloServer];
  const epochs = [await epochOf(first)];
  for (let time = 1; time <= RESTORES; time += 1) {
    // Decisions made during the restore may be in either history, so they are not checked.
    const meanwhile = new AnsweredRefs(t, halo);
    let isRestored = false;
    const busy = runClients(meanwhile, () => isRestored || meanwhile.answers >= MEANWHILE_MAX);
    await eventually(() => meanwhile.answers >= 100, 60_000, 'enough load');
    await restore();
    isRestored = true;
    const after = new AnsweredRefs(t, halo);
    await runClients(after, () => after.answers >= 200);
    await busy;
    await after.check();
    await before.check();
    epochs.push(await epochOf(first, epochs));
    t.comment(`${time}: ${after.rejected} were rejected until the replicas had noticed`);
  }
  t.equal(new Set(epochs).size, 1 + RESTORES, 'each restore has its own epoch');
});
