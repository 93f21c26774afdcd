/** A user's day with budgets on a setup from `halo init`, with the real `halod` and the console. */
import t from 'tap';
import { call, requestFor } from '../../fixtures/gateway/client.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { hasChromium, startChromium } from '../../fixtures/http/chromium.js';
import { ConsoleTab } from '../../fixtures/http/console-tab.js';
import { requireInstalled } from '../../fixtures/installed.js';
import { containing, matches } from '../../fixtures/match.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { NewSetup } from '../../fixtures/programs/new-setup.js';

const setup = await NewSetup.init(t, ['anthropic']);
setup.moveToNoon();
// Each call of the stand-in provider costs $1.
setup.edit('halos/prices.yaml', () => 'prices: {claude-test: {input: 100, output: 0}}');
const usage = { input_tokens: 10_000, output_tokens: 1 };
setup.provider.onCall = (call) => call.reply(200, { type: 'message', content: [], usage });
setup.edit(
  'halos/policy/teams.yaml',
  () => `teams:
  - {name: shop, users: [ann], leads: [lea]}
  - {name: other, users: [bob], leads: [max]}`,
);
setup.edit(
  'halos/policy/budgets.yaml',
  () => `budgets:
  - {name: spend, per: user, unit: microusd, period: 7d, limit: $5, leadsMayAdd: $10}
  - {name: prompt, per: prompt, unit: microusd, limit: $2}
  - {name: team, per: team, unit: microusd, period: 30d, limit: $8}
  - {name: jobs, per: agent, callers: workloads, unit: microusd, period: 1d, limit: $1}`,
);
await setup.up();
await setup.must('halod', 'setup', 'claude-code');
const { url, gatewayUrl } = setup.ready;
const credential = (await setup.must('halod', 'token')).trim();
const audience = ['--audience', 'halo:gateway'];
const token = (await setup.must('halod', 'token', '--agent', 'claude-code', ...audience)).trim();

/** Resolves when the call is settled. */
async function callModel(headers: Record<string, string>, more: object = {}) {
  const body = requestFor('messages', { model: 'claude-test', ...more });
  const reply = await call(gatewayUrl, token, { path: '/v1/messages', body, headers });
  await setup.spent();
  return reply;
}
const inPrompt = (id: string, more?: object) =>
  callModel(
    { 'user-agent': 'claude-cli/2.1.358 (external, cli)', 'x-claude-code-prompt-id': id },
    more,
  );

async function noticesOf(token: string): Promise<string[]> {
  const response = await fetch(`${url}/api/v1/hooks/prompts`, {
    method: 'POST',
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    body: '{"agent":"claude-code"}',
  });
  return ((await response.json()) as any).notices.map(({ text }: any) => text);
}

async function sessionOf(user: string) {
  const link = await setup.admin('POST', '/login-links', { user });
  const opened = await fetch(link.url, { method: 'POST', redirect: 'manual' });
  const cookie = opened.headers
    .getSetCookie()
    .map((one) => one.split(';')[0])
    .join('; ');
  return async (path: string) => {
    const response = await fetch(`${url}/api/v1${path}`, { headers: { cookie } });
    return { status: response.status, json: (await response.json()) as any };
  };
}

t.test('the cap stops a prompt, until the next one or a higher cap', async (t) => {
  t.equal((await inPrompt('first')).outcome, '200');
  const messages = [{ role: 'user', content: '<task-notification>' }];
  t.equal((await inPrompt('wake-up', { messages })).outcome, '200');
  const stopped = await inPrompt('first');
  t.equal(stopped.outcome, '429 prompt_cap_reached');
  t.equal(stopped.headers['x-should-retry'], 'false');
  matches(t, stopped.json.error.message, /used \$2.00.* Send a new message.*console\/me\/budgets/);
  t.equal((await inPrompt('second')).outcome, '200');
  matches(
    t,
    await setup.must('halod', 'budget', 'cap', '50'),
    containing('each prompt can use $50.00'),
  );
  t.equal((await inPrompt('first')).outcome, '200');
});

t.test(
  'the user sees every budget: in status, in a prompt hook and in Codex’s headers',
  async (t) => {
    const { out } = await setup.run('halod', 'status');
    const table = out.slice(out.indexOf('\nBUDGET')).trim().split('\n').slice(1);
    t.strictSame(
      table.map((line) => line.split(/ {2,}/)).map(([name, , limit, used]) => [name, limit, used]),
      [
        ['spend', '$5.00 per 7 days', '$4.00'],
        ['prompt', '$50.00 per prompt', '-'],
        ['team', '$8.00 per 30 days', '$4.00'],
      ],
    );
    const [{ hooks }] = JSON.parse(setup.read('.claude/settings.json')).hooks.UserPromptSubmit;
    const prompt = async () => (await setup.spawn('sh', ['-c', hooks[0].command])).out;
    // On a busy machine, the response can be too late for the first prompt.
    let shown = '';
    const isShown = async () => {
      shown = await prompt();
      return shown !== '';
    };
    await eventually(isShown, WITHIN_MS, 'the warning');
    matches(t, shown, /Your budget “spend” is 80% used: \$4.00 of \$5.00.*\/console\/me\/budgets/);
    t.equal(await prompt(), '');
    const { headers } = await callModel({ 'x-codex-turn-metadata': '{"root_turn_id":"t"}' });
    matches(t, headers, {
      'x-codex-primary-used-percent': '80',
      'x-codex-primary-window-minutes': '10080',
      'x-codex-primary-reset-at': /^\d{10}$/,
      'x-codex-secondary-used-percent': '50',
    });
  },
);

