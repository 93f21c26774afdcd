/** What `halo` shows on a terminal of 80 by 24 cells, against a mock server. */

import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { Command } from 'commander';
import t from 'tap';
import { MEASURES } from '#actors/calls/records/call-store.js';
import { runHalo } from '#apps/halo/program.js';
import { serveOptionsOf } from '#apps/server/commands/program.js';
import { setListingHeight, setTerminalWidth } from '#command-line/program/terminal-width.js';
import { matches } from '../../fixtures/match.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

const TERMINAL = { columns: 80, rows: 24 };
const AT = '2026-01-02T03:04:05.000Z';
const CALLS = Array.from({ length: 100 }, (_, at) => ({
  requestId: `req_${String(at).padStart(24, '0')}`,
  at: AT,
  kind: 'model',
  user: 'ann@example.com',
  model: 'claude-haiku',
  outcome: at === 1 ? 'policy_denied' : 'ok',
}));
const NO_SPEND = Object.fromEntries(MEASURES.map((name) => [name, 0]));
const gateway = (id: string, name: string) => ({
  id,
  name,
  createdAt: AT,
  createdBy: 'ann',
  connections: 0,
});
const SPEND = ['2026-01-01', '2026-01-02'].flatMap((day) =>
  CALLS.map((_, at) => ({ ...NO_SPEND, day, user: `user-${at}`, microusd: (100 - at) * 1e6 })),
);
const NOT_FOUND = { status: 404, code: 'gateway_not_found', title: 'Gateway not found' };
const RESPONSES: Record<string, unknown> = {
  '/api/v1/calls': { items: CALLS },
  '/api/v1/calls/reach': {},
  '/api/v1/seat-usage': {
    from: '2026-01-01',
    to: '2026-01-02',
    zone: 'UTC',
    enabled: false,
    items: [],
    more: false,
    total: { ...NO_SPEND, cacheWriteTokens: 0, cacheWrite1hTokens: 0, listMicrousd: 0 },
  },
  '/api/v1/spend': {
    from: '2026-01-01',
    to: '2026-01-02',
    zone: 'UTC',
    items: SPEND,
    total: NO_SPEND,
  },
  '/api/v1/kill-list': {
    epoch: 'e',
    version: 100,
    asOf: AT,
    entries: CALLS.map((_, at) => ({
      kind: 'agent',
      id: `bot-${at}`,
      reason: 'r',
      by: 'ann',
      // The API returns a repeated kill in its original position, with a newer time.
      at: at === 3 ? '2099-01-01T00:00:00.000Z' : AT,
    })),
  },
  '/v1/status': {
    readiness: { ready: false, reasons: ['storage'] },
    replica: 'r1',
    actors: [
      { name: 'devices', state: 'running' },
      { name: 'budgets', state: 'stopped' },
    ],
  },
  '/api/v1/overview': {
    problems: Array.from({ length: 30 }, (_, at) => ({
      severity: at === 0 ? 'critical' : 'warning',
      title: 'It broke',
      detail: 'Badly.',
      nextStep: 'Repair it.',
    })),
  },
  '/api/v1/gateways': {
    items: [gateway('gw_1', 'edge'), ...CALLS.map((_, at) => gateway(`gw_${at + 2}`, 'twin'))],
    epoch: 'e',
    version: 1,
  },
  '/api/v1/gateways/gw_1': { id: 'gw_1', removedAt: AT },
};

const server = createServer(({ url = '' }, response) => {
  const body = RESPONSES[url.split('?')[0] ?? ''];
  response.writeHead(body === undefined ? 404 : 200).end(JSON.stringify(body ?? NOT_FOUND));
});
await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
t.teardown(() => {
  server.close();
  server.closeAllConnections();
  setTerminalWidth(undefined);
  setListingHeight(undefined);
});
const tokenFile = join(t.testdir(), 'token');
writeFileSync(tokenFile, 'x'.repeat(40), { mode: 0o600 });

function halo(line: string, terminal: object = TERMINAL) {
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return runInProcess(
    (args, console) => runHalo(args, { ...console, ...terminal }),
    [...line.split(' '), '--url', url, '--token-file', tokenFile],
  );
}

const linesOf = (text: string): string[] => text.trimEnd().split('\n');

t.test('a listing fills one screen, with a line per row and the way to more', async (t) => {
  const { out } = await halo('calls');
  t.equal(linesOf(out).length, 22);
  t.match(out, /\nShowing 17 of 100\. For more, use --limit 100\.\n$/);
  t.strictSame(out.match(/req_\d+/g), [CALLS[1]?.requestId], 'a denied call keeps its ID');
});

t.test('a limit, a pipe and JSON get every row', async (t) => {
  t.equal((await halo('calls -n 100')).out.match(/claude-haiku/g)?.length, 100);
  t.equal(linesOf((await halo('calls', {})).out).length, 101);
  t.equal(JSON.parse((await halo('calls --json')).out).items.length, 100);
});

t.test('the status fits the screen, and ends with its verdict', async (t) => {
  const { exitCode, out } = await halo('status');
  t.equal(exitCode, 1);
  t.ok(linesOf(out).length <= 22);
  t.match(out, /1 of 2 running\nbudgets +stopped\n\ncritical: /);
  t.equal(linesOf(out).at(-1), 'NOT READY: storage. 30 problems need attention (1 critical).');
});

t.test('a gateway is removed by its name, unless several have that name', async (t) => {
  matches(t, await halo('gateway remove edge'), { exitCode: 0, out: /gw_1/ });
  matches(t, await halo('gateway remove twin'), { exitCode: 1, err: /use gw_2 or gw_3/ });
});

t.test('unkill is another name for lift', async (t) => {
  t.match((await halo('unkill --help')).out, /^Usage: halo lift/);
});

t.test('a development server on a terminal logs only warnings by default', async (t) => {
  const levelOf = (environment: Record<string, string>, terminal: object = TERMINAL) =>
    serveOptionsOf(new Command(), { environment, ...terminal }).text('log-level');
  t.equal(levelOf({ HALO_DEV: 'true' }), 'warn');
  t.equal(levelOf({ HALO_DEV: 'true', HALO_LOG_LEVEL: 'debug' }), 'debug');
  t.equal(levelOf({ HALO_DEV: 'true' }, {}), undefined);
  t.equal(levelOf({}), undefined);
});

t.test('a listing without --limit fits too, and a pipe gets all of it', async (t) => {
  const { out } = await halo('gateway list');
  t.ok(out.split('\n').length <= TERMINAL.rows);
  matches(t, out, /Showing \d+ of 101\. For all/);
  matches(t, (await halo('gateway list', {})).out, /gw_101/);
});

t.test('a terminal keeps the newest kills, and the costliest rows of the last day', async (t) => {
  const kills = (await halo('kill list')).out;
  t.ok(linesOf(kills).length <= 22);
  matches(t, linesOf(kills).slice(1, 3), [/bot-3 /, /bot-99 /]);
  matches(t, linesOf((await halo('kill list', {})).out)[1], /bot-0 /);

  const { out } = await halo('spend --by day,user');
  t.ok(linesOf(out).length <= 22);
  matches(t, linesOf(out)[1], /^2026-01-02 +user-0 /);
  matches(t, out, /Showing \d+ of 200\. For all.*\nTotal: .*\n$/);
  matches(t, (await halo('spend --by day,user', {})).out, /2026-01-01 +user-99 /);
});
