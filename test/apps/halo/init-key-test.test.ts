/** `halo init` offers to test the provider's key. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { runHaloGateway } from '#apps/gateway/commands/program.js';
import { runHalo } from '#apps/halo/program.js';
import { StandIn } from '../../fixtures/gateway/stand-in.js';
import { containing, matches } from '../../fixtures/match.js';
import { freePort } from '../../fixtures/postgres/server.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

const RIGHT_KEY = 'sk-the-right-key';
const CHECK = /\n {2}halo-gateway check --connect --config-file (\S+|'.+')\n {2}halo up /;

const provider = await StandIn.start();
t.teardown(() => provider.close());

/** `agrees` is the user's response. Without it, there is no terminal. */
async function init(t: Test, key: string, agrees?: boolean, url = provider.url) {
  let requests = 0;
  provider.onCall = (call) => {
    requests += 1;
    if (call.headers['x-api-key'] !== RIGHT_KEY) call.reply(401, { error: { message: 'no' } });
    else call.reply(400, { error: { message: 'at least one message is required' } });
  };
  const parent = t.testdir({ key });
  const directory = join(parent, 'setup');
  const options = ['--provider-url', `${url}/v1`, '--provider-key-file', join(parent, 'key')];
  const terminal = agrees === undefined ? {} : { confirm: async () => agrees };
  const ran = await runInProcess(
    (args, console) => runHalo(args, { ...console, ...terminal }),
    ['init', directory, '--provider', 'anthropic', '--price-updates', 'off', ...options],
  );
  return { ...ran, directory, requests };
}

t.test('without a terminal nothing is sent, and the output names the check', async (t) => {
  matches(t, await init(t, RIGHT_KEY), { exitCode: 0, requests: 0, out: CHECK });
});

t.test('nothing is sent if the user declines', async (t) => {
  matches(t, await init(t, RIGHT_KEY, false), { exitCode: 0, requests: 0, out: CHECK });
});

t.test('an accepted key leaves only `halo up` to do', async (t) => {
  matches(t, await init(t, RIGHT_KEY, true), {
    exitCode: 0,
    requests: 1,
    out: /^ok +anthropic: .* accepted the credentials[^$]*Next:\n {2}halo up /m,
  });
});

t.test('a wrong key leaves a setup that the printed steps repair', async (t) => {
  const { exitCode, out, directory } = await init(t, 'sk-a-wrong-key', true);
  const keyFile = join(directory, 'secrets/anthropic.key');
  matches(t, [exitCode, out], [0, /^failed +anthropic: .* denied access: 401/m]);
  matches(t, out, containing(`Correct the key in ${keyFile}`));
  matches(t, out, CHECK);
  t.notMatch(out, /sk-a-wrong-key/);
  t.equal(readFileSync(keyFile, 'utf8'), 'sk-a-wrong-key\n');
  writeFileSync(keyFile, RIGHT_KEY);
  const check = ['check', '--connect', '--config-file', join(directory, 'gateway.yaml')];
  matches(t, await runInProcess(runHaloGateway, check), { exitCode: 0, out: /^ok +anthropic/m });
});

t.test('a stopped provider on this machine is not blamed on a proxy', async (t) => {
  const { out } = await init(t, RIGHT_KEY, true, `http://127.0.0.1:${await freePort()}`);
  t.match(out, /ECONNREFUSED\)\. Start that server on this machine/);
});
