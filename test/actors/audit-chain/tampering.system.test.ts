/** Real servers report a changed audit record and keep working, on both backends. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { runHalo } from '#apps/halo/program.js';
import { containing, matches } from '../../fixtures/match.js';
import { eventually, type HaloServer } from '../../fixtures/programs/halo-server.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';
import { RetentionSite, WITHIN_MS } from '../audit-retention/fixtures/retention-site.js';

/** Replaces text in the stored records, as someone with access to the storage would. */
async function replace(site: RetentionSite, text: string, other: string): Promise<void> {
  if (site.database !== undefined) {
    await site.database.sql(
      `UPDATE halo_audit SET record = replace(record, '${text}', '${other}')`,
    );
    return;
  }
  const segment = join(site.installation.directory, 'data/chain/0000000000000000.jsonl');
  writeFileSync(segment, readFileSync(segment, 'utf8').replaceAll(text, other));
}

async function untilStatus(server: HaloServer, status: string): Promise<any> {
  const read = async () => (await server.admin('GET', '/v1/status')).json.auditVerification;
  await eventually(async () => (await read())?.status === status, WITHIN_MS, status);
  return read();
}

async function chained(server: HaloServer, ref: string): Promise<any> {
  const find = async () => (await server.admin('GET', `/v1/evidence/by-ref/${ref}`)).json;
  await eventually(async () => (await find()).pending === false, WITHIN_MS, 'chaining');
  return find();
}

async function auditProblems(server: HaloServer): Promise<any[]> {
  const { problems } = (await server.admin('GET', '/api/v1/overview')).json;
  return problems.filter(({ code }: { code: string }) => /^audit_(broken|verif)/.test(code));
}

async function canKill(server: HaloServer, agent: string): Promise<boolean> {
  const { status } = await server.admin('PUT', `/api/v1/kill-list/agent/${agent}`, { reason: 'r' });
  return status < 300 && (await server.call('GET', '/readyz')).status === 200;
}

for (const backend of ['file', 'postgres']) {
  t.test(`${backend}: a changed record is reported everywhere until it is repaired`, async (t) => {
    const site = await RetentionSite.open(t, backend);
    let server = await site.start([]);
    const halo = (...words: string[]) =>
      runInProcess(runHalo, [
        ...words,
        '--url',
        server.url,
        '--token-file',
        site.installation.tokenFile,
      ]);
    const metrics = async () => (await fetch(`${server.metricsUrl}/metrics`)).text();
    const { ref, mark } = await site.act(server);
    const { seq } = await chained(server, ref);
    await chained(server, (await site.act(server)).ref);
    matches(t, await untilStatus(server, 'verified'), { completedAt: /^20/, failure: undefined });
    t.match(await metrics(), /^halo_chain_broken 0$/m);
    t.match(await metrics(), /^halo_chain_verified_timestamp_seconds \d{10}$/m);
    t.match((await halo('status')).out, /audit log +verified; last full pass 20/);

    const forged = mark.replace('user', 'USER');
    await replace(site, mark, forged);
    const failure = { seq, check: 'hash', foundAt: /^20/ };
    const broken = { status: 'broken', upTo: seq - 1, failure, nextStep: /halo-verify/ };
    const page = await server.admin('GET', '/api/v1/audit');
    matches(t, page.json.verified, { ...broken, failedItems: [seq] });
    matches(t, await untilStatus(server, 'broken'), broken);
    // The overview can be a second old.
    await eventually(async () => (await auditProblems(server)).length > 0, WITHIN_MS, 'a problem');
    matches(t, await auditProblems(server), [{ code: 'audit_broken', severity: 'critical' }]);
    t.match(await metrics(), /^halo_chain_broken 1$/m);
    const out = containing(`BROKEN: record ${seq} fails the check hash.`);
    matches(t, await halo('status'), { exitCode: 1, out });
    t.match((await halo('audit', 'tail')).err, containing(`audit record ${seq} was changed`));
    t.ok(await canKill(server, 'first'));

    await site.stop();
    server = await site.start([]);
    matches(t, await untilStatus(server, 'broken'), broken, 'after a restart, without a read');
    t.ok(await canKill(server, 'second'));

    await site.stop();
    await replace(site, forged, mark);
    server = await site.start([]);
    await untilStatus(server, 'verified');
    t.strictSame(await auditProblems(server), []);
  });

  t.test(`${backend}: retention raises no alarm`, async (t) => {
    const site = await RetentionSite.open(t, backend);
    const server = await site.start();
    for (let round = 0; round < 2; round += 1) {
      await site.untilArchived(server, (await site.act(server)).ref);
      const { verified } = (await server.admin('GET', '/api/v1/audit')).json;
      matches(t, verified, { status: /^verif/, failure: undefined });
    }
    await site.stop();
    const again = await site.start([]);
    t.ok((await untilStatus(again, 'verified')).from > 0);
    t.notMatch(server.output + again.output, /verification failed/);
  });
}

t.test('file: a shortened segment and a changed checkpoint do not stop the server', async (t) => {
  const site = await RetentionSite.open(t, 'file');
  const server = await site.start([]);
  const { seq, hash } = (await server.admin('POST', '/api/v1/audit/checkpoint')).json;
  await server.admin('GET', '/api/v1/audit');
  await replace(site, hash, 'short');
  const page = await server.admin('GET', '/api/v1/audit');
  matches(t, page.json.verified, { status: 'broken', failedItems: [seq] });
  t.equal((await server.admin('POST', '/api/v1/audit/checkpoint')).status, 200, 'not as rewound');
  t.ok(await canKill(server, 'first'));
});

t.test(
  'postgres: every replica reports what one has found, also in the newest record',
  async (t) => {
    const site = await RetentionSite.open(t, 'postgres');
    await site.start([]);
    await site.stop();
    const newest = 'WHERE seq = (SELECT max(seq) FROM halo_audit)';
    const otherKey = `regexp_replace(record, '"key_id":"\\w+"', '"key_id":"${'0'.repeat(32)}"')`;
    await site.database?.sql(`UPDATE halo_audit SET record = ${otherKey} ${newest}`);
    const first = await site.start([]);
    await untilStatus(first, 'broken');
    await site.database?.sql(`UPDATE halo_audit SET record = 'cut' ${newest}`);
    const second = await site.start([]);
    const { replicas, problems } = (await second.admin('GET', '/api/v1/overview')).json;
    const other = replicas.find(({ current }: { current: boolean }) => !current);
    matches(t, other.auditVerification, { status: 'broken', failure: { foundAt: /^20/ } });
    matches(t, problems[0], { code: 'audit_broken' });
    t.ok(await canKill(first, 'first'));
    t.ok(await canKill(second, 'second'));
  },
);
