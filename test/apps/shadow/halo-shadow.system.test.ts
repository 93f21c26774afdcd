/** `halo-shadow` with the file backend: persistence, logging and commands. */
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { runHaloShadow } from '#apps/shadow/commands/program.js';
import { containing, matches } from '../../fixtures/match.js';
import { completing, openProvider, silent } from '../../fixtures/mocks/provider.js';
import { type Ran, runOn } from '../../fixtures/programs/halo-program.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import {
  installShadow,
  JOB_TOKEN,
  jobBody,
  PROVIDER_KEY,
  sendJob,
  shadowBudgetOf,
} from '../../fixtures/programs/shadow-workers.js';

const LIMIT = 1_000;
const VIEWER_TOKEN = 'a-token-that-may-only-look-000000000000000';

/** Runs a command in this process, which is faster than spawning one. */
async function command(...args: readonly string[]): Promise<Ran> {
  const out: string[] = [];
  const err: string[] = [];
  const console = {
    environment: {},
    out: (text: string) => void out.push(text),
    err: (text: string) => void err.push(text),
  };
  const code = await runHaloShadow(args, console);
  return { code, out: out.join(''), err: err.join('') };
}

t.test('spending survives a worker’s crash, and a new scope starts at zero', async (t) => {
  const provider = await openProvider(t, { quick: completing('Hi', [10, 5]), slow: silent });
  const shadow = installShadow(t, provider.url, ['quick', 'slow'], LIMIT);
  const data = ['--data-dir', join(shadow.folder, 'data')];
  const worker = await shadow.start(data);
  t.equal((await worker.call('POST', '/api/v1/shadow-jobs', { body: jobBody('a') })).status, 401);
  // Quick calls release their unused reservation; slow ones fill the budget.
  let held = 0;
  let jobs = 0;
  const isFull = async (): Promise<boolean> => {
    jobs += 1;
    const { pairs, status } = await sendJob(worker, `job-${jobs}`);
    held += pairs[1].reserved ?? 0;
    return status === 200 && pairs.every(({ reason }: { reason?: string }) => reason === 'budget');
  };
  await eventually(isFull, 30_000, 'a full budget');
  await eventually(
    async () => (await shadowBudgetOf(worker))[1] === held,
    30_000,
    'fast calls settled',
  );
  const [used] = await shadowBudgetOf(worker);
  t.ok(used > held && used <= LIMIT, `${used} of ${LIMIT}, ${held} held`);
  const metrics = await (await fetch(`${worker.metricsUrl}/metrics`)).text();
  matches(t, metrics, containing('halo_shadow_calls_total{candidate="quick",outcome="answered"}'));
  matches(
    t,
    metrics,
    containing('halo_shadow_budget_microusd{scope="halo-shadow",part="limit"} 1000'),
  );
  await worker.stop('SIGKILL');
  const next = await shadow.start(data);
  t.strictSame(await shadowBudgetOf(next), [used, held], 'interrupted calls stay charged in full');
  await next.stop();
  const fresh = await shadow.start(data, ['--budget-scope', 'second']);
  t.strictSame(await shadowBudgetOf(fresh), [0, 0]);
  await fresh.stop();
  for (const { output } of [worker, next, fresh]) {
    t.notMatch(output, PROVIDER_KEY);
    t.notMatch(output, JOB_TOKEN);
    t.notMatch(output, 'nobody may see');
  }
});

t.test('an invalid job gets a specific error and calls no provider', async (t) => {
  const provider = await openProvider(t, { small: completing('Hi', [10, 5]) });
  const shadow = installShadow(t, provider.url, ['small']);
  appendFileSync(shadow.jobTokenFile, `eve:viewer:${VIEWER_TOKEN}\r\n`);
  const worker = await shadow.start(['--data-dir', join(shadow.folder, 'data')]);
  const send = async (body: unknown, token: string | undefined = JOB_TOKEN): Promise<unknown[]> => {
    const sent = { body, ...(token === '' ? {} : { token }) };
    const { status, json } = await worker.call('POST', '/api/v1/shadow-jobs', sent);
    return [status, json.code, json.errors?.[0]?.pointer];
  };
  const job = jobBody('a') as Record<string, unknown>;
  t.strictSame(await send(job, ''), [401, 'credential_missing', undefined]);
  t.strictSame(await send(job, 'halo_gateway_x'), [401, 'token_unknown', undefined]);
  t.strictSame(await send(job, VIEWER_TOKEN), [403, 'role_missing', undefined]);
  t.strictSame(await send({ ...job, id: '' }), [422, 'validation_failed', '/id']);
  t.strictSame(await send({ ...job, request: 'Hello' }), [422, 'validation_failed', '/request']);
  t.strictSame(await send({ ...job, model: 'x' }), [422, 'validation_failed', '/model']);
  t.strictSame(await send({ ...job, request: { text: 'x'.repeat(5e6) } }), [
    413,
    'body_too_large',
    undefined,
  ]);
  t.strictSame(
    await send({ ...job, request: {} }),
    [200, undefined, undefined],
    'a non-chat request is skipped',
  );
  const seen = await worker.call('GET', '/api/v1/shadow-comparison', { token: VIEWER_TOKEN });
  t.strictSame([seen.status, seen.json], [200, { candidates: [] }]);
  t.equal(provider.calls.length, 0);
});

