/** `halo audit sinks`, and the route behind it. */
import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { runHalo } from '#apps/halo/program.js';
import { failure } from '#runtime/failure.js';
import { call } from '../../fixtures/http/http-client.js';
import { ADMIN_TOKEN, type FrontSetup, startFront } from '../../fixtures/http/http-front.js';
import { keepAlive } from '../../fixtures/keep-alive.js';

keepAlive(t);

async function open(t: Test, setup: FrontSetup = {}) {
  const front = await startFront(setup);
  t.teardown(() => front.close());
  const tokenFile = join(t.testdir({ token: ADMIN_TOKEN }), 'token');
  chmodSync(tokenFile, 0o600);
  const halo = async (...args: readonly string[]) => {
    const output = { out: '', err: '' };
    const exitCode = await runHalo(['audit', 'sinks', ...args], {
      environment: { HALO_URL: front.url, HALO_TOKEN_FILE: tokenFile },
      out: (text) => {
        output.out += text;
      },
      err: (text) => {
        output.err += text;
      },
    });
    return { exitCode, ...output };
  };
  return { front, halo };
}

t.test('the route reports each sink’s progress and last error', async (t) => {
  const { front } = await open(t);
  const response = await call(front.url, 'GET', '/api/v1/audit/sinks', { bearer: ADMIN_TOKEN });
  t.equal(response.status, 200);
  t.strictSame(response.json, {
    items: [
      {
        head: 4,
        restored: null,
        name: 'siem',
        type: 'webhook',
        leader: 'r1.1',
        cursor: 3,
        lagRecords: 1,
        lagSeconds: 2,
        lastError: null,
        lastDeliveredAt: '2026-01-31T12:00:00.000Z',
      },
      {
        head: 4,
        name: 'archive',
        type: 'file',
        leader: null,
        cursor: -1,
        lagRecords: 5,
        lagSeconds: null,
        lastDeliveredAt: null,
        lastError: { code: 'ENOSPC', message: 'm', at: '2026-01-31T12:00:00.000Z', attempts: 2 },
        restored: { at: '2026-01-31T12:00:00.000Z', resumedAfterSeq: -1 },
      },
    ],
  });
  t.equal((await call(front.url, 'GET', '/api/v1/audit/sinks')).status, 401);
  t.equal((await call(front.url, 'POST', '/api/v1/audit/sinks')).status, 405);
});

t.test('the command prints a line per sink and exits with code 1 if one fails', async (t) => {
  const { halo } = await open(t);
  const { exitCode, out } = await halo();
  t.equal(exitCode, 1);
  t.match(out, /^NAME +TYPE +LEADER +HAS +OF +LAG +DELIVERED +MORE\n/);
  t.match(out, /\nsiem +webhook +r1\.1 +3 +4 +1 \(2 s\) +2026-01-31T12:00:00\.000Z\n/);
  t.match(
    out,
    /\narchive +file +- +-1 +4 +5 +never +ENOSPC: m \(attempt 2\); restored 2026-.*: resent /,
  );
  const json = await halo('--json');
  t.equal(JSON.parse(json.out).items.length, 2);
});

t.test('without sinks, the command reports that and exits with code 0', async (t) => {
  const { halo } = await open(t, { auditExport: () => ({ answer: [] }) });
  t.strictSame(await halo(), { exitCode: 0, out: 'No audit sinks are configured.\n', err: '' });
});

t.test('a storage outage is reported as such', async (t) => {
  const { halo } = await open(t, { auditExport: () => ({ answer: failure('store_unavailable') }) });
  const { exitCode, out, err } = await halo();
  t.equal(exitCode, 1);
  t.equal(out, '');
  t.match(err, /^halo: .*store/i);
});
