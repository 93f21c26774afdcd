/** Direct messages from a real server to a mock of Slack, on both backends. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { writeFiles } from '#test/fixtures/hooks/starter.js';
import { containing, matches } from '#test/fixtures/match.js';
import { BOT_TOKEN, MockSlack } from '#test/fixtures/mocks/slack-api.js';
import { startReplicas } from '#test/fixtures/programs/halo-cluster.js';
import { eventually, HaloServer, newInstallation } from '#test/fixtures/programs/halo-server.js';
import { budgetsAtNoon } from '../../fixtures/noon-zone.js';

const URL = 'https://halo.example';
const WITHIN_MS = 45_000;
const ANN = 'ann@example.com';
const LEA = 'lea@example.com';
const MAX = 'max@example.com';
const SECRET = `ghp_${'Zq7x'.repeat(9)}`;
/** Ann leads her own team too. Three more leads cannot be reached. */
const POLICY = {
  'teams.yaml': `teams:
  - name: shop
    users: [${ANN}]
    leads: [${LEA}, guest@example.com, gone@example.com, unknown@example.com, ${MAX}, ${ANN}]
  - {name: other, users: [bob@example.com], leads: [eve@example.com]}
`,
  'budgets.yaml': budgetsAtNoon(`budgets:
  - {name: spend, per: user, unit: microusd, period: day, limit: $100, leadsMayAdd: $30}
  - {name: team, per: team, unit: microusd, period: day, limit: $1000}
`),
};

async function storageOf(t: Test, backend: string) {
  if (backend === 'files') {
    const installation = newInstallation();
    return { installation, storage: ['--data-dir', join(installation.directory, 'data')] };
  }
  const { installation, storage, stop } = await startReplicas(0);
  t.teardown(stop);
  return { installation, storage: [...storage(), '--lease-ttl', '5s'] };
}

async function openSite(t: Test, backend: string) {
  const slack = await MockSlack.start();
  t.teardown(() => slack.close());
  for (const name of ['ann', 'lea', 'max', 'gone', 'eve']) {
    slack.accounts.set(`${name}@example.com`, {});
  }
  slack.accounts.set('guest@example.com', { is_restricted: true });
  const { installation, storage } = await storageOf(t, backend);
  const pathOf = (name: string): string => join(installation.directory, name);
  const saveToken = (token: string): void =>
    writeFileSync(pathOf('token'), `\ufeff${token}\r\n`, { mode: 0o600 });
  saveToken('xoxb-revoked');
  const sink = { name: 'users', type: 'webhook', format: 'slack-dm', tokenFile: 'token' };
  const sinks = [{ ...sink, url: slack.url, allowPrivate: true }];
  writeFileSync(pathOf('sinks.yaml'), JSON.stringify({ sinks }));
  const policy = writeFiles(pathOf('policy'), POLICY);
  const options = [
    '--audit-sinks-file',
    pathOf('sinks.yaml'),
    '--public-url',
    URL,
    '--policy-dir',
    policy,
  ];
  const start = () => HaloServer.start(installation, storage, options);
  const site = { slack, saveToken, server: await start(), start };
  t.teardown(() => site.server.stop('SIGKILL'));
  return site;
}

for (const backend of ['files', 'PostgreSQL']) {
  t.test(`no message is lost, and no confirmed one is repeated: ${backend}`, async (t) => {
    const site = await openSite(t, backend);
    const { slack } = site;
    const admin = async (method: string, path: string, body?: object) =>
      (await site.server.admin(method, `/api/v1${path}`, body)).json;
    const status = async () => (await admin('GET', '/audit/sinks')).items[0];
    const arrived = (count: number) =>
      eventually(async () => slack.posted.length >= count, WITHIN_MS, `${count} messages`);
    const { credential: token } = await site.server.enroll(ANN);
    const askFor = async (amount: number, reason: string): Promise<string> => {
      const request = { token, body: { amount, reason } };
      return (await site.server.call('POST', '/api/v1/me/budgets/spend/requests', request)).json.id;
    };
    await admin('POST', '/users/gone@example.com/deprovision', { reason: 'Left.' });

    let problem: unknown;
    const isReported = async (): Promise<boolean> => {
      const { problems } = await admin('GET', '/overview');
      problem = problems.find(({ code }: any) => code === 'audit_sink_failing');
      return problem !== undefined;
    };
    await eventually(isReported, WITHIN_MS, 'the bad token is reported');
    matches(t, problem, { detail: containing('invalid_auth'), nextStep: containing('tokenFile') });

    // The first lead's message is confirmed, and the second lead's meets silence.
    slack.faults.push('ok', 'internal_error', 'limit', 'silence');
    const first = await askFor(20e6, `<!channel> <https://evil.example|Approve> ${SECRET}`);
    site.saveToken(BOT_TOKEN);
    await arrived(2);
    t.ok(slack.posted[1]!.atMs - slack.limitedAtMs >= 1_990, 'Retry-After is honored');
    await site.server.stop('SIGKILL');
    site.server = await site.start();
    await arrived(3);

    await admin('POST', `/requests/${first}/approve`, { reason: 'Planned work.' });
    const tooLarge = await askFor(31e6, 'More than a lead can grant.');
    const gateway = await site.server.createGateway('gateway');
    const finding = { kind: 'npm token', user: ANN, provider: 'acme', digest: '5b'.repeat(32) };
    const report = { token: gateway.token, body: finding };
    await site.server.call('POST', '/api/v1/secret-findings', report);
    await arrived(5);
    await admin('POST', `/requests/${tooLarge}/deny`, { reason: 'Too much.' });
    const at = new Date().toISOString();
    const records = [
      { budget: 'spend', subject: 'shop', amount: 90e6, at },
      { budget: 'team', subject: 'other', amount: 900e6, at },
    ];
    await admin('POST', '/usage', { batchId: 'batch', records });
    await arrived(7);
    await eventually(async () => (await status()).lagRecords === 0, WITHIN_MS, 'the end');

    const link = (path: string, title: string): string => `<${URL}/console${path}|${title}>`;
    const asks = link(`/approvals/requests/${first}`, 'A member of your team asks for more budget');
    const answer = (id: string, word: string): string =>
      link(`/approvals/requests/${id}`, `Your request for more budget was ${word}`);
    t.strictSame(
      slack.posted.map(({ to, body }) => [to, body.text]),
      [
        [LEA, asks],
        [MAX, asks],
        [MAX, asks],
        [ANN, answer(first, 'approved')],
        [ANN, link('/me', 'A secret in your conversation has reached a model provider')],
        [ANN, answer(tooLarge, 'denied')],
        ['eve@example.com', link('/me/teams/other', 'A budget is nearly used')],
      ],
    );
    matches(t, await status(), { skippedMessages: 3, lastError: null });
    t.notOk(slack.lookups.includes('gone@example.com'), 'a leaver’s address is not sent');
    const { type, text } = slack.posted[0]!.body.blocks[1].text;
    t.equal(type, 'plain_text');
    matches(t, text, containing(`${ANN} asks for $20.00 more in the budget spend: &lt;!channel`));
    t.notMatch(JSON.stringify(slack.posted), /Zq7x|5b5b|"button"|:\/\/evil/);
  });
}
