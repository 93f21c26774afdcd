/**
 * The manual's recipes with the real llama.cpp and LiteLLM, at the manual's ports, in a network
 * namespace that has only loopback.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t, { type Test } from 'tap';
import { APIS } from '../../fixtures/gateway/client.js';
import { bodyFor, event } from '../../fixtures/gateway/replies.js';
import type { ProviderCall } from '../../fixtures/gateway/stand-in.js';
import { requirePrograms } from '../../fixtures/installed.js';
import { containing, matches } from '../../fixtures/match.js';
import { runSync, start } from '../../fixtures/programs/child.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { NewSetup } from '../../fixtures/programs/new-setup.js';
import { applyRecipe, blocksOf, RecipeUser } from './fixtures/recipes.js';
import { tinyModel } from './fixtures/tiny-model.js';
import { isIsolated } from './fixtures/workstation.js';

const START_MS = 240_000;
const LITELLM_KEY = 'sk-litellm-key-of-the-gateway';
/** LiteLLM imports these from a sign-in package that conda-forge lacks. No call uses them. */
const SIGN_IN_MODULES = {
  'base.py': 'class OpenID: pass\nclass DiscoveryDocument: pass\n',
  'microsoft.py': 'class MicrosoftSSO: pass\n',
};
const USAGE = {
  input_tokens: 100,
  cache_read_input_tokens: 1_000,
  cache_creation_input_tokens: 2_000,
  output_tokens: 20,
};
/** What Anthropic bills for that usage of Claude Haiku 4.5, in microusd. Sonnet costs triple. */
const HAIKU_COST = 100 + 1_000 * 0.1 + 2_000 * 1.25 + 20 * 5;
/** As the manual states, LiteLLM's Responses API hides the cache writes. */
const WRITE_SURCHARGE = 2_000 * 0.25;

/** Runs a script whose last command is a server, until `t` ends. */
async function serve(t: Test, setup: NewSetup, script: string, health: string, more: object = {}) {
  const env = { ...setup.environment, ...more };
  const lines = script.trim().split('\n');
  const whole = [...lines.slice(0, -1), `exec ${lines.at(-1)}`].join('\n');
  const child = start(t, 'sh', ['-ec', whole], { cwd: setup.home, env });
  const isUp = async (): Promise<boolean> => (await fetch(health).catch(() => null))?.ok ?? false;
  await eventually(async () => child.exited || (await isUp()), START_MS, health);
  if (child.exited) throw new Error(child.output);
}

/** The last count that the server reported under one of these names. */
function reported(text: string, names: string): number {
  return Number([...text.matchAll(new RegExp(`"(?:${names})":(\\d+)`, 'g'))].at(-1)?.[1] ?? 0);
}

async function testLlama(t: Test): Promise<void> {
  const setup = await NewSetup.init(t, ['anthropic']);
  writeFileSync(join(setup.home, 'qwen3-8b.gguf'), tinyModel());
  await serve(t, setup, blocksOf('llama.cpp', 'sh')[0]!, 'http://127.0.0.1:8081/health');
  applyRecipe(setup, 'llama.cpp');
  await setup.up();
  const user = await RecipeUser.create(setup);
  for (const api of APIS) {
    for (const stream of [false, true]) {
      const usage = api === 'chat' && stream && { stream_options: { include_usage: true } };
      const fields = { model: 'local/Qwen3:8b', stream, ...usage };
      const { reply, record } = await user.recorded(t, api, fields);
      const cached = reported(reply.text, 'cache_read_input_tokens');
      const inputTokens = reported(reply.text, 'prompt_tokens|input_tokens') + cached;
      const provider = api === 'messages' ? 'llama-messages' : 'llama';
      t.match(reply.text, /"a+"/);
      t.ok(inputTokens > 'a confidential question'.length, 'each byte is a token');
      matches(t, record, { outcome: 'ok', provider, inputTokens, outputTokens: 100 });
      t.strictSame([record.microusd, record.estimated ?? false], [0, false]);
    }
  }
  const direct = await fetch('http://127.0.0.1:8081/v1/messages', { method: 'POST', body: '{}' });
  t.equal(direct.status, 401, 'nothing bypasses the gateway');
  await expectChecks(t, setup, ['llama', 'llama-messages']);
}