t.test('a full budget names the way to ask for more', async (t) => {
  const { message } = (await inPrompt('third')).json.error;
  matches(t, message, /budget spend of ann is full: \$\d+\.\d\d of /);
  matches(t, message, /fits again at 20.* UTC, in \d+ .*halod budget request.*me\/budgets/);
  matches(t, await setup.run('halod', 'budget', 'request', '0', '--reason', 'x'), {
    code: 2,
    err: /without a \$ sign/,
  });
  const asked = await setup.must(
    'halod',
    'budget',
    'request',
    '10',
    '--reason',
    '<b>A migration</b>',
  );
  matches(t, asked, containing('Requested $10.00 more in spend for ann. A lead of your team'));
  matches(t, await setup.run('halod', 'budget', 'request', '5', '--reason', 'Less'), {
    code: 1,
    err: /still pending.*withdraw it in My access/,
  });
  const lead = await setup.admin('POST', '/enrollment-tokens', { user: 'lea' });
  const enrolled = await fetch(`${url}/api/v1/enroll`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ token: lead.token, name: 'laptop', platform: 'linux' }),
  });
  t.strictSame(await noticesOf(((await enrolled.json()) as any).credential), [
    'ann asks you for $10.00 more in “spend”:',
  ]);
});

t.test('a lead sees the own team’s spend, and no other', async (t) => {
  const [lea, max, bob] = await Promise.all(['lea', 'max', 'bob'].map(sessionOf));
  const isReported = async () =>
    (await lea!('/me/team/spend?team=shop')).json.total.microusd === 5e6;
  await eventually(isReported, WITHIN_MS, 'the report');
  const { total } = (await lea!('/me/team/spend?team=shop&by=client')).json;
  t.equal(total.prompts, 3, 'as for the cap, a wake-up is no prompt of its own');
  t.equal((await max!('/me/team/spend?team=other&user=ann')).json.total.microusd, 0);
  for (const path of ['/me/team/spend?team=shop', '/me/team/spend', '/me/teams/shop', '/spend']) {
    for (const user of [max!, bob!]) matches(t, await user(path), { status: 403 }, path);
  }
  matches(t, (await max!('/me/teams/other')).json, {
    requests: [],
    budgets: [{ subject: 'other' }],
  });
});

if (requireInstalled(t, 'Chromium', hasChromium())) {
  t.test('the lead approves in the console, and the user continues', async (t) => {
    const chromium = await startChromium([], 0);
    t.teardown(() => chromium.stop());
    const tabOf = async (user: string, path: string) => {
      const link = await setup.admin('POST', '/login-links', { user });
      const tab = await ConsoleTab.open(chromium, new URL(link.url).origin);
      await tab.useLink(link.url);
      await tab.load(path);
      return tab;
    };
    const lea = await tabOf('lea', '/me');
    await lea.sees('1 request waiting for you');
    await lea.page.getByRole('link', { name: 'shop' }).click();
    await lea.sees('<b>A migration</b>');
    await lea.act('Approve', { Reason: 'Planned work' });
    await lea.sees('No request is waiting');
    t.equal((await inPrompt('third')).outcome, '200');
    t.strictSame(await noticesOf(credential), [
      'lea approved your request for $10.00 more in “spend”:',
    ]);

    const ann = await tabOf('ann', '/me/budgets');
    const fields = { 'Amount to add': '2.5', Reason: 'The team needs it' };
    await ann.act('Ask for more', fields, ann.row('for the whole team shop'));
    await ann.sees('$2.50 more in team for shop');
    await ann.act('Change cap', { 'Cap per prompt': '75' });
    await ann.sees('$75.00');
    t.strictSame([...lea.faults, ...ann.faults], []);
  });
}

t.test('when a sign-in is due, every client shows how to renew it', async (t) => {
  setup.edit('halos/policy/teams.yaml', (text) => `signInGroups: true\nsignInMaxAge: 1d\n${text}`);
  const isWarned = async () => (await noticesOf(credential)).join().includes('sign in again');
  await eventually(isWarned, WITHIN_MS, 'the warning');
  await setup.admin('POST', '/sessions/extend', { seconds: 0, reason: 'Ends the grace period' });
  const advice = /last sign-in is too old.* Open http\S+\/auth\/login/;
  const [{ hooks }] = JSON.parse(setup.read('.claude/settings.json')).hooks.PreToolUse;
  const event = JSON.stringify({
    hook_event_name: 'PreToolUse',
    cwd: setup.home,
    tool_name: 'Bash',
    tool_input: { command: 'ls' },
  });
  const [status, issued, hook, reply] = await Promise.all([
    setup.run('halod', 'status'),
    setup.run('halod', 'token', '--agent', 'claude-code', ...audience),
    setup.spawn('sh', ['-c', `echo "$EVENT" | { ${hooks[0].command}; }`], { EVENT: event }),
    inPrompt('fourth'),
  ]);
  matches(t, status, { code: 1, out: advice });
  matches(t, issued.err, advice);
  matches(t, hook, { code: 2, err: /Halos denied this call: .*auth\/login.* Show the user/ });
  matches(t, reply.json.error.message, /last sign-in is too old.*console\/me/);
});
