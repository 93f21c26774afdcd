/** Deleted rows of `halo_audit` that leave no gap inside a page are reported too. */
import t, { type Test } from 'tap';
import { runHalo } from '#apps/halo/program.js';
import { runHaloServer } from '#apps/server/commands/program.js';
import { matches } from '../../fixtures/match.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { runInProcess, urlFileOf } from '../../fixtures/programs/run-in-process.js';
import { RetentionSite, WITHIN_MS } from '../audit-retention/fixtures/retention-site.js';

async function openSite(t: Test) {
  const site = await RetentionSite.open(t, 'postgres');
  const server = await site.start([]);
  const get = async (path: string) => (await server.admin('GET', path)).json;
  const sql = async (text: string) => site.database?.sql(text);
  const untilStatus = async (status: string) => {
    const read = async () => (await get('/v1/status')).auditVerification;
    await eventually(async () => (await read())?.status === status, WITHIN_MS, status);
    return read();
  };
  for (let acts = 0; acts < 6; acts += 1) await site.act(server);
  const isChained = async () => (await sql('SELECT 1 FROM halo_evidence_outbox'))?.length === 0;
  await eventually(isChained, WITHIN_MS, 'chaining');
  const { head } = await get('/api/v1/audit');
  await untilStatus('verified');
  return { site, server, get, sql, untilStatus, headSeq: head.seq as number };
}

t.test('a read reports a deleted record at the edge of its page', async (t) => {
  const { site, server, get, sql, untilStatus } = await openSite(t);
  const failureAt = async (query: string) => (await get(`/api/v1/audit${query}`)).verified.failure;
  await sql('DELETE FROM halo_audit WHERE seq = 5');
  matches(t, await failureAt('?after=4'), { seq: 5, check: 'seq' });
  await sql('DELETE FROM halo_audit WHERE seq = 3');
  matches(t, await failureAt('?tail=1&before=4'), { seq: 3, check: 'seq' });
  await sql('DELETE FROM halo_audit WHERE seq = 1');
  matches(t, await get('/v1/evidence/by-ref/1'), { status: 404, detail: /was removed/ });
  matches(t, await failureAt('?after=6'), { seq: 1 });
  t.notMatch((await get('/v1/evidence/by-ref/999')).detail ?? '', /was removed/);

  await untilStatus('broken');
  const flags = ['--url', server.url, '--token-file', site.installation.tokenFile];
  const { out } = await runInProcess(runHalo, ['status', ...flags]);
  const advice = out.split('\n').filter((line) => /incident|halo-verify|guide/.test(line));
  t.ok(advice.length > 1 && advice.every((line) => line.length <= 80), 'the advice is wrapped');
});

t.test('a deleted first record is reported, and named as why chaining stops', async (t) => {
  const { site, server, get, sql } = await openSite(t);
  await sql('DELETE FROM halo_audit WHERE seq = 0');
  matches(t, (await get('/api/v1/audit')).verified.failure, { seq: 0, check: 'beginning' });
  await site.act(server);
  await eventually(async () => /not being chained/.test(server.output), WITHIN_MS, 'the error');
  t.match(server.output, /Audit record 0 is missing/);
});

t.test('a log that was set back is broken until a new epoch declares a restore', async (t) => {
  const { site, server, get, sql, untilStatus, headSeq } = await openSite(t);
  const kept = headSeq - 2;
  await sql(`
    WITH deleted AS (DELETE FROM halo_audit WHERE seq > ${kept})
    UPDATE halo_audit_head SET seq = a.seq, hash = a.hash FROM halo_audit a WHERE a.seq = ${kept}`);
  t.not((await get('/api/v1/audit')).verified.status, 'verified');
  for (let acts = 0; acts < 4; acts += 1) await site.act(server);
  const failure = { seq: kept + 1, check: 'rewound' };
  matches(t, await untilStatus('broken'), { failure, upTo: kept, nextStep: /--new-epoch/ });
  t.match(server.output, /verification failed/);
  t.equal((await server.call('GET', '/readyz')).status, 200);
  const urlFile = urlFileOf(site.database?.url ?? '');
  await runInProcess(runHaloServer, ['migrate', '--new-epoch', '--database-url-file', urlFile]);
  await untilStatus('verified');
});
