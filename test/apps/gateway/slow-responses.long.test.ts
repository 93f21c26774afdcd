/**
 * The real Claude Code and Codex against a slow provider, directly and through the setup of
 * `halo init` with a fallback. No timeout is changed, so the sessions run concurrently and take
 * about seven minutes. The file runs itself in a network namespace that has only loopback.
 */
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { parse, stringify } from 'yaml';
import { call, PATHS } from '../../fixtures/gateway/client.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { StandIn } from '../../fixtures/gateway/stand-in.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { NewSetup } from '../../fixtures/programs/new-setup.js';
import { FINAL_TEXT } from './fixtures/failing-provider.js';
import { type Delay, SlowProvider } from './fixtures/slow-provider.js';
import {
  CLIENTS,
  isIsolated,
  OFFLINE,
  runIsolated,
  skipOnboarding,
} from './fixtures/workstation.js';

const ARGS = {
  'claude-code': ['--permission-mode', 'default', '--allowedTools', 'Bash', '--print'],
  codex: ['exec', '--skip-git-repo-check'],
};
/** Both clients accept five minutes of silence. So do Node and undici, by default. */
const HEALTHY: Readonly<Record<string, Delay>> = {
  'reasoning with only keep-alives': { before: 'output', forMs: 330_000, hasKeepAlives: true },
  'silent reasoning': { before: 'output', forMs: 270_000 },
  'a large tool input': { before: 'tool input', forMs: 270_000 },
  'late headers': { before: 'headers', forMs: 45_000 },
};
const STALLS: Readonly<Record<string, Delay>> = {
  'a stall before any output': { before: 'output', forMs: Infinity },
  'a stall after output': { before: 'tool input', forMs: Infinity },
};
const SESSION_MAX_MS = 720_000;
const EVERY_STEP = [0, 1, 2, 3];

/** Gives each provider of the configuration a fallback that differs only in its URL. */
function withFallback(text: string, from: string, to: string): string {
  const config = parse(text);
  for (const one of [...config.providers]) {
    config.providers.push({ ...one, name: `${one.name}-2`, url: one.url.replace(from, to) });
  }
  config.models = config.models.map(({ provider, ...model }: any) => ({
    ...model,
    providers: [{ name: provider }, { name: `${provider}-2` }],
  }));
  return stringify(config);
}

/** The environment of a second home, whose clients call the provider directly. */
function withoutHalos(t: Test, provider: StandIn) {
  const home = mkdtempSync(join(tmpdir(), 'halos-direct-'));
  t.teardown(() => rmSync(home, { recursive: true, maxRetries: 3 }));
  skipOnboarding(home);
  const path = join(home, '.codex/config.toml');
  appendFileSync(
    path,
    `[model_providers.direct]\nname = "direct"\nbase_url = "${provider.url}/v1"\n`,
  );
  return { HOME: home, ANTHROPIC_BASE_URL: provider.url, ANTHROPIC_AUTH_TOKEN: 'made-up' };
}

async function testSlowResponses(t: Test): Promise<void> {
  const fallback = await StandIn.start();
  t.teardown(() => fallback.close());
  const setup = await NewSetup.init(t, ['anthropic', 'openai']);
  const first = new SlowProvider(setup.provider);
  const second = new SlowProvider(fallback);
  Object.assign(setup.environment, OFFLINE);
  setup.edit('halos/gateway.yaml', (text) => withFallback(text, setup.provider.url, fallback.url));
  t.match(setup.read('halos/gateway.yaml'), /stallTimeout: 1m/);
  skipOnboarding(setup.home);
  await setup.up([]);
  for (const { name } of CLIENTS) await setup.must('halod', 'setup', name);
  const direct = withoutHalos(t, setup.provider);
  setup.programMaxMs = SESSION_MAX_MS;

  let sessions = 0;
  /** Resolves at the session's first call, so that the clients do not all start at once. */
  const start = async <Result>(delay: Delay, run: (word: string) => Promise<Result>) => {
    sessions += 1;
    const word = `task-${sessions}-of-many`;
    first.delays.set(word, delay);
    const running = run(word);
    await eventually(() => !first.delays.has(word), 3 * WITHIN_MS, `the first call of ${word}`);
    return async () => ({
      result: await running,
      first: first.stepsOf(word),
      second: second.stepsOf(word),
    });
  };
  const session = (client: (typeof CLIENTS)[number], delay: Delay, isDirect = false) =>
    start(delay, async (word) => {
      const provider = isDirect && client.name === 'codex' ? ['-c', 'model_provider=direct'] : [];
      const args = [...ARGS[client.name], ...provider, `Do ${word}.`];
      const { code, out } = await (isDirect
        ? setup.spawn(client.program, args, direct, direct.HOME)
        : setup.spawn(client.program, args));
      return { code, out: out.trim() };
    });

  const done = { code: 0, out: FINAL_TEXT };
  const checks = new Map<string, (t: Test) => Promise<unknown>>();
  for (const [name, delay] of Object.entries(STALLS)) {
    for (const client of CLIENTS) {
      const ended = await session(client, delay);
      checks.set(`${client.name} retries at the fallback after ${name}`, async (t) =>
        t.strictSame(await ended(), { result: done, first: [0], second: EVERY_STEP }),
      );
    }
  }
  const audience = ['--audience', 'halo:gateway'];
  const token = await setup.must('halod', 'token', '--agent', 'claude-code', ...audience);
  const unstreamed = await start({ before: 'headers', forMs: 330_000 }, async (content) => {
    const messages = [{ role: 'user', content }];
    const body = { model: 'claude-sonnet-4-6', max_tokens: 100, messages };
    return (await call(setup.ready.gatewayUrl, token.trim(), { path: PATHS.messages, body }))
      .outcome;
  });
  checks.set('an unstreamed call may take over five minutes', async (t) =>
    t.strictSame(await unstreamed(), { result: '200', first: [0], second: [] }),
  );
  for (const [name, delay] of Object.entries(HEALTHY)) {
    for (const client of CLIENTS) {
      const withHalos = await session(client, delay);
      const without = await session(client, delay, true);
      checks.set(`${client.name} has the same result with Halos after ${name}`, async (t) => {
        const expected = await without();
        t.strictSame(expected, { result: done, first: EVERY_STEP, second: [] }, 'without Halos');
        t.strictSame(await withHalos(), expected, 'with Halos');
      });
    }
  }
  for (const [name, check] of checks) await t.test(name, check);
}

if (isIsolated()) await t.test('sessions end as they would without Halos', testSlowResponses);
else runIsolated(t, import.meta.url, 'a slow call succeeds through Halos, and runs once');
