/** A job's hook on PostgreSQL, beside a replica of release 1.5. No command is ever run. */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { promisify } from 'node:util';
import t from 'tap';
import { runHalod } from '#apps/halod/program.js';
import { COMMIT, jobSite, jobToken, runClaims, sendCall } from '#test/fixtures/hooks/jobs.js';
import { keepAlive } from '#test/fixtures/keep-alive.js';
import { matches } from '#test/fixtures/match.js';
import { allChained, startReplicas } from '#test/fixtures/programs/halo-cluster.js';
import { eventually, HaloServer, newInstallation } from '#test/fixtures/programs/halo-server.js';
import { runInProcess } from '#test/fixtures/programs/run-in-process.js';
import { RELEASE_1_5, testWithRelease } from '../fixtures/released-build.js';

keepAlive(t);

const run = promisify(execFile);
const LINE = 'terraform apply';

testWithRelease(t, RELEASE_1_5, 'it rejects jobs, and reads their data', async (t, program) => {
  const { directory } = newInstallation();
  const site = jobSite(directory, { 'halos.yaml': 'hooks: {onOutage: allow}' });
  const cluster = await startReplicas(1, site.options);
  t.teardown(() => cluster.stop());
  const current = cluster.servers[0]!;
  const old = await HaloServer.start(
    cluster.installation,
    cluster.storage(),
    site.options,
    program,
  );
  cluster.servers.push(old);

  const tokenFile = join(directory, 'id-token');
  writeFileSync(tokenFile, await site.cluster.token('builder', runClaims('1')));
  const call = { session_id: 's', cwd: directory, tool_name: 'Bash' };
  const event = JSON.stringify({ ...call, tool_input: { command: 'ls' } });
  const halod = ({ url }: HaloServer, ...words: string[]) => {
    const environment = { HOME: directory };
    const host = { input: () => Readable.from([event]) };
    return runInProcess(
      (args, console) => runHalod(args, { ...console, environment }, host),
      [...words, '--workload', tokenFile, '--url', url, '--state-dir', join(directory, 'state')],
    );
  };
  const hook = ['hook', 'codex', '--wait', '0s'];
  const tooOld = /too old to check the tool calls of a job.*upgrade every replica/;
  matches(t, await halod(current, ...hook), { exitCode: 0, out: '' });
  matches(t, await halod(old, ...hook), { exitCode: 2, err: tooOld }, 'this is no outage');
  matches(t, await halod(old, 'setup', 'codex', '--hooks-only'), { exitCode: 1, err: tooOld });

  const token = await jobToken(current, site, runClaims('1'));
  const { ref } = (await sendCall(current, token, LINE)).json;
  const gateway = (await current.admin('POST', '/api/v1/gateways', { name: 'edge' })).json;
  const body = { workload: 'helper-pod', agent: 'helper', session: 'bare', withinMs: 0 };
  const check = await current.call('POST', '/api/v1/hooks/checks', { token: gateway.token, body });
  t.ok(check.json.missing);
  await allChained(cluster);
  const read = async (path: string) => (await old.admin('GET', `/api/v1${path}`)).json;
  matches(t, (await read('/approvals')).items, [{ ref, by: { type: 'workload' } }]);
  await eventually(async () => (await read('/calls')).items.length === 2, 10_000, 'the calls');
  matches(t, (await read('/audit?kind=job-hook.missing')).items, [{ data: { agent: 'helper' } }]);
  t.notMatch(JSON.stringify(await read('/overview')), /hook_missing/);
  t.ok(JSON.stringify((await current.admin('GET', '/api/v1/calls')).json).includes(COMMIT));
  const halo = join(dirname(program), 'halo.js');
  const access = ['--url', old.url, '--token-file', cluster.installation.tokenFile];
  for (const command of ['approvals', 'calls', 'audit tail']) {
    const args = [halo, ...command.split(' '), ...access];
    matches(t, (await run(process.execPath, args)).stdout, /builder/, command);
  }

  const approval = await old.admin('POST', `/api/v1/decisions/${ref}/approve`, { reason: 'Yes.' });
  t.equal(approval.status, 200);
  const { credential } = await old.enroll('ann');
  t.equal((await sendCall(old, credential, LINE)).json.decision, 'needs_approval');
  for (const issuer of [current, old]) {
    const other = await jobToken(issuer, site, runClaims('2'));
    t.equal((await sendCall(current, other, LINE)).json.decision, 'needs_approval');
    t.equal((await current.call('GET', `/api/v1/decisions/${ref}`, { token: other })).status, 404);
  }
  matches(t, (await sendCall(current, token, LINE)).json, { decision: 'allow', approval: ref });
});
