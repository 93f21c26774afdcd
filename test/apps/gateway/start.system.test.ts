/** `halo-gateway` as a process: its start-up errors and its demo. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { GatewaySite, spawnGateway } from '../../fixtures/gateway/site.js';
import { containing, matches } from '../../fixtures/match.js';
import { runCommand } from '../../fixtures/programs/halo-program.js';

t.test('a gateway that cannot start exits with the cause', async (t) => {
  const site = await GatewaySite.start(t);
  const directory = await site.gatewayFiles();
  const failure = async (...more: string[]): Promise<string> => {
    const gateway = spawnGateway(directory, site.server.url, ...more);
    t.equal(await gateway.ended(), 1);
    matches(t, gateway.output, containing('cannot start'));
    return gateway.output;
  };
  matches(
    t,
    await failure('--metrics-listen', new URL(site.provider.url).host),
    containing('Cannot serve metrics'),
  );
  writeFileSync(join(directory, 'token'), '');
  matches(t, await failure(), containing('halo gateway create'));
});

t.test('halo-gateway demo shows a call, a full budget, a kill and an approval', async (t) => {
  const { code, out } = await runCommand('halo-gateway', 'demo');
  t.equal(code, 0);
  t.match(out, /200 This reply[\s\S]*429 insufficient_quota[\s\S]*killed: The user bob is killed/);
  t.match(out, /needs approval[\s\S]*The mock server ran deploy/);
});
