/** The hook's routes with a workload's token. No command is ever run. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import t from 'tap';
import { slackMessage } from '#actors/audit-export/slack.js';
import { GATEWAY_AUDIENCE } from '#apps/gateway/admission/credentials.js';
import { ERROR_STATUS } from '#apps/gateway/errors.js';
import { HOOKS_AUDIENCE } from '#identity/job.js';
import { summaryText } from '#summaries/summary-text.js';
import {
  claimsOf,
  delegationForm,
  exchangeForm,
  Issuer,
  TOOLS,
} from '#test/fixtures/agents/issuer.js';
import { exchanged, PUBLIC_URL, postForm } from '#test/fixtures/agents/site.js';
import { call } from '#test/fixtures/gateway/client.js';
import { spawnPatientGateway, writeGatewayFiles } from '#test/fixtures/gateway/site.js';
import {
  COMMIT,
  commandBody,
  jobSite,
  jobToken,
  runClaims,
  sendCall,
} from '#test/fixtures/hooks/jobs.js';
import { containing, matches } from '#test/fixtures/match.js';
import { eventually, HaloServer, newInstallation } from '#test/fixtures/programs/halo-server.js';

const WHY = { reason: 'a test' };
const FOR_HOOKS = { audience: HOOKS_AUDIENCE };
const RUN = { repository: 'acme/shop', commit: COMMIT, id: '7/1', initiator: 'octo' };

const installation = newInstallation();
const site = jobSite(installation.directory, {
  'own.cedar': `@id("only-in-jobs") forbid (principal, action == Action::"shell:run", resource)
    when { resource == Program::"ship" } unless { context has workload };`,
});
const storage = ['--data-dir', join(installation.directory, 'data')];
const server = await HaloServer.start(installation, storage, site.options);
t.teardown(() => server.stop('SIGKILL'));

const tokenOfRun = (id: string, more = {}) => jobToken(server, site, { ...runClaims(id), ...more });
const send = async (token: string, line: string, more?: object) =>
  (await sendCall(server, token, line, more)).json;
const poll = (token: string, ref: string) =>
  server.call('GET', `/api/v1/decisions/${ref}`, { token });
const cancel = (token: string, ref: string) =>
  server.call('POST', `/api/v1/hooks/calls/${ref}/cancel`, { token, body: {} });
const approve = (ref: string) => server.admin('POST', `/api/v1/decisions/${ref}/approve`, WHY);

async function firstOf(path: string, isWanted = (_item: any) => true): Promise<any> {
  const find = async () => (await server.admin('GET', `/api/v1${path}`)).json.items.find(isWanted);
  await eventually(async () => (await find()) !== undefined, 10_000, path);
  return find();
}

const recordOf = (ref: string) => firstOf('/audit?kind=decision.made', (one) => one.ref === ref);

t.test('only a token for Halos itself has the run, and the default audience stays', async (t) => {
  const subject = await site.cluster.token('builder', runClaims('7'));
  const plain = claimsOf(await exchanged(server, exchangeForm(subject, {})));
  t.strictSame([plain.aud, plain.halo.root.run], [[TOOLS], undefined]);
  const runIn = async (claims: Record<string, unknown>) =>
    claimsOf(await jobToken(server, site, claims)).halo.root.run;
  t.strictSame(await runIn(runClaims('7')), RUN);
  const gitLab = { project_path: 'acme/shop', sha: COMMIT, job_id: 12, user_login: 'octo' };
  t.strictSame(await runIn(gitLab), { ...RUN, id: '12' });
  const pod = { 'kubernetes.io': { namespace: 'ci', pod: { name: 'agent' } } };
  t.strictSame(await runIn(pod), { pod: 'ci/agent' });
  t.equal(await runIn({ run_id: 'x'.repeat(201), actor: 'a\nb', sha: { id: 1 } }), undefined);
});

t.test('a command is decided for the workload’s agent, and recorded with its run', async (t) => {
  const { decision, ref } = await send(await tokenOfRun('7'), 'ship');
  t.equal(decision, 'allow');
  matches(t, await recordOf(ref), {
    by: { type: 'workload', id: 'builder-pod' },
    data: {
      principal: { id: 'builder' },
      caller: { workload: 'builder-pod', teams: ['release'], user: undefined },
      context: { workload: 'builder-pod' },
      hook: { run: RUN },
    },
  });
  const call = await firstOf(`/calls?requestId=${ref}`);
  matches(t, call, { agent: 'builder', team: 'release', run: RUN });
});

t.test('a rule that needs a confirmation denies, without a link', async (t) => {
  const result = await send(await tokenOfRun('7'), 'git push -f origin x', { canConfirm: true });
  matches(t, result, { decision: 'deny', message: /^A force push/, link: undefined });
  t.equal(result.reasons[0], 'confirmation_required');
});

t.test('a device can claim neither the fact nor a run', async (t) => {
  const { credential: token } = await server.enroll('ann');
  matches(t, await send(token, 'ship'), { reasons: ['only-in-jobs'] });
  const actions = commandBody('ship').actions.map((one) => ({ workload: 'builder-pod', ...one }));
  for (const claim of [{ actions }, { workload: 'builder-pod' }, { run: RUN }]) {
    matches(t, await send(token, 'ship', claim), { code: 'validation_failed' });
  }
  const issuing = { token, body: { agent: 'codex', audiences: [HOOKS_AUDIENCE] } };
  const personal = (await server.call('POST', '/api/v1/agent-credentials', issuing)).json;
  matches(t, await send(personal.access_token, 'ship'), { code: 'audience_mismatch' });
  const body = {
    principal: { type: 'Agent', id: 'codex' },
    credential: personal.access_token,
    audience: HOOKS_AUDIENCE,
    action: 'shell:run',
    resource: { type: 'Program', id: 'ship' },
    context: { command: 'ship', args: [], computed: false, directory: '/', workload: 'w' },
  };
  const { json } = await server.call('POST', '/api/v1/decisions', { token, body });
  matches(t, json, { reasons: ['only-in-jobs'] });
});

t.test('only a workload’s own token for the hook alone is accepted', async (t) => {
  const subject = (agent = 'builder') => site.cluster.token(agent, runClaims('7'));
  const notOptedIn = await postForm(server, exchangeForm(await subject('planner'), FOR_HOOKS));
  t.equal(notOptedIn.json.error, 'invalid_target');
  const own = await tokenOfRun('7');
  const { ref } = await send(own, 'terraform apply audiences');
  const both = { audience: `${TOOLS} ${HOOKS_AUDIENCE}` };
  const shared = await exchanged(server, exchangeForm(await subject(), both));
  const tokens = {
    'another audience': await exchanged(server, exchangeForm(await subject())),
    'two audiences': shared,
    narrowed: await exchanged(server, delegationForm(shared, undefined, FOR_HOOKS)),
    delegated: await exchanged(server, delegationForm(own, await subject('helper'))),
  };
  for (const [name, token] of Object.entries(tokens)) {
    const responses = [
      await sendCall(server, token, 'ls'),
      await poll(token, ref),
      await cancel(token, ref),
      await server.call('GET', '/api/v1/hooks', { token }),
    ];
    const codes = new Set(responses.map(({ json }) => json.code));
    t.strictSame([...codes], ['audience_mismatch'], name);
  }
  const approval = { token: own, body: WHY };
  t.equal((await server.call('POST', `/api/v1/decisions/${ref}/approve`, approval)).status, 401);
});

t.test('no other run can poll, cancel or redeem an approval', async (t) => {
  const line = 'terraform apply runs';
  const { ref, link } = await send(await tokenOfRun('7'), line);
  t.equal(link, undefined);
  matches(t, await firstOf('/approvals', (one) => one.ref === ref), { summary: { run: RUN } });
  const text = JSON.stringify(await recordOf(ref));
  const notice = await slackMessage([{ text }], PUBLIC_URL, Date.now());
  matches(t, notice, containing(`Job: acme/shop, commit ${COMMIT}, run 7/1, started by octo`));
  await approve(ref);
  const others = {
    'another run': await tokenOfRun('8'),
    'another attempt': await tokenOfRun('7', { run_attempt: '2' }),
    'another repository': await tokenOfRun('7', { repository: 'acme/fork' }),
    'another workload': await jobToken(server, site, runClaims('7'), 'helper'),
    'no run': await jobToken(server, site, {}),
    'a device': (await server.enroll('bob')).credential,
  };
  for (const [name, token] of Object.entries(others)) {
    const statuses = [(await poll(token, ref)).status, (await cancel(token, ref)).status];
    t.strictSame(statuses, [404, 404], name);
    t.equal((await send(token, line)).decision, 'needs_approval', name);
  }
  const renewed = await tokenOfRun('7');
  matches(t, (await poll(renewed, ref)).json, { approval: { status: 'approved' } });
  const allowed = await send(renewed, line);
  matches(t, allowed, { decision: 'allow', approval: ref });
  t.equal((await poll(others['another run'], allowed.ref)).status, 404);
  const again = await send(renewed, line);
  matches(t, (await cancel(renewed, again.ref)).json, { withdrawn: true });
});

t.test('an approver sees the event and the checkout, which the approval is bound to', async (t) => {
  const stated = { event_name: 'issue_comment', ref: 'refs/heads/main', check_run_id: '90' };
  const token = await tokenOfRun('20', stated);
  const line = 'terraform apply checkouts';
  const reported = { checkout: 'a'.repeat(40), waitSeconds: 120 };
  const { ref } = await send(token, line, reported);
  const { summary, at, waitsUntil } = await firstOf('/approvals', (one) => one.ref === ref);
  t.equal(Date.parse(waitsUntil) - Date.parse(at), 120_000);
  const shown = /job 90, event issue_comment, branch main.*a{40} \(reported by the job\).*Warning/s;
  matches(t, summaryText(summary), shown);
  const text = JSON.stringify(await recordOf(ref));
  const notice = JSON.stringify(await slackMessage([{ text }], PUBLIC_URL, Date.parse(at)));
  matches(t, notice, shown);
  matches(t, notice, /The job waits for 2/);
  await approve(ref);
  const sibling = await tokenOfRun('20', { ...stated, check_run_id: '91' });
  t.strictSame(
    [(await poll(sibling, ref)).status, (await cancel(sibling, ref)).status],
    [404, 404],
  );
  t.equal((await send(sibling, line, reported)).decision, 'needs_approval');
  t.equal((await send(token, line, { checkout: COMMIT })).decision, 'needs_approval');
  t.equal((await send(token, line, reported)).decision, 'allow');
});

t.test('a rejected exchange names the claim, but only for a token that is signed', async (t) => {
  const detailOf = async (issuer: Issuer) =>
    (await postForm(server, exchangeForm(await issuer.token('stranger'), {}))).json
      .error_description;
  t.match(await detailOf(site.cluster), /The nearest entry differs in: \S*sub\./);
  t.notMatch(await detailOf(new Issuer()), /nearest/);
  await eventually(() => server.output.includes('"mismatches"'), 10_000, 'the log');
  t.match(server.output, /"expected":"[^"]*builder","actual":"[^"]*stranger"/);
});

t.test('a job’s report and the filter have only its own calls', async (t) => {
  const { token } = await server.createGateway('costs');
  const run = { ...RUN, id: '30/1', job: '1' };
  const records = [
    { microusd: 5, run },
    { microusd: 7, run: { ...run, job: '2' } },
    { microusd: 11 },
    { kind: 'tool', tool: 'deploy', outcome: 'approval_pending', run },
    { kind: 'tool', tool: 'deploy', run },
    { outcome: 'insufficient_quota', model: 'large', run },
  ].map((one, at) => {
    const call = { requestId: `r${at}`, at: new Date().toISOString(), agent: 'builder' };
    return { ...call, kind: 'model', outcome: 'ok', ...one };
  });
  const body = { batchId: 'costs', records };
  await server.call('POST', '/api/v1/calls', { token, body });
  const job = { token: await tokenOfRun('30', { check_run_id: '1' }) };
  matches(t, (await server.call('GET', '/api/v1/hooks/run', job)).json.report, {
    modelCalls: 2,
    microusd: 5,
    stoppedBy: 'insufficient_quota',
    denials: [{ target: 'large' }],
  });
  const countOf = async (name: string) =>
    (await server.admin('GET', `/api/v1/calls?run=${name}`)).json.items.length;
  t.strictSame(await Promise.all(['30', '30/1', '2', '3'].map(countOf)), [5, 5, 1, 0]);
});

t.test('a job’s report has every outcome with which a gateway stops a call', async (t) => {
  const { token } = await server.createGateway('stops');
  let job = 0;
  /** Returns the report of a new job that has made calls of one kind with these outcomes. */
  const reportAfter = async (called: object, ...outcomes: string[]) => {
    job += 1;
    const run = { ...RUN, id: '31/1', job: `${job}` };
    const records = outcomes.map((outcome, index) => {
      const call = { requestId: `stop-${job}-${index}`, at: new Date().toISOString() };
      return { ...call, ...called, agent: 'builder', outcome, run };
    });
    const body = { batchId: `stops-${job}`, records };
    await server.call('POST', '/api/v1/calls', { token, body });
    const own = { token: await tokenOfRun('31', { check_run_id: run.job }) };
    const { stoppedBy, denials } = (await server.call('GET', '/api/v1/hooks/run', own)).json.report;
    return [stoppedBy, denials.map(({ kind, outcome }: any) => `${kind} ${outcome}`)];
  };
  const model = { kind: 'model', model: 'large' };
  for (const [code, status] of Object.entries(ERROR_STATUS)) {
    const kind = ['user_required', 'connection_required'].includes(code) ? 'server' : 'model';
    const expected = [403, 429].includes(status) ? [code, [`${kind} ${code}`]] : [undefined, []];
    t.strictSame(await reportAfter(model, code), status === 401 ? [code, []] : expected, code);
  }
  t.strictSame(await reportAfter(model, 'of_a_custom_gateway'), [undefined, []]);
  t.strictSame(await reportAfter(model, 'rate_limit_exceeded', 'ok'), [undefined, []]);
  const tool = { kind: 'tool', tool: 'ops/deploy' };
  t.strictSame(await reportAfter(tool, 'credential_invalid'), [undefined, []]);
  t.strictSame(await reportAfter(tool, 'user_required', 'ok'), [undefined, ['tool user_required']]);
  const handshake = { kind: 'tool', tool: 'ops' };
  t.strictSame(await reportAfter(handshake, 'user_required'), [
    undefined,
    ['server user_required'],
  ]);
  t.strictSame(await reportAfter(handshake, 'killed'), [undefined, ['tool killed']]);
});

