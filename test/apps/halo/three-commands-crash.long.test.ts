/** `halo up` after a crash. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { call, streamOf } from '../../fixtures/gateway/client.js';
import { NewSetup } from '../../fixtures/programs/new-setup.js';

t.test('a restart after kill -9 keeps the gateway, even without its token', async (t) => {
  const setup = await NewSetup.init(t, ['anthropic']);
  await setup.up();
  const key = (await setup.must('halo', 'key', 'create', 'ann', '--name', 'report')).trim();
  const sent = streamOf('messages', { model: 'claude-next-9' });
  const outcome = async () => (await call(setup.ready.gatewayUrl, key, sent)).outcome;
  await setup.stop('SIGKILL');
  rmSync(join(setup.home, 'halos/secrets/gateway-token'));
  await setup.up();
  t.equal((await setup.admin('GET', '/gateways')).items.length, 1);
  t.equal(await outcome(), '200');
  await setup.must('halo', 'kill', 'user', 'ann', '--reason', 'A test.', '--wait');
  t.equal(await outcome(), '403 killed');
});
