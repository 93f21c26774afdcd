/** `halo status` gives the overview's account of health, against a mock server. */
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import { runHalo } from '#apps/halo/program.js';
import { matches } from '../../fixtures/match.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

const READY = { readiness: { ready: true, reasons: [] }, replica: 'r1', actors: [] };
const problem = (code: string, severity: string): object => {
  return { code, severity, title: 'It broke', detail: 'Badly.', nextStep: 'Repair\u001b it.' };
};

let responses: Record<string, unknown> = {};
const server = createServer(({ url = '' }, response) => {
  response.writeHead(responses[url] === undefined ? 503 : 200);
  response.end(JSON.stringify(responses[url] ?? { title: 'Storage is unavailable' }));
});
await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
t.teardown(() => {
  server.close();
  server.closeAllConnections();
});
const tokenFile = join(t.testdir(), 'token');
writeFileSync(tokenFile, 'x'.repeat(40), { mode: 0o600 });

function status(body: unknown, problems: readonly object[] | undefined, ...more: string[]) {
  responses = { '/v1/status': body, '/api/v1/overview': problems && { problems } };
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return runInProcess(runHalo, ['status', '--url', url, '--token-file', tokenFile, ...more]);
}

t.test('the overview’s problems are printed, and a ready replica still succeeds', async (t) => {
  matches(t, await status(READY, []), { exitCode: 0, out: /\n\nNothing needs attention\.\n$/ });
  const problems = [problem('provider_failing', 'critical')];
  const out = /\n\ncritical: It broke\. Badly\.\n {2}Repair\uFFFD it\.\n$/;
  matches(t, await status(READY, problems), { exitCode: 0, out });
  t.strictSame(JSON.parse((await status(READY, problems, '--json')).out).problems, problems);
  const unready = { ...READY, readiness: { ready: false, reasons: ['full'] } };
  matches(t, await status(unready, problems), { exitCode: 1, out });
});

t.test('an overview that cannot be read is not reported as free of problems', async (t) => {
  const { out } = await status(READY, undefined);
  t.match(out, /warning: Could not read the overview\. Storage is unavailable/);
  t.notMatch(out, /Nothing needs attention/);
});

t.test('a broken audit log fails, whichever replica found it', async (t) => {
  t.equal((await status(READY, [problem('audit_broken', 'critical')])).exitCode, 1);
  const auditVerification = { status: 'broken', failure: { seq: 3, check: 'hash' } };
  const own = await status({ ...READY, auditVerification }, []);
  t.equal(own.exitCode, 1);
  t.notMatch(own.out, /Nothing needs attention/);
});

t.test('the actors fit 80 columns, and lose no field', async (t) => {
  const counts = Array.from({ length: 20 }, (_, at) => [`counter${at}`, at + 1]);
  const actor = { name: 'a-rather-long-actor-name', thread: 'actors-1', state: 'restarting' };
  const { out } = await status(
    { ...READY, actors: [{ ...actor, ...Object.fromEntries(counts) }] },
    [],
  );
  t.strictSame(
    out.split('\n').filter(({ length }) => length > 80),
    [],
  );
  t.equal(out.match(/counter\d+\s+\d+/g)?.length, counts.length);
});

t.test('the policy fits 80 columns, and names only a thread that uses another', async (t) => {
  const digest = 'a'.repeat(64);
  const other = 'b'.repeat(64);
  const policy = { digest, threads: { 'front-0': digest, 'actors-0': other } };
  const { out } = await status({ ...READY, policy }, []);
  t.equal(out.split('\n\n')[1], `policy  digest ${digest},\n        actors-0\n        ${other}`);
});

t.test('JSON from another service fails', async (t) => {
  for (const body of [{}, [], 'ok', { status: 'ok' }, { readiness: { ready: true } }]) {
    matches(t, await status(body, []), { exitCode: 1, out: '', err: /is this a Halos server/ });
  }
  t.equal((await status({ replica: 'r1', actors: [] }, [])).exitCode, 1, 'readiness is unknown');
});
