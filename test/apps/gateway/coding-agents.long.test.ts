/**
 * Claude Code and Codex through a gateway, set up as in the guide. They are optional installs: set
 * `CLAUDE_CODE_PROGRAM` and `CODEX_PROGRAM` to their paths. Each runs with an empty home
 * directory, without telemetry or update checks, in a network namespace that has only loopback.
 */
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { TEXT } from '../../fixtures/gateway/replies.js';
import { GatewaySite } from '../../fixtures/gateway/site.js';
import { containing, matches } from '../../fixtures/match.js';
import { Child } from '../../fixtures/programs/child.js';
import { isIsolated, runIsolated } from './fixtures/workstation.js';

const GUIDE = readFileSync('docs/guides/api-keys.md', 'utf8');
const CODEX_CONFIG = /```toml\n([^`]*)```/.exec(GUIDE)?.[1] ?? '';
const CODEX_OFFLINE = [
  'check_for_update_on_startup',
  'analytics.enabled',
  'feedback.enabled',
  ...['plugins', 'remote_plugin', 'plugin_sharing', 'apps'].map((name) => `features.${name}`),
];

interface Agent {
  readonly program: string | undefined;
  /** Returns the arguments and the environment. */
  prepare(home: string, url: string, key: string): [string[], Record<string, string>];
}

const AGENTS: Record<string, Agent> = {
  'Claude Code': {
    program: process.env['CLAUDE_CODE_PROGRAM'],
    prepare: (_home, url, key) => [
      ['--print', 'Say hello.'],
      {
        ANTHROPIC_BASE_URL: url,
        ANTHROPIC_AUTH_TOKEN: key,
        ANTHROPIC_MODEL: 'claude',
        ANTHROPIC_DEFAULT_HAIKU_MODEL: 'claude',
        CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
        DISABLE_TELEMETRY: '1',
        DISABLE_AUTOUPDATER: '1',
        DISABLE_ERROR_REPORTING: '1',
      },
    ],
  },
  Codex: {
    program: process.env['CODEX_PROGRAM'],
    prepare: (home, url, key) => {
      mkdirSync(join(home, '.codex'));
      const config = CODEX_CONFIG.replace('http://127.0.0.1:8100', url);
      writeFileSync(join(home, '.codex/config.toml'), config);
      const offline = CODEX_OFFLINE.flatMap((name) => ['--config', `${name}=false`]);
      const args = ['exec', '--skip-git-repo-check', '--model', 'mini', ...offline, 'Say hello.'];
      return [args, { HALOS_CREDENTIAL: key }];
    },
  },
};

async function testAgent(t: Test, { program = '', prepare }: Agent): Promise<void> {
  const site = await GatewaySite.start(t);
  const gateway = await site.gateway(t);
  const { user, id, credential } = await site.device();
  const run = async () => {
    const HOME = mkdtempSync(join(site.directory, 'home-'));
    const [args, own] = prepare(HOME, gateway.url, credential);
    const env = { PATH: process.env['PATH'], HOME, ...own };
    const logged = gateway.logs.length;
    const child = new Child(program, args, { env, cwd: HOME, timeout: 100_000, input: '' });
    const { code, out, err } = await child.ended();
    const output = out + err;
    return { code, output, outcomes: gateway.logs.slice(logged).map(({ outcome }) => outcome) };
  };
  matches(t, await run(), { code: 0, output: containing(TEXT) });

  await t.test('a stream that is cut', async (t) => {
    const arriving = site.provider.next();
    const running = run();
    const upstream = await arriving;
    upstream.send(upstream.events.slice(0, 4).join(''));
    await gateway.call(credential, { method: 'GET', path: '/v1/models' });
    await site.kill(t, 'device', id);
    matches(t, await running, { code: 1, output: /killed/i });
  });

  await site.setLimit(user, 0);
  const { code, output, outcomes } = await run();
  t.strictSame([code, outcomes], [1, ['insufficient_quota']], output.slice(-300));
}

t.test('the guide has a Codex configuration that uses the gateway', async (t) => {
  t.match(CODEX_CONFIG, /^base_url = "http:\/\/127.0.0.1:8100\/v1"$/m);
});

if (isIsolated()) {
  for (const [name, agent] of Object.entries(AGENTS)) {
    t.test(`${name} completes a call, reports a kill, and never retries a full budget`, (t) =>
      testAgent(t, agent),
    );
  }
} else runIsolated(t, import.meta.url, 'both clients pass');
