/** How setup, upkeep, status and `--undo` treat Claude Code's telemetry. */

import { readFileSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { managedFiles } from '#coding-agents/claude-code/managed-settings.js';
import { packageVersion } from '#command-line/program/version.js';
import { writeFiles } from '../../fixtures/hooks/starter.js';
import { containing, matches } from '../../fixtures/match.js';
import { programPath } from '../../fixtures/programs/new-setup.js';
import { DEVICE_ID, enrolledAt, serve } from './fixtures/scripted-server.js';

const SETUP = ['setup', 'claude-code', '--hooks-only'];
const SETTINGS = '.claude/settings.json';
const COLLECTOR = { OTEL_EXPORTER_OTLP_ENDPOINT: 'https://otel.example' };

async function laptop(t: Test) {
  const server = { usage: 'on', requests: 0 };
  const url = await serve(t, (request, response) => {
    server.requests += 1;
    const isUsage = request.url!.endsWith('/seat-usage/token');
    const usage = server.usage === 'on' && { token: 'halo_usage_1', expiresAt: '2999-01-01' };
    const other = {
      id: DEVICE_ID,
      mode: 'observe',
      access_token: 'a',
      posture: 'unknown',
      reasons: [],
    };
    response.writeHead(isUsage && server.usage === 'old' ? 404 : 200, {
      'content-type': 'application/json',
    });
    response.end(JSON.stringify(isUsage ? { ...usage } : other));
  });
  const home = t.testdir({ '.claude': { 'settings.json': '{"model": "opus"}' } });
  const run = enrolledAt(home, url);
  const host = {
    systemRoot: home,
    directory: () => join(home, 'shop'),
    version: packageVersion(),
    program: () => [process.execPath, programPath('halod')],
  };
  const halod = (args: string[], variables = {}) => run(args, host, variables);
  const settings = () => JSON.parse(readFileSync(join(home, SETTINGS), 'utf8'));
  const write = (path: string, content: object | string) =>
    writeFiles(dirname(join(home, path)), {
      [basename(path)]: typeof content === 'string' ? content : JSON.stringify(content),
    });
  const reportsAfterUpkeep = async (variables = {}) => {
    await halod(['run', '--once'], variables);
    return 'otelHeadersHelper' in settings();
  };
  return { server, url, home, halod, settings, write, reportsAfterUpkeep };
}

t.test('the settings follow the policy, and the helper prints only a usage token', async (t) => {
  const { server, url, halod, settings, write, reportsAfterUpkeep } = await laptop(t);
  server.usage = 'old';
  matches(t, await halod(SETUP), { exitCode: 0, err: '' });
  t.equal(settings().env, undefined);
  for (const [usage, expected] of [
    ['on', true],
    ['old', true],
    ['off', false],
    ['on', true],
  ] as const) {
    server.usage = usage;
    t.equal(await reportsAfterUpkeep(), expected, usage);
  }
  const { env } = settings();
  t.equal(env.OTEL_EXPORTER_OTLP_ENDPOINT, `${url}/api/v1/otlp`);
  t.ok(await reportsAfterUpkeep({ CLAUDE_CODE_ENABLE_TELEMETRY: '1' }), 'started by the client');
  t.match((await halod(['status'])).out, /seat usage +none received yet/);

  server.requests = 0;
  const headers = async (variables = {}) =>
    JSON.parse((await halod(['token', '--usage'], { ...env, ...variables })).out);
  t.strictSame(await headers(), { Authorization: 'Bearer halo_usage_1' });
  t.strictSame(await headers(COLLECTOR), {});
  const proxy = { ANTHROPIC_BASE_URL: 'https://ann:secret@proxy.example/path' };
  matches(t, await headers(proxy), { 'x-model-base-url': 'https://proxy.example' });
  matches(t, await headers({ ...proxy, ANTHROPIC_API_KEY: 'k' }), { 'x-model-base-url': 'keyed' });
  write('shop/.claude/settings.json', { apiKeyHelper: 'key' });
  matches(t, await headers(proxy), { 'x-model-base-url': 'keyed' });
  t.equal(server.requests, 0, 'the helper does not wait for the server');

  await halod(['setup', 'claude-code', '--undo']);
  t.strictSame(settings(), { model: 'opus' });
});

t.test('another collector is left alone, wherever it is configured', async (t) => {
  const { home, halod, settings, write, reportsAfterUpkeep } = await laptop(t);
  t.match((await halod(SETUP, COLLECTOR)).err, /not reported: OTEL_\w+ in your shell/);
  t.notOk(await reportsAfterUpkeep(), 'upkeep has another environment');
  t.match((await halod(SETUP)).out, /reports its token counts/);
  for (const [path, content] of Object.entries({
    '.zshrc': 'export OTEL_EXPORTER_OTLP_ENDPOINT=https://otel.example',
    '.claude/remote-settings.json': { env: COLLECTOR },
    [managedFiles({ platform: process.platform, systemRoot: '' })[0]!]: {
      otelHeadersHelper: 'own',
    },
  })) {
    write(path, content);
    t.notOk(await reportsAfterUpkeep(), path);
    t.equal(settings().env, undefined);
    rmSync(join(home, path));
    t.ok(await reportsAfterUpkeep());
  }
  const env = { ...settings().env, ...COLLECTOR };
  write(SETTINGS, { ...settings(), env });
  t.notOk(await reportsAfterUpkeep());
  t.strictSame(settings().env, env, 'the switches that it now needs stay');
  matches(t, (await halod(['status', '--json'])).out, containing('Usage is not reported: '));
  await halod(['setup', 'claude-code', '--undo']);
  t.strictSame(settings(), { model: 'opus', env });
});

t.test('upkeep yields to a collector that only some sessions have', async (t) => {
  const { home, halod, settings, write, reportsAfterUpkeep } = await laptop(t);
  await halod(SETUP);
  write('.local/share/direnv/allow/1f', `${home}/shop/.envrc\n`);
  const endpoint = 'export OTEL_EXPORTER_OTLP_ENDPOINT=https://otel.example\n';
  write('shop/.envrc', endpoint);
  await halod(['token', '--usage'], settings().env);
  t.ok(await reportsAfterUpkeep(), 'the collector of a project’s own programs');
  write('shop/.envrc', `${endpoint}export CLAUDE_CODE_ENABLE_TELEMETRY=1`);
  t.notOk(await reportsAfterUpkeep());
  rmSync(join(home, 'shop/.envrc'));
  t.ok(await reportsAfterUpkeep());

  await halod(['token', '--usage'], { ...settings().env, OTEL_METRICS_EXPORTER: 'otlp' });
  t.match((await halod(['status', '--json'])).out, /OTEL_METRICS_EXPORTER .* can override/);
  t.notOk(await reportsAfterUpkeep());
  t.match((await halod(SETUP)).out, /reports its token counts/);
});