t.test('a job whose team was killed before its first model call learns of it', async (t) => {
  const { token } = await server.createGateway('new');
  const files = writeGatewayFiles(installation.directory, 'http://127.0.0.1:1', { budgets: [] });
  writeFileSync(join(files, 'token'), token);
  const gateway = spawnPatientGateway(files, server.url);
  t.teardown(() => gateway.stop('SIGKILL'));
  await gateway.ready();
  const subject = await site.cluster.token('helper', runClaims('32'));
  const forModels = await exchanged(server, exchangeForm(subject, { audience: GATEWAY_AUDIENCE }));
  await server.admin('PUT', '/api/v1/kill-list/team/support', WHY);
  t.teardown(() => server.admin('DELETE', '/api/v1/kill-list/team/support'));
  t.equal((await call(gateway.url, forModels)).outcome, '403 killed');
  const own = { token: await jobToken(server, site, runClaims('32'), 'helper') };
  const stoppedBy = async () =>
    (await server.call('GET', '/api/v1/hooks/run', own)).json.report.stoppedBy;
  await eventually(async () => (await stoppedBy()) !== undefined, 30_000, 'the record');
  t.equal(await stoppedBy(), 'killed');
});

t.test('without a run, an approval belongs to the holder key', async (t) => {
  const tokenOf = async (key: Issuer) => {
    const subject = await site.cluster.token('builder');
    const proof = await key.holder(subject, PUBLIC_URL);
    return exchanged(server, exchangeForm(subject, { ...FOR_HOOKS, ...proof }));
  };
  const key = new Issuer();
  const line = 'terraform apply holders';
  await approve((await send(await tokenOf(key), line)).ref);
  t.equal((await send(await tokenOf(new Issuer()), line)).decision, 'needs_approval');
  t.equal((await send(await tokenOf(key), line)).decision, 'allow');
});

