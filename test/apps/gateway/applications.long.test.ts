/** Applications at full size: the newest SDKs with their defaults, and the largest responses. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import t from 'tap';
import { open, streamOf } from '#test/fixtures/gateway/client.js';
import { bodyFor, TEXT } from '#test/fixtures/gateway/replies.js';
import { GatewaySite, spawnPatientGateway, WITHIN_MS } from '#test/fixtures/gateway/site.js';
import type { ProviderCall } from '#test/fixtures/gateway/stand-in.js';
import { reportMissing } from '#test/fixtures/installed.js';
import { eventually } from '#test/fixtures/programs/halo-server.js';
import { NewSetup } from '#test/fixtures/programs/new-setup.js';

const AT_ONCE = 50;
const GPT = 'gpt-4o';
const CLAUDE = 'claude-opus-4-6';
/** The list prices, in microusd per token. */
const RATES: Record<string, { input: number; output: number }> = {
  [GPT]: { input: 2.5, output: 10 },
  [CLAUDE]: { input: 5, output: 25 },
};

/** One call of each SDK, with only the settings that it requires. Each resolves with the text. */
async function sdkCalls(directory: string, url: string, apiKey: string) {
  const { resolve } = createRequire(join(directory, 'package.json'));
  const load = (name: string) => import(pathToFileURL(resolve(name)).href);
  const options = { apiKey, baseURL: `${url}/v1` };
  const openai = new (await load('openai')).OpenAI(options);
  const anthropic = new (await load('@anthropic-ai/sdk')).Anthropic({ apiKey, baseURL: url });
  const { generateText } = await load('ai');
  const gpt = (await load('@ai-sdk/openai')).createOpenAI(options)(GPT);
  const { createAnthropic } = await load('@ai-sdk/anthropic');
  // With the base URL of Anthropic's own SDK, this one calls `/messages`.
  const claude = createAnthropic({ apiKey, baseURL: url })(CLAUDE);
  const prompt = 'Is this spam?';
  const messages = [{ role: 'user', content: prompt }];
  return {
    'OpenAI chat': async () =>
      (await openai.chat.completions.create({ model: GPT, messages })).choices[0].message.content,
    'OpenAI responses': async () =>
      (await openai.responses.create({ model: GPT, input: prompt })).output_text,
    Anthropic: async () =>
      (await anthropic.messages.create({ model: CLAUDE, max_tokens: 16_000, messages })).content[0]
        .text,
    'Vercel with OpenAI': async () => (await generateText({ model: gpt, prompt })).text,
    'Vercel with Anthropic': async () => (await generateText({ model: claude, prompt })).text,
  };
}

t.test(
  'SDKs run 50 calls at once beside an agent’s stream, and spend equals the bill',
  async (t) => {
    const directory = process.env['NEWEST_SDKS_DIR'];
    if (directory === undefined) return reportMissing(t, 'NEWEST_SDKS_DIR');
    const setup = await NewSetup.init(t, ['anthropic', 'openai']);
    setup.moveToNoon();
    const rate = 'unit: tokens, period: 1min, limit: 100000';
    const rateLimit = `{name: tpm, per: user, ${rate}, models: [${GPT}]}`;
    setup.edit('halos/policy/budgets.yaml', (text) => `${text}\n  - ${rateLimit}\n`);
    await setup.up();
    const { provider, ready } = setup;
    const key = (await setup.must('halo', 'key', 'create', 'ann', '--name', 'app')).trim();
    const sdks = await sdkCalls(directory, ready.gatewayUrl, key);
    let bill = 0;
    const charge = ({ json }: ProviderCall, input: number, output: number) => {
      bill += input * RATES[json.model]!.input + output * RATES[json.model]!.output;
      return { input_tokens: input, output_tokens: output };
    };

    const arriving = provider.next();
    const opening = open(ready.gatewayUrl, key, {
      ...streamOf('messages', { model: CLAUDE, max_tokens: 128_000 }),
      headers: { 'user-agent': 'claude-cli/2.1.358 (external, cli)' },
    });
    const agent = await arriving;
    agent.send(agent.events.slice(0, 3).join(''));
    const stream = await opening;
    // Long enough to need a further hold while the other calls run.
    const delta = agent.events[3]!.replace('Hello', 'and '.repeat(4_000));

    for (const [name, send] of Object.entries(sdks)) {
      const running: ProviderCall[] = [];
      provider.onCall = (call) => running.push(call);
      const texts = Promise.all(Array.from({ length: AT_ONCE }, send));
      await eventually(() => running.length === AT_ONCE, WITHIN_MS, `all calls of ${name}`);
      const length = stream.text.length + delta.length;
      agent.send(delta);
      await stream.received(length);
      for (const [at, call] of running.entries()) {
        call.reply(200, { ...bodyFor(call.path), usage: charge(call, 10 + 2 * at, 1 + at) });
      }
      t.strictSame(await texts, Array(AT_ONCE).fill(TEXT), name);
    }
    agent.finish(3);
    charge(agent, 100, 20);
    t.match((await stream.ended).text, /message_stop/);

    t.equal(provider.calls.length, 1 + Object.keys(sdks).length * AT_ONCE, 'none was repeated');
    t.equal(await setup.spent(), bill);
    const report = async () => (await setup.admin('GET', '/spend?by=user')).items[0];
    await eventually(async () => (await report())?.calls === provider.calls.length, WITHIN_MS);
    t.equal((await report()).microusd, bill);
    t.strictSame((await setup.admin('GET', '/audit?kind=budget.nearly-used')).items, []);
  },
);

t.test('ten responses of 68 MB add less than 200 MB of memory', async (t) => {
  const site = await GatewaySite.start(t);
  const gateway = spawnPatientGateway(await site.gatewayFiles(), site.server.url);
  t.teardown(() => gateway.stop('SIGKILL'));
  await gateway.ready();
  const { credential, user } = await site.device();
  const memory = (field: string): number => {
    const status = readFileSync(`/proc/${gateway.pid}/status`, 'utf8');
    return 1024 * Number(new RegExp(`${field}:\\s*(\\d+)`).exec(status)![1]);
  };
  const embed = async (): Promise<number> => {
    const { body } = await fetch(`${gateway.url}/v1/embeddings`, {
      method: 'POST',
      headers: { authorization: `Bearer ${credential}` },
      body: JSON.stringify({ model: 'mini', input: ['a title'] }),
    });
    let bytes = 0;
    for await (const chunk of body!) bytes += chunk.length;
    return bytes;
  };
  await embed();
  const before = memory('VmRSS');
  const vector = Buffer.from(`{"embedding":[${'        -0.012345678,\n'.repeat(1_535)}0]},`);
  site.provider.onCall = async ({ response }) => {
    response.write('{"data":[');
    for (let sent = 0; sent < 2_048; sent += 1) {
      if (!response.write(vector)) await once(response, 'drain');
    }
    response.end('{}],"usage":{"prompt_tokens":100,"total_tokens":100}}');
  };
  const sizes = await Promise.all(Array.from({ length: 10 }, embed));
  t.ok(sizes.every((bytes) => bytes > 68e6));
  const added = memory('VmHWM') - before;
  t.ok(added < 200e6, `${Math.round(added / 1e6)} MB at the peak`);
  await eventually(async () => (await site.spent(user)).held === 0, WITHIN_MS);
  t.equal((await site.spent(user)).used, 11 * 100 * 2);
});
