/**
 * Runs the code blocks of the tutorial and of its move to PostgreSQL, and compares their output
 * with the pages'. Addresses and secrets differ, and `caddy` and `claude` are simulated from the
 * files that Halos writes for them.
 */

import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import t from 'tap';
import { call, streamOf } from '../fixtures/gateway/client.js';
import { PROVIDER_KEY, WITHIN_MS } from '../fixtures/gateway/site.js';
import { StandIn } from '../fixtures/gateway/stand-in.js';
import { Browser } from '../fixtures/http/browser.js';
import { CLIENT_SECRET, IdentityProvider } from '../fixtures/http/identity-provider.js';
import { containing, matches } from '../fixtures/match.js';
import { budgetsAtNoon, moveToNoon } from '../fixtures/noon-zone.js';
import { startPostgres } from '../fixtures/postgres/server.js';
import { Child, mustRun } from '../fixtures/programs/child.js';
import { eventually } from '../fixtures/programs/halo-server.js';
import { programPath } from '../fixtures/programs/new-setup.js';
import { shows } from './expected-output.js';

const PAGE = readFileSync('docs/getting-started/tutorial.md', 'utf8');
const STEPS = [
  ...PAGE.split('\n## ').filter((section) => /^\d/.test(section)),
  readFileSync('docs/operations/move-to-postgresql.md', 'utf8'),
];
const PUBLIC_URL = 'https://halo.example.com';

const root = realpathSync(mkdtempSync(join(tmpdir(), 'halos-tutorial-')));
const bin = join(root, 'bin');
const server = join(root, 'server');
const laptop = join(root, 'laptop');
const setup = join(server, 'halos');
for (const directory of [bin, server, laptop]) mkdirSync(directory);
for (const name of ['halo', 'halod', 'halo-server', 'halo-verify']) {
  const script = `#!/bin/sh\nexec node "${programPath(name)}" "$@"\n`;
  writeFileSync(join(bin, name), script, { mode: 0o755 });
}
writeFileSync(join(server, 'key'), PROVIDER_KEY);
const PATH = `${bin}:${dirname(process.execPath)}:${process.env['PATH']}`;

let up: Child | undefined;
let ready = { url: '', gatewayUrl: '' };
let gatewayPaths: string[] = [];
let isEnrolled = false;

/** Routes like the Caddyfile, without TLS. */
const proxy = createServer((incoming, response) => {
  const { url: path = '', method, headers } = incoming;
  const isGateway = gatewayPaths.some((prefix) => path.startsWith(prefix));
  const url = (isGateway ? ready.gatewayUrl : ready.url) + path;
  const forwarded = request(url, { method, headers, agent: false }, (reply) =>
    reply.pipe(response.writeHead(reply.statusCode ?? 502, reply.headers)),
  );
  incoming.pipe(forwarded.on('error', () => response.destroy()));
});
await once(proxy.listen(0, '127.0.0.1'), 'listening');
const origin = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
const browser = new Browser({});
const models = await StandIn.start();
const identityProvider = await IdentityProvider.start({
  origin,
  claims: (name) => ({
    email: `${name}@example.com`,
    email_verified: true,
    groups: ['developers'],
  }),
});
const postgres = await startPostgres({ auth: 'scram' });
t.teardown(async () => {
  await stopHalos('SIGKILL');
  proxy.close().closeAllConnections();
  models.close();
  await Promise.all([identityProvider.stop(), postgres.stop()]);
  rmSync(root, { recursive: true, maxRetries: 3 });
});

function read(...path: string[]): string {
  return readFileSync(join(...path), 'utf8');
}

