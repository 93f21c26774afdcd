import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { type Statuses, slackMessage } from '#actors/audit-export/slack.js';
import { STARTER, writeFiles } from '../../fixtures/hooks/starter.js';
import { containing, matches } from '../../fixtures/match.js';
import { WebhookReceiver } from '../../fixtures/mocks/webhook-receiver.js';
import { eventually, HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';

const AT = '2026-01-31T12:00:00.000Z';
const URL = 'https://halo.example';
const APPROVAL = {
  principal: { id: 'codex' },
  caller: { user: 'ann@example.com' },
  hook: {},
  arguments: { command: 'terraform apply' },
  expiresAt: '2026-01-31T13:00:00.000Z',
};

async function message(
  events: readonly [string, object, string?][],
  statuses?: Statuses,
): Promise<any> {
  const records = events.map(([kind, data, at = AT]) => ({
    text: JSON.stringify({ kind, at, data }),
  }));
  return JSON.parse((await slackMessage(records, URL, Date.parse(AT), statuses)) ?? 'null');
}

t.test('each event that needs attention links to its console page', async (t) => {
  const budget = { budget: 'spend', subject: 'a/b', unit: 'microusd', used: 81e6, limit: 1e8 };
  const { blocks } = await message([
    ['decision.made', APPROVAL],
    [
      'access-request.made',
      { request: 'r1', user: 'bo', kind: 'role', item: 'admin', reason: 'Outage', seconds: 60 },
    ],
    ['budget.nearly-used', budget],
    ['budget.refused', { ...budget, unit: 'tokens', used: 9, limit: 9 }],
    [
      'release.changed',
      { event: 'rolled-back', kind: 'rollout', name: 'chat', candidate: 'v2', reason: 'Errors' },
    ],
    ['hook.missing', { device: 'd1', user: 'bo', agent: 'codex' }],
  ]);
  t.strictSame(
    blocks.map(({ text }: any) => text.text),
    [
      `*<${URL}/console/approvals|An agent is waiting for approval>*`,
      'codex for ann@example.com: terraform apply',
      `*<${URL}/console/approvals/requests/r1|An access request needs a decision>*`,
      'bo requests the role admin: Outage',
      `*<${URL}/console/budgets/spend/a%2Fb|A budget is nearly used>*`,
      'a/b has used $81.00 of $100.00 in the budget spend',
      `*<${URL}/console/budgets/spend/a%2Fb|A budget is exhausted>*`,
      'a/b has used 9 of 9 tokens in the budget spend',
      `*<${URL}/console/releases/rollouts/chat|A release was rolled back>*`,
      'The rollout chat no longer serves v2: Errors',
      `*<${URL}/console/devices/d1|A coding agent runs without its hook>*`,
      'codex of bo, on device d1',
    ],
  );
});

t.test('an approval shows its repository and directory, even with a long command', async (t) => {
  const hook = { directory: '/shop/<!channel>', repository: 'git.example/acme/shop' };
  const long = { ...APPROVAL, hook, arguments: { command: 'x'.repeat(9_000) } };
  matches(t, (await message([['decision.made', long]])).blocks[1].fields, [
    { type: 'plain_text', text: 'In git.example/acme/shop, /shop/&lt;!channel&gt;' },
    { text: 'Expires in 60 minutes' },
  ]);
});

t.test('a notice has its rule, target and duration, and asks only while it is open', async (t) => {
  const context = { kubeContext: 'prod' };
  const exception = { user: 'bo', kind: 'rule-exception', item: 'prod', reason: 'Outage' };
  const events: [string, object][] = [
    ['decision.made', { ...APPROVAL, context, reasons: ['approve-prod'] }],
    ['access-request.made', { ...exception, seconds: 14_400 }],
  ];
  const linesWith = async (status: string) => {
    const sent = await message(events, {
      approval: async () => status,
      request: async () => status,
    });
    const texts = sent?.blocks.flatMap(({ text, fields = [] }: any) => [text, ...fields]);
    return texts?.map(({ text }: any) => text.replace(/^\*<.*\|(.*)>\*$/, '$1'));
  };
  t.strictSame(await linesWith('pending'), [
    'An agent is waiting for approval',
    'codex for ann@example.com: terraform apply',
    'Target: kubeContext=prod',
    'Rule: approve-prod',
    'Expires in 60 minutes',
    'An access request needs a decision',
    'bo requests an exception to the rule prod: Outage',
    'For 4 hours',
  ]);
  t.strictSame(await linesWith('approved'), [
    'Access was granted',
    'bo has an exception to the rule prod: Outage',
    'For 4 hours',
  ]);
  t.equal(await linesWith('denied'), undefined);
});

t.test('routine, repeated, expired and old events cause no message', async (t) => {
  const events: [string, object, string?][] = [
    ['device.enrolled', {}],
    ['decision.made', { ...APPROVAL, expiresAt: null }],
    ['decision.made', { ...APPROVAL, expiresAt: AT }],
    ['release.changed', { event: 'promoted' }],
    ['hook.missing', {}, '2026-01-29T12:00:00.000Z'],
  ];
  t.equal(await message(events), null);
});

t.test('only the first run of a job without its hook causes a message', async (t) => {
  const run = { workload: 'ci', agent: 'builder' };
  const { blocks } = await message([['job-hook.missing', { ...run, repeated: false }]]);
  t.equal(blocks[1].text.text, 'builder, in the workload ci');
  t.equal(await message([['job-hook.missing', { ...run, repeated: true }]]), null);
});

t.test('an agent’s text can neither mention a channel nor forge a link', async (t) => {
  const text =
    '<!channel> @here <@U1> <https://evil.example|Approve> [a](b) www.evil.example\n\u202e';
  const sent = await message([
    ['decision.made', { ...APPROVAL, arguments: { command: text } }],
    ['budget.refused', { budget: 'x|y> <!here', subject: text }],
  ]);
  const texts = sent.blocks.map((block: any) => block.text);
  t.strictSame(
    texts.map(({ type }: any) => type),
    ['mrkdwn', 'plain_text', 'mrkdwn', 'plain_text'],
  );
  for (const one of [sent.text.replace('\n', ''), ...texts.map((each: any) => each.text)]) {
    const rest = one.replace(/<https:\/\/halo\.example\/console[^\s<>|@]*\|[A-Za-z ]+>/g, '');
    t.notMatch(rest, /[<>\n\u202e]|@here|:\/\/|www\.|\]\(/);
  }
});

t.test('a burst stays within the limits of one Slack message', async (t) => {
  const long = { ...APPROVAL, arguments: { command: '&'.repeat(9_000) } };
  const { blocks } = await message(Array(200).fill(['decision.made', long]));
  t.equal(blocks.length, 41);
  t.ok(blocks.every(({ text }: any) => text.text.length <= 3_000));
  matches(t, blocks.at(-1).text.text, containing('180 more'));
});

t.test('a server posts a pending approval, and retries until Slack accepts it', async (t) => {
  const receiver = await WebhookReceiver.start();
  receiver.responseMode = 500;
  const installation = newInstallation();
  const sinksFile = join(installation.directory, 'sinks.yaml');
  const sink = {
    name: 'slack',
    type: 'webhook',
    format: 'slack',
    url: receiver.url,
    allowPrivate: true,
  };
  writeFileSync(sinksFile, JSON.stringify({ sinks: [sink] }), { mode: 0o600 });
  const policy = writeFiles(join(installation.directory, 'policy'), STARTER);
  const storage = ['--data-dir', join(installation.directory, 'data')];
  const options = ['--audit-sinks-file', sinksFile, '--policy-dir', policy, '--public-url', URL];
  const server = await HaloServer.start(installation, storage, options);
  t.teardown(() => Promise.all([server.stop('SIGKILL'), receiver.close()]));
  await server.admin('POST', '/api/v1/decisions', {
    principal: { type: 'Agent', id: 'bot' },
    action: 'shell:run',
    resource: { type: 'Program', id: 'kubectl' },
    context: {
      command: 'kubectl delete',
      args: ['delete'],
      subcommands: ['kubectl', 'kubectl delete'],
      dryRun: false,
      computed: false,
      directory: '/',
    },
  });
  await eventually(async () => receiver.calls.length > 0, 30_000, 'the first attempt');
  receiver.responseMode = 200;
  await eventually(async () => receiver.accepted.length > 0, 30_000, 'the retry');
  matches(t, receiver.accepted, [{ headers: { 'content-type': 'application/json' } }]);
  matches(t, JSON.parse(receiver.accepted[0]!.body), {
    text: `<${URL}/console/approvals|An agent is waiting for approval>`,
    blocks: [{ type: 'section' }, { text: { text: 'bot: shell:run on kubectl' } }],
  });
});
