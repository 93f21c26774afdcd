/** Runs LiteLLM's proxy without a database or budgets, and reports its process. */
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import { resolve } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { MODEL } from '../data/conversation.js';
import { spawnTracked } from '../harness/child-processes.js';
import { announceReady, baselineOptions } from './baseline-process.js';

/** LiteLLM imports these from a sign-in package that conda-forge lacks. No call uses them. */
const STAND_INS = {
  'base.py': 'class OpenID: pass\nclass DiscoveryDocument: pass\n',
  'microsoft.py': 'class MicrosoftSSO: pass\n',
};

const options = baselineOptions(['program', 'provider']);
if (Object.values(networkInterfaces()).some((all) => all?.some(({ internal }) => !internal))) {
  throw new Error('Run LiteLLM in a network namespace that has only the loopback interface.');
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}

mkdirSync('litellm/fastapi_sso/sso', { recursive: true });
for (const [name, text] of Object.entries(STAND_INS)) {
  writeFileSync(`litellm/fastapi_sso/sso/${name}`, text);
}
const route = { model: `anthropic/${MODEL}`, api_base: options.provider, api_key: 'unchecked' };
const config = { model_list: [{ model_name: MODEL, litellm_params: route }] };
writeFileSync('litellm/config.yaml', JSON.stringify(config));

const port = String(await freePort());
const listen = ['--host', '127.0.0.1', '--port', port];
const args = ['--config', 'litellm/config.yaml', '--telemetry', 'False', ...listen];
const env = {
  HOME: resolve('litellm'),
  PYTHONPATH: resolve('litellm'),
  LITELLM_LOCAL_MODEL_COST_MAP: 'True',
  LITELLM_LOCAL_ANTHROPIC_BETA_HEADERS: 'True',
};
process.once('SIGTERM', () => process.exit(0));
const proxy = spawnTracked(options.program, args, { stdio: 'inherit', env });
proxy.once('close', () => process.exit(1));

const url = `http://127.0.0.1:${port}`;
const isUp = () =>
  fetch(`${url}/health/liveliness`).then(
    ({ ok }) => ok,
    () => false,
  );
while (!(await isUp())) await wait(200);
announceReady(options['ready-file'], url, proxy.pid);
