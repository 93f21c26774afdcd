/** `halo-gateway check --connect` and `--call` against a provider's possible responses. */
import { join } from 'node:path';
import t from 'tap';
import { runHaloGateway } from '#apps/gateway/commands/program.js';
import { event } from '#test/fixtures/gateway/replies.js';
import { writeGatewayFiles } from '#test/fixtures/gateway/site.js';
import { type ProviderCall, StandIn } from '#test/fixtures/gateway/stand-in.js';
import { containing, matches } from '#test/fixtures/match.js';
import { runInProcess } from '#test/fixtures/programs/run-in-process.js';

const directory = t.testdir();
const provider = await StandIn.start();
t.teardown(() => provider.close());

function check(option: string, dialect: string, name: string, more: object = {}) {
  const files = writeGatewayFiles(directory, '', {
    providers: [{ name: 'p', dialect, url: `${provider.url}/v1`, keyFile: 'key', ...more }],
    models: [{ name, provider: 'p' }],
  });
  const file = join(files, 'gateway.yaml');
  return runInProcess(runHaloGateway, ['check', option, '--config-file', file]);
}

t.test('--connect accepts only the rejection of its empty request', async (t) => {
  for (const [status, message, expected] of [
    [400, 'messages: at least one message is required', 'ok'],
    [400, 'litellm.BadRequestError: Anthropic requires at least one non-system message.', 'ok'],
    [400, "Invalid 'messages': empty array. Expected an array with minimum length 1.", 'ok'],
    [400, 'One of "input" or "previous_response_id" must be provided.', 'ok'],
    [400, 'The provided model identifier is invalid', 'failed'],
    [400, 'anthropic_version: Field required', 'failed'],
    [400, 'Your credit balance is too low to access the Anthropic API', 'failed'],
    [402, 'There is a problem with your payment', 'failed'],
    [404, 'model: claude-opus-5-6', 'failed'],
    [200, 'Welcome', 'failed'],
    [529, 'Overloaded', 'unsure'],
  ] as const) {
    provider.onCall = (call) => call.reply(status, { error: { message } });
    const { exitCode, out } = await check('--connect', 'anthropic', 'claude-*');
    t.match(out, new RegExp(`^${expected} +p: `, 'm'), message);
    t.equal(exitCode, expected === 'failed' ? 1 : 0);
    if (expected !== 'ok') matches(t, out, containing(message));
  }
  t.strictSame(provider.last.json, { model: 'claude-opus-5-6', messages: [], max_tokens: 1 });
  provider.onCall = (call) => call.reply(429, { error: { code: 'insufficient_quota' } });
  matches(t, await check('--connect', 'openai', 'gpt-*'), { exitCode: 1, out: /out of credit/ });
  provider.onCall = (call) => call.response.end('<html>Sign in</html>');
  matches(t, await check('--connect', 'openai', 'gpt-*'), { exitCode: 1, out: /Sign in/ });
});

t.test(
  '--call sends each client’s request with its default model, as a cloud gets it',
  async (t) => {
    provider.onCall = (call) => call.finish();
    const cloud = { type: 'bedrock', region: 'us-east-1', inferenceProfile: 'us' };
    const claude = await check('--call', 'anthropic', 'claude-*', { cloud });
    matches(t, claude, { exitCode: 0, out: /ok +p: .*claude-opus-5-6 as Claude Code sends it/ });
    matches(t, provider.last, {
      json: { model: 'us.anthropic.claude-opus-5-6', max_tokens: 16, stream: true },
      headers: { 'anthropic-beta': /tool-search-tool/ },
    });
    const codex = await check('--call', 'openai', 'gpt-*', { cloud });
    matches(t, codex, { exitCode: 0, out: /as Codex sends it/ });
    matches(t, provider.last, {
      path: '/v1/responses',
      json: { model: 'us.openai.gpt-6.3-astra' },
    });
    matches(t, await check('--call', 'openai', 'mini'), { exitCode: 0, out: /a call to mini\./ });
    matches(t, provider.last, {
      path: '/v1/chat/completions',
      json: { max_completion_tokens: 16 },
    });
  },
);

t.test('--call fails unless the response is complete', async (t) => {
  const faults: ((call: ProviderCall) => unknown)[] = [
    (call) => call.reply(400, { error: { message: 'invalid beta flag' } }),
    (call) => call.reply(529, {}),
    (call) => call.response.end(call.events[0]),
    (call) => call.response.end(event({ type: 'error', error: { message: 'Overloaded' } })),
  ];
  for (const fault of faults) {
    provider.onCall = fault;
    matches(t, await check('--call', 'anthropic', 'claude-*'), { exitCode: 1, out: /failed +p/ });
  }
});