t.test('an export decrypts with the key, and reveals nothing without it', async (t) => {
  const provider = await openProvider(t, {
    small: completing('Hi', [10, 5]),
    other: completing('Ho', [1, 1]),
  });
  const shadow = installShadow(t, provider.url, ['small', 'other']);
  const data = ['--data-dir', join(shadow.folder, 'data')];
  const worker = await shadow.start(data);
  for (const id of ['a', 'b']) await sendJob(worker, id);
  await eventually(
    async () => (await shadowBudgetOf(worker))[1] === 0,
    30_000,
    'all holds settled',
  );
  const held = await command('compare', ...data);
  matches(t, held, { code: 3, err: /another process|in use|held/i });
  await worker.stop();
  const all = await command('export-pairs', ...data);
  const lines = all.out.trimEnd().split('\n');
  t.equal(lines.length, 4);
  t.notMatch(all.out, 'nobody may see');
  const decrypt = ['halo-shadow', 'decrypt-pairs', '--pair-key-file'] as const;
  const opened = await runOn(all.out, ...decrypt, shadow.pairKeyFile);
  t.equal(opened.out.match(/an answer that nobody may see/g)?.length, 4);
  const after = JSON.parse(lines[2] ?? '').id;
  const rest = await command('export-pairs', '--after', after, ...data);
  t.equal(rest.out, `${lines[3]}\n`);
  const small = await command('export-pairs', '--candidate', 'small', ...data);
  t.equal(small.out.trimEnd().split('\n').length, 2);
  const none = await command('export-pairs', '--candidate', 'smal', ...data);
  t.strictSame(none, { code: 0, out: '', err: 'No matching pairs.\n' });
  const wrongKey = join(shadow.folder, 'wrong-key');
  writeFileSync(wrongKey, Buffer.alloc(32, 8).toString('base64'));
  const wrong = await runOn(all.out, ...decrypt, wrongKey);
  matches(t, wrong, { code: 1, out: '', err: /line 1: no key with ID/ });
  const compared = await command('compare', '--json', ...data);
  matches(t, JSON.parse(compared.out).candidates, [
    { candidate: 'other', pairs: 2, failed: {}, answers: { cost: 2, characters: 2 } },
    {
      candidate: 'small',
      pairs: 2,
      answers: { cost: 15 },
      production: { latencyMs: { p50: 100 } },
    },
  ]);
  const config = ['--config-file', shadow.configFile];
  const budget = await command('budget', '--json', ...config, ...data);
  matches(t, JSON.parse(budget.out), { limit: 1_000_000, used: 34, held: 0, remaining: 999_966 });
});

t.test('invalid usage is reported with the options to use', async (t) => {
  const wrong = [
    [['serve'], /--job-token-file FILE/],
    [['serve', '--job-token-file', 'x'], /--config-file FILE/],
    [['serve', '--job-token-file', 'x', '--config-file', 'y'], /--data-dir DIR/],
    [['compare'], /--data-dir|--job-token-file/],
    [['export-pairs'], /--data-dir/],
    [['budget', '--job-token-file', 'x', '--url', '127.0.0.1:8090'], /such as http:/],
    [
      [
        'serve',
        '--job-token-file',
        'x',
        '--config-file',
        'y',
        '--data-dir',
        'd',
        '--server-url',
        'http://a',
      ],
      /must be used together/,
    ],
  ] as const;
  for (const [args, expectedMessage] of wrong) {
    const { code, err } = await command(...args);
    t.equal(code, 2);
    matches(t, err, expectedMessage);
  }
});
