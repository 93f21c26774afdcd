/**
 * Rotates the signing key as described in `key-rotation.md`, while clients request
 * decisions and a replica is killed and restarted.
 */
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { startReplicas } from '../../fixtures/programs/halo-cluster.js';
import { runCommand } from '../../fixtures/programs/halo-program.js';
import { ADMIN_TOKEN, eventually, type HaloServer } from '../../fixtures/programs/halo-server.js';
import { newSigningKeyPem } from '../../fixtures/replicas/chaining-replica.js';
import { AnsweredRefs } from './fixtures/answered-refs.js';

const CLIENTS = 8;
/** Enough before and after the rotation that batches are in flight when it happens. */
const ANSWERS_BETWEEN = 200;

t.test('the key is rotated under load, with a replica killed meanwhile', async (t) => {
  const halo = await startReplicas(2);
  t.teardown(() => halo.stop());
  const { installation, database } = halo;
  const replicas = [...halo.servers] as [HaloServer, HaloServer];
  const answered = new AnsweredRefs(t, halo);
  const more = (): Promise<unknown> => {
    const enough = answered.answers + ANSWERS_BETWEEN;
    return eventually(() => answered.answers >= enough, 30_000, 'more responses');
  };
  const again = async (at: 0 | 1, signal: NodeJS.Signals): Promise<void> => {
    await replicas[at].stop(signal);
    replicas[at] = await halo.add();
  };

  let isDone = false;
  let turn = 0;
  const asking = Array.from({ length: CLIENTS }, () =>
    answered.ask(
      () => isDone,
      () => ({ server: replicas[turn++ % 2 === 0 ? 0 : 1], amount: 5 }),
    ),
  );
  await more();
  appendFileSync(installation.keyFile, newSigningKeyPem());
  await again(0, 'SIGTERM');
  await again(1, 'SIGTERM');
  await more();

  const tokenFile = join(installation.directory, 'operator');
  writeFileSync(tokenFile, ADMIN_TOKEN, { mode: 0o600 });
  const to = ['--url', replicas[0].url, '--token-file', tokenFile];
  const [rotated] = await Promise.all([
    runCommand('halo', 'audit', 'rotate-key', ...to, '--json'),
    again(1, 'SIGKILL'),
  ]);
  t.equal(rotated.code, 0, rotated.err);
  await more();
  isDone = true;
  await Promise.all(asking);
  await answered.check();

  const { seq, record } = JSON.parse(rotated.out);
  const signedBy = async (where: string): Promise<unknown[]> => {
    const rows = await database.sql(
      `SELECT DISTINCT record::json->>'key_id' AS key FROM halo_audit WHERE ${where}`,
    );
    return rows.map(({ key }) => key);
  };
  t.strictSame(await signedBy(`seq <= ${seq}`), [record.key_id]);
  t.strictSame(await signedBy(`seq > ${seq}`), [record.data.next_key_id], 'only the new key signs');
  t.comment(`${answered.answers} answers, ${answered.rejected} rejected`);
});
