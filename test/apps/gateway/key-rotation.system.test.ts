/** Key files are replaced while `halo-gateway` runs. */
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { type McpServer, readGatewayConfig } from '#apps/gateway/config/config.js';
import { call } from '../../fixtures/gateway/client.js';
import {
  GATEWAY_URL,
  GatewaySite,
  spawnPatientGateway,
  WITHIN_MS,
  writeGatewayFiles,
} from '../../fixtures/gateway/site.js';
import { containing, matches } from '../../fixtures/match.js';
import { eventually } from '../../fixtures/programs/halo-server.js';

const NEW_KEY = 'sk-renewed-fedcba9876543210';

t.test('a new provider key is sent and masked, and is kept if its file is removed', async (t) => {
  const site = await GatewaySite.start(t);
  const { provider } = site;
  const directory = await site.gatewayFiles();
  const gateway = spawnPatientGateway(directory, site.server.url);
  t.teardown(() => gateway.stop('SIGKILL'));
  await gateway.ready();
  const { credential } = await site.device();
  provider.onCall = (received) => received.reply(400, { echo: received.headers.authorization });
  const sendsNewKey = async (): Promise<boolean> => {
    await call(gateway.url, credential);
    return provider.calls.at(-1)?.headers.authorization === `Bearer ${NEW_KEY}`;
  };

  writeFileSync(join(directory, 'draft'), `${NEW_KEY}\r\n`, { mode: 0o600 });
  renameSync(join(directory, 'draft'), join(directory, 'key'));
  await eventually(sendsNewKey, WITHIN_MS, 'the new key');
  matches(
    t,
    (await call(gateway.url, credential)).text,
    containing(`Bearer ${'*'.repeat(NEW_KEY.length)}`),
  );

  rmSync(join(directory, 'key'));
  await eventually(() => gateway.output.includes('Cannot reload a key'), WITHIN_MS, 'the warning');
  await eventually(sendsNewKey, WITHIN_MS, 'the last valid key');
  t.notMatch(gateway.output, NEW_KEY);
});

t.test('MCP keys and the shadow token follow their files, and the session key stays', async (t) => {
  const url = 'http://127.0.0.1:1';
  const directory = writeGatewayFiles(t.testdir(), url, {
    publicUrl: GATEWAY_URL,
    mcp: [{ name: 'ops', url, keyFile: 'key' }],
    sessionKeyFile: 'key',
    shadow: { url, jobTokenFile: 'key' },
  });
  const { keyFiles, mcp, shadow } = await readGatewayConfig(join(directory, 'gateway.yaml'));
  writeFileSync(join(directory, 'key'), NEW_KEY);
  for (const file of keyFiles) file.key = await file.read();
  t.strictSame([(mcp.servers[0] as McpServer).key, shadow?.token], [NEW_KEY, NEW_KEY]);
  t.not(mcp.sessionKey, NEW_KEY);
});
