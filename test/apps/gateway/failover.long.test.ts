/**
 * The real Claude Code and Codex on the setup of `halo init`, with Bedrock as the second provider,
 * while the first one fails. The file runs itself in a network namespace that has only loopback.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { event } from '../../fixtures/gateway/replies.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { StandIn } from '../../fixtures/gateway/stand-in.js';
import { containing, matches } from '../../fixtures/match.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { NewSetup } from '../../fixtures/programs/new-setup.js';
import {
  FailingProvider,
  type Fault,
  FINAL_TEXT,
  RATES,
  STEPS,
} from './fixtures/failing-provider.js';
import { isIsolated, OFFLINE, runIsolated, skipOnboarding } from './fixtures/workstation.js';

const CLIENTS = {
  'claude-code': {
    program: process.env['CLAUDE_CODE_PROGRAM'] ?? '',
    args: ['--print', 'Do the steps.', '--permission-mode', 'default', '--allowedTools', 'Bash'],
  },
  codex: {
    program: process.env['CODEX_PROGRAM'] ?? '',
    args: ['exec', '--skip-git-repo-check', 'Do the steps.'],
  },
};
const FIRST_PROVIDER = /((?:name|provider): (?:anthropic|openai))[\w-]*/g;
/** Codex rewrites its own cache in place, so it can find that file empty. */
const UNREADABLE_MODELS = /failed to (refresh|decode|load).* models(?! cache: EOF)/i;
const OVERLOADED = { type: 'overloaded_error', code: 'server_error', message: 'Overloaded' };
const NO_CREDIT = { type: 'invalid_request_error', message: 'Your credit balance is too low.' };

/** With the retries that each may cost a session. */
const FAULTS: Readonly<Record<string, readonly [retries: number, fault: Fault]>> = {
  'status 529': [0, (call) => call.reply(529, { error: OVERLOADED })],
  'an empty balance': [0, (call) => call.reply(400, { error: NO_CREDIT })],
  'status 402': [0, (call) => call.reply(402, { error: { type: 'billing_error' } })],
  'a reset connection': [0, (call) => call.response.destroy()],
  'a stall before the headers': [0, () => undefined],
  'a stream that ends early': [
    1,
    (call, begin, write) => {
      begin();
      write();
      call.response.end();
    },
  ],
  'an error event after output': [
    1,
    (call, begin, write) => {
      begin();
      write();
      const failed = { type: 'response.failed', response: { error: OVERLOADED } };
      const isMessages = call.path.endsWith('/messages');
      call.response.end(event(isMessages ? { type: 'error', error: OVERLOADED } : failed));
    },
  ],
};

async function testFaults(t: Test): Promise<void> {
  const cloud = await StandIn.start();
  t.teardown(() => cloud.close());
  const bedrock = ['--provider', 'bedrock', '--aws-region', 'ap-south-1'];
  const profile = ['--aws-inference-profile', 'global'];
  const url = ['--provider-url', `${cloud.url}/anthropic`];
  const setup = await NewSetup.init(t, ['anthropic', 'openai'], ...bedrock, ...profile, ...url);
  setup.moveToNoon();
  const first = new FailingProvider(setup.provider);
  const second = new FailingProvider(cloud);
  Object.assign(setup.environment, OFFLINE, {
    AWS_ACCESS_KEY_ID: 'AKIDEXAMPLE',
    AWS_SECRET_ACCESS_KEY: 'made-up',
    AWS_EC2_METADATA_DISABLED: 'true',
  });
  setup.edit('halos/gateway.yaml', (text) =>
    text.replaceAll(/(keyFile: .*\n +stallTimeout: )1m/g, '$14s'),
  );
  const prices = { 'claude-*': RATES, 'gpt-*': { ...RATES, cacheWrite: undefined } };
  writeFileSync(join(setup.home, 'halos/prices.yaml'), JSON.stringify({ prices }));
  skipOnboarding(setup.home);
  await setup.up([]);
  for (const name of Object.keys(CLIENTS)) await setup.must('halod', 'setup', name);

  const spent = async (): Promise<number> =>
    (await setup.admin('GET', '/budgets/spend?explain=ann')).used;
  for (const [faultName, [retries, fault]] of Object.entries(FAULTS)) {
    first.fault = fault;
    for (const [name, { program, args }] of Object.entries(CLIENTS)) {
      await t.test(`${name}, ${faultName}`, async (t) => {
        const from = new Date().toISOString();
        const before = { spent: await spent(), bill: first.bill + second.bill };
        const { code, out, err } = await setup.spawn(program, args);
        matches(t, { code, out, err }, { code: 0, out: containing(FINAL_TEXT) });
        t.notMatch(err, UNREADABLE_MODELS, 'the model list is readable');
        const calls = async (): Promise<any[]> =>
          (await setup.admin('GET', `/calls?since=${from}`)).items.filter(
            ({ kind }: any) => kind === 'model',
          );
        const served = async () => (await calls()).filter(({ outcome }) => outcome === 'ok');
        await eventually(async () => (await served()).length > STEPS, WITHIN_MS, 'the records');
        t.equal((await calls()).length, STEPS + 1 + retries, 'requests by the client');
        const moved = (await served()).filter(({ provider }) => provider.startsWith('bedrock'));
        t.equal(moved.length, STEPS, 'calls that the second provider served');
        const billed = first.bill + second.bill - before.bill;
        const ratio = ((await spent()) - before.spent) / billed;
        t.ok(Math.abs(ratio - 1) <= 0.1, `charged ${ratio.toFixed(3)} of the bill`);
      });
    }
    // Under a new name, the first provider has no record of failures.
    const suffix = `-${faultName.replaceAll(' ', '-')}`;
    setup.edit('halos/gateway.yaml', (text) => text.replace(FIRST_PROVIDER, `$1${suffix}`));
    const catalog = async () => JSON.stringify(await setup.admin('GET', '/catalog'));
    await eventually(async () => (await catalog()).includes(suffix), WITHIN_MS, 'the reload');
  }
  const sent = cloud.calls.map(({ headers, json }) => [
    headers['anthropic-beta'],
    Object.keys(json),
    json.model,
  ]);
  t.notMatch(JSON.stringify(sent), /advanced-tool-use|context.management|"(gpt|claude)-\w+[-.]\d-/);
  t.match(JSON.stringify(sent), /tool-search-tool.*global\.openai\.gpt/);
}

if (isIsolated()) await t.test('failures of the first provider', testFaults);
else runIsolated(t, import.meta.url, 'each failure costs a session at most one retry');