function localized(text: string): string {
  return budgetsAtNoon(text)
    .replaceAll(PUBLIC_URL, origin)
    .replace('https://login.example.com', identityProvider.issuer)
    .replace('CLIENT-SECRET', CLIENT_SECRET)
    .replace(/postgres:\/\/(\w+):([\w-]+)@[^']+/g, (_, user, password) =>
      postgres.url(user, password, 'halos'),
    );
}

/** Rejects if a command fails. */
async function shell(script: string, cwd = setup, input?: string): Promise<string> {
  const env = { PATH, HOME: cwd === laptop ? laptop : server };
  return mustRun('sh', ['-ec', script], { cwd, env, timeout: 100_000, input });
}

async function init(script: string): Promise<void> {
  const options = `--provider-key-file key --provider-url ${models.url}/v1`;
  await shell(script.replace('\n', ` ${options}\n`), server);
  // The page's budgets and spend reports are per calendar period.
  moveToNoon(join(setup, 'policy'));
  for (const name of ['server.env', 'gateway.yaml']) {
    writeFileSync(join(setup, name), read(setup, name).replaceAll(PUBLIC_URL, origin));
  }
}

async function startHalos(script: string): Promise<void> {
  await stopHalos();
  const env = { PATH, HOME: server, HALO_LISTEN: '127.0.0.1:0' };
  up = new Child('sh', ['-c', `exec ${script.trim()} 2>&1`], { cwd: setup, env });
  await up.printed(/Halos is ready\./, 2 * WITHIN_MS);
  ready = JSON.parse(read(setup, 'data/up.json'));
}

async function stopHalos(signal: NodeJS.Signals = 'SIGINT'): Promise<void> {
  await up?.stop(signal);
}

/** Enrolls the laptop as the console's command does after downloading `halod`. */
async function enroll(): Promise<void> {
  const { json } = await browser.open(`${origin}/api/v1/me/enrollment-tokens`, {
    method: 'POST',
    headers: { origin, 'content-type': 'application/json' },
    body: '{}',
  });
  await shell(`halod enroll --url ${origin} && halod setup claude-code`, laptop, json.token);
  isEnrolled = true;
}

/** Calls the model, or runs the hook for the prompt's command. Returns what the client sees. */
async function claude(script: string): Promise<string> {
  if (!isEnrolled) await enroll();
  const { apiKeyHelper, env, hooks } = JSON.parse(read(laptop, '.claude/settings.json'));
  const command = /'Run: (.*)'/.exec(script)?.[1];
  if (command === undefined) {
    const token = (await shell(apiKeyHelper, laptop)).trim();
    const sent = streamOf('messages', { model: 'claude-haiku-4-5' });
    return (await call(env.ANTHROPIC_BASE_URL, token, sent)).outcome;
  }
  const event = { session_id: 'one', cwd: laptop, tool_name: 'Bash', tool_input: { command } };
  const output = await shell(hooks.PreToolUse[0].hooks[0].command, laptop, JSON.stringify(event));
  return output === '' ? 'allow' : JSON.parse(output).hookSpecificOutput.permissionDecision;
}

async function createDatabase(): Promise<void> {
  const [, section = ''] = read('docs/operations/postgresql.md').split('\n## ');
  for (const [, sql = ''] of section.matchAll(/^```sql\n(.*?)^```/gms)) {
    const database = sql.startsWith('-- in the database halos') ? 'halos' : 'postgres';
    // One statement at a time, because CREATE DATABASE cannot run in a transaction.
    for (const statement of sql.split(';')) await postgres.sql(statement, database);
  }
}

const seenByClaude: string[] = [];

/** Runs a block, after whatever the prose before it tells the reader to do. */
async function run(script: string): Promise<string> {
  if (script.startsWith('halo init')) await init(script);
  else if (script.startsWith('halo up')) await startHalos(script);
  else if (script.startsWith('claude')) seenByClaude.push(await claude(script));
  else if (script.startsWith('caddy run')) {
    gatewayPaths = read(setup, 'Caddyfile').match(/(?<= )\/[^\s*]+/g) ?? [];
  } else {
    if (script.startsWith('halo session')) await browser.open(`${origin}/auth/login`);
    if (script.includes('secrets/owner-url')) await createDatabase();
    if (script.startsWith('halo move-to-postgres')) await stopHalos();
    return shell(script);
  }
  return '';
}

t.test('each step works, and its check prints what the page shows', async (t) => {
  for (const step of STEPS) {
    matches(t, step, containing('```text'), `${step.split('\n')[0]} has a check`);
    let script = '';
    let output = '';
    for (const [, language, text = ''] of step.matchAll(/^```(\w+)\n(.*?)^```/gms)) {
      if (language === 'sh') {
        script = localized(text);
        output = await run(script);
        continue;
      }
      // A gateway delivers a call's usage shortly after the call.
      const deadlineMs = Date.now() + WITHIN_MS;
      while (!shows(output, text) && Date.now() < deadlineMs) {
        await setTimeout(1000);
        output = await shell(script);
      }
      t.ok(shows(output, text), script.trim(), { output, expected: text });
    }
  }
  t.strictSame(seenByClaude, ['200', '200', 'deny', '200']);
  t.equal(models.last?.headers['x-api-key'], PROVIDER_KEY);
  const me = await browser.open(`${origin}/api/v1/me`);
  t.equal(me.json.name, 'ann@example.com', 'the session survives the import');
  const spent = async (): Promise<number> =>
    (await browser.open(`${origin}/api/v1/budgets/team?explain=payments`)).json.used;
  const twoCalls = 2 * (100 * 1 + 20 * 5);
  await eventually(async () => (await spent()) === twoCalls, WITHIN_MS, 'the spend of the team');
});