t.test('a kill stops the next command, and voids an earlier approval', async (t) => {
  const token = await tokenOfRun('9');
  const line = 'terraform apply kills';
  await approve((await send(token, line)).ref);
  for (const target of ['agent/builder', 'workload/builder-pod', 'team/release']) {
    const pending = await send(token, 'terraform apply pending');
    await server.admin('PUT', `/api/v1/kill-list/${target}`, WHY);
    const { items } = (await server.admin('GET', '/api/v1/approvals')).json;
    t.notOk(
      items.some(({ ref }: any) => ref === pending.ref),
      'its request has ended',
    );
    matches(t, (await approve(pending.ref)).json, { code: 'approval_unknown' });
    const { code, reasons } = await send(token, 'ls');
    t.equal(code ?? reasons[0], target.startsWith('team') ? `killed:${target}` : 'agent_killed');
    await server.admin('DELETE', `/api/v1/kill-list/${target}`);
  }
  t.equal((await send(token, line)).decision, 'needs_approval');
  await server.admin('PUT', `/api/v1/revocations/${claimsOf(token).jti}`, WHY);
  t.equal((await send(token, 'ls')).code, 'agent_token_revoked');
});

t.test(
  'a workload that opted in is flagged, and each run without the hook is recorded',
  async (t) => {
    const { token } = await server.createGateway('edge');
    const isMissing = async (agent: string, session: string) => {
      const body = { workload: `${agent}-pod`, agent, session, withinMs: 60_000 };
      return (await server.call('POST', '/api/v1/hooks/checks', { token, body })).json.missing;
    };
    const flagged = async () =>
      (await server.admin('GET', '/api/v1/overview')).json.problems
        .filter(({ code }: any) => code === 'hook_missing')
        .map(({ subject }: any) => subject);
    t.equal(await isMissing('planner', 'bare'), false);
    t.equal(await isMissing('builder', 'bare'), true);
    t.strictSame(await flagged(), [{ kind: 'workload', id: 'builder-pod' }]);
    matches(t, await firstOf('/audit?kind=job-hook.missing'), { data: { session: 'bare' } });
    await send(await tokenOfRun('7'), 'ls', { session: 'hooked' });
    t.equal(await isMissing('builder', 'hooked'), false);
    for (const session of ['bare', 'later']) t.equal(await isMissing('builder', session), true);
    await send(await tokenOfRun('8'), 'ls', { session: 'later' });
    // The server shares one overview among the requests of a second.
    await wait(1_100);
    t.equal((await flagged()).length, 1, 'no hook call clears the flag');
    const recorded = async () =>
      (await server.admin('GET', '/api/v1/audit?kind=job-hook.missing')).json.items
        .map(({ data }: any) => `${data.session} ${data.repeated}`)
        .sort();
    await eventually(async () => (await recorded()).length > 1, 10_000, 'the second record');
    t.strictSame(await recorded(), ['bare false', 'later true']);
  },
);
