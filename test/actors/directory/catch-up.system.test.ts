/** Deprovisioning with a build from before 0.1, and with kill -9 on the file backend. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { buildBeforeDirectory } from '../../apps/server/fixtures/older-build.js';
import { startReplicas } from '../../fixtures/programs/halo-cluster.js';
import { eventually, HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';
import { act, killBetweenCommits, SOON_MS } from './fixtures/deprovisioning.js';

t.test(
  'a release that predates the directory rejects a deprovisioned user’s devices',
  async (t) => {
    const halo = await startReplicas(1);
    t.teardown(() => halo.stop());
    const [newer] = halo.servers as [HaloServer];
    const { installation } = halo;
    const program = buildBeforeDirectory();
    const older = await HaloServer.start(installation, halo.storage(), [], program);
    t.teardown(() => older.stop('SIGKILL'));
    const user = 'carl';
    const devices = [await newer.enroll(user), await older.enroll(user)];
    const mint = () => older.admin('POST', '/api/v1/enrollment-tokens', { user });
    const enrollWith = ({ json }: { json: any }) =>
      older.call('POST', '/api/v1/enroll', {
        body: { token: json.token, name: 'laptop', platform: 'linux' },
      });
    const unspent = await mint();
    await act(newer, 'deprovision', user);
    for (const { credential } of devices) {
      t.equal(await newer.authenticate(credential), 'device_revoked');
      await eventually(
        async () => (await older.authenticate(credential)) === 'device_revoked',
        SOON_MS,
      );
    }
    t.equal((await enrollWith(unspent)).status, 401, 'an earlier token is also void');
    await enrollWith(await mint());
    const path = `/api/v1/devices?user=${user}`;
    await eventually(async () => {
      const { json } = await older.admin('GET', path);
      return json.items.length === 3 && json.items.every((one: any) => one.revokedAt !== undefined);
    }, SOON_MS);

    await act(newer, 'reinstate', user);
    const renewed = await older.enroll(user);
    const rotated = await newer.enroll(user);
    const { json } = await older.admin('POST', `/api/v1/devices/${rotated.id}/rotate`, {});
    const fresh = await halo.add();
    for (const { credential } of [renewed, rotated, json]) {
      for (const server of [newer, older, fresh]) {
        t.equal(await server.authenticate(credential), 'in', 'its credentials are valid');
      }
    }
  },
);

/** The concatenated contents of a directory's files. */
function textOf(folder: string): string {
  const names = readdirSync(folder, { recursive: true, withFileTypes: true });
  const files = names.filter((entry) => entry.isFile());
  return files
    .map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'utf8'))
    .join('\n');
}

t.test('after kill -9, devices not yet revoked are still rejected: files', async (t) => {
  const installation = newInstallation();
  const folder = join(installation.directory, 'data');
  await killBetweenCommits(t, installation, ['--data-dir', folder], async () => textOf(folder));
});