function respondWithCache(call: ProviderCall): void {
  const message = { ...bodyFor('/messages'), model: call.json.model, usage: USAGE };
  if (!call.json.stream) {
    call.reply(200, message);
    return;
  }
  const begun = { ...message, content: [], usage: { ...USAGE, output_tokens: 1 } };
  const ended = { type: 'message_delta', delta: { stop_reason: 'end_turn' }, usage: USAGE };
  call.send(event({ type: 'message_start', message: begun }));
  call.send(call.events.slice(1, -2).join('') + event(ended));
  call.response.end(call.events.at(-1));
}

async function testLiteLlm(t: Test): Promise<void> {
  const setup = await NewSetup.init(t, ['openai']);
  setup.provider.onCall = (call) =>
    call.path.endsWith('/messages') ? respondWithCache(call) : call.finish();
  const modules = join(setup.home, 'fastapi_sso/sso');
  mkdirSync(modules, { recursive: true });
  for (const [name, text] of Object.entries(SIGN_IN_MODULES)) {
    writeFileSync(join(modules, name), text);
  }
  writeFileSync(join(setup.home, 'config.yaml'), blocksOf('LiteLLM', 'yaml')[0]!);
  const command = 'litellm --config config.yaml --host 127.0.0.1 --port 4000 --telemetry False';
  await serve(t, setup, command, 'http://127.0.0.1:4000/health/liveliness', {
    PYTHONPATH: setup.home,
    LITELLM_LOCAL_MODEL_COST_MAP: 'True',
    LITELLM_LOCAL_ANTHROPIC_BETA_HEADERS: 'True',
    LITELLM_MASTER_KEY: LITELLM_KEY,
    ANTHROPIC_API_BASE: setup.provider.url,
    ANTHROPIC_API_KEY: 'made-up',
  });
  writeFileSync(join(setup.home, 'halos/secrets/litellm.key'), LITELLM_KEY, { mode: 0o600 });
  applyRecipe(setup, 'LiteLLM');
  await setup.up();
  const user = await RecipeUser.create(setup);
  for (const [model, factor] of Object.entries({ coder: 1, 'claude-sonnet-4-6': 3 })) {
    for (const api of APIS) {
      const microusd = factor * (api === 'responses' ? HAIKU_COST - WRITE_SURCHARGE : HAIKU_COST);
      for (const stream of [false, true]) {
        const { reply, record } = await user.recorded(t, api, { model, stream });
        const provider = api === 'messages' ? 'litellm-messages' : 'litellm';
        t.match(reply.text, /Hello/);
        const tokens = { inputTokens: 3_100, outputTokens: 20 };
        matches(t, record, { outcome: 'ok', model, provider, microusd, ...tokens });
      }
    }
  }
  const other = await user.send('chat', { model: 'coder' }, { 'x-litellm-api-key': 'sk-other' });
  t.equal(other.status, 200, 'a client cannot replace the gateway’s key');
  await expectChecks(t, setup, ['litellm', 'litellm-messages']);
}

async function expectChecks(t: Test, setup: NewSetup, providers: readonly string[]) {
  const { code, out, err } = await setup.run('halo-gateway', 'check', '--call');
  t.equal(code, 0, out + err);
  t.notMatch(err, /no price/);
  for (const name of providers) matches(t, out, containing(`ok       ${name}: `));
}

if (isIsolated()) {
  t.test('llama.cpp serves one free model through all three APIs', testLlama);
  t.test('calls through LiteLLM are charged the vendor’s prices, in all three APIs', testLiteLlm);
} else if (requirePrograms(t, 'unshare', 'ip', 'openssl', 'llama-server', 'litellm')) {
  const script = 'ip link set lo up && exec "$0" "$1" isolated';
  const namespace = process.getuid?.() === 0 ? ['--net'] : ['--net', '--map-root-user'];
  const args = [...namespace, 'sh', '-c', script, process.execPath, fileURLToPath(import.meta.url)];
  const { code, out, err } = runSync('unshare', args);
  t.test('the recipes work with the real programs', async (t) => {
    t.comment(out + err);
    t.equal(code, 0);
  });
}
