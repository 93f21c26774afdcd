/**
 * An administrator's monthly jobs, in Chromium on a small laptop, in a company of realistic size.
 * With SCREENSHOTS_DIR, it saves a picture of each step, also at the width of a phone.
 */
import { join } from 'node:path';
import t from 'tap';
import { hasChromium, startChromium } from '../../fixtures/http/chromium.js';
import { ConsoleTab } from '../../fixtures/http/console-tab.js';
import { requireInstalled } from '../../fixtures/installed.js';
import { matches } from '../../fixtures/match.js';
import { startCompany } from './company.js';
import { layoutFaults } from './layout-faults.js';

const LAPTOP = { width: 1366, height: 768 };
const SIZES = { phone: { width: 390, height: 800 }, laptop: LAPTOP };
const REASON = { Reason: 'A monthly job.' };
const ADMIN = 'aadams@northwind.example';
/** She is in the team payments. */
const ZOE = 'zadams@northwind.example';

if (requireInstalled(t, 'chromium', hasChromium())) {
  const server = await startCompany(t);
  const chromium = await startChromium([], 0);
  t.teardown(() => chromium.stop());
  const tab = await ConsoleTab.signIn(chromium, server, ADMIN, 'staff');
  const { page, dialog } = tab;
  await page.setViewportSize(LAPTOP);
  const get = async (path: string) => (await server.admin('GET', `/api/v1${path}`)).json;
  const limitOf = async (query: string, name: string) =>
    (await get(`/limits?${query}`)).budgets.find((one: any) => one.name === name);
  const limitRow = (name: string) =>
    page.getByRole('row').filter({ has: page.getByRole('link', { name, exact: true }) });

  /** Checks the layout of what is shown, at both sizes. */
  const look = async (name: string): Promise<void> => {
    await tab.settled();
    for (const [device, size] of Object.entries(SIZES)) {
      await page.setViewportSize(size);
      await tab.fitsWidth(size.width);
      t.strictSame(await layoutFaults(page), [], `${name} on a ${device}`);
      const folder = process.env['SCREENSHOTS_DIR'];
      if (folder) await page.screenshot({ path: join(folder, `${name}-${device}.png`) });
    }
    t.strictSame(await tab.accessibilityFindings(), [], name);
  };
  const showPreview = async (fields: Record<string, string> = {}): Promise<void> => {
    await tab.fill(fields);
    await tab.confirm(dialog.getByRole('button', { name: 'Back' }));
  };
  const finish = async (): Promise<void> => {
    await tab.submit(REASON);
    await tab.press('Done');
  };
  const change = async (button: string, fields: Record<string, string>): Promise<void> => {
    await tab.press(button);
    await showPreview(fields);
    await finish();
  };
  const search = async (text: string, result: RegExp): Promise<void> => {
    await page.getByRole('button', { name: 'Search' }).click();
    await page.keyboard.type(text);
    await dialog.getByRole('option', { name: result }).click();
  };

  t.test('report a month by team, and find what drives spend', async (t) => {
    await tab.sees(/^\$[\d,.]+$/, page.getByRole('link', { name: /^Spend this month/ }));
    await look('overview');
    const signOut = await page.getByRole('button', { name: 'Sign out' }).boundingBox();
    t.ok(signOut!.y + signOut!.height <= LAPTOP.height, 'Sign out is in sight');
    await page.getByRole('link', { name: /^Spend this month/ }).click();
    await tab.row('platform').waitFor();
    t.equal((await tab.download('Export CSV')).trim().split('\n').length, 9);
    await tab.row('platform').getByRole('link').click();
    await tab.row(ADMIN).getByRole('link').click();
    await page.getByRole('table', { name: 'Spend by model' }).waitFor();
    await page.getByRole('link', { name: 'Show calls' }).click();
    await page.getByRole('table', { name: 'Calls' }).waitFor();
    matches(t, page.url(), /user=aadams.*range=custom&from=\d{4}-\d\d-01/);
  });

  t.test('create a team, and add members with the keyboard', async (t) => {
    await tab.navigate('Teams');
    await page.getByLabel('Search', { exact: true }).fill(ZOE);
    await tab.row('platform').waitFor({ state: 'detached' });
    await tab.row('payments').waitFor();
    await tab.load('/teams');
    await look('teams');
    await tab.press('Create a team');
    await showPreview({ Name: 'apps', Groups: 'okta-payments\nokta-web' });
    await dialog.getByText('Joining the team: 40 names').click();
    await tab.sees(ZOE, dialog);
    await look('joining');
    await tab.load('/teams');
    await change('Create a team', { Name: 'interns', Users: 'bberg@northwind.example' });
    await page.getByRole('link', { name: 'interns', exact: true }).click();
    await tab.openTab('Members');
    await tab.press('Add members');
    await dialog.getByLabel('Find a user').fill('zoe adams');
    await dialog.getByRole('button', { name: ZOE }).waitFor();
    await page.keyboard.press('ArrowDown');
    await page.keyboard.press('Enter');
    t.equal(await page.locator(':focus').getAttribute('aria-label'), 'Find a user');
    await showPreview();
    await finish();
    await tab.row(ZOE).waitFor();
    await look('team-members');
  });

  t.test('choose which team pays, and raise a user’s limit', async (t) => {
    await search('Zoë Adams', /zadams/);
    await limitRow('opus').waitFor();
    await look('person');
    await tab.press('Choose which team pays');
    await showPreview({ 'Paying team': 'interns' });
    await look('payer-preview');
    await finish();
    t.equal((await get(`/limits?user=${ZOE}`)).payingTeam, 'interns');
    await tab.act('Change', { 'New limit': '250', ...REASON }, limitRow('spend'));
    await tab.sees('$250.00 per day', limitRow('spend'));
    await tab.sees('Override', limitRow('spend'));
    for (const name of ['Spend', 'Access', 'History']) {
      await tab.openTab(name);
      await page.locator('.page-tabs + div .card').first().waitFor();
      await look(`person-${name.toLowerCase()}`);
    }
  });

  t.test('change each part of a raised limit', async (t) => {
    const user = 'badams@northwind.example';
    const { credential: token } = await server.enroll(user);
    const request = { token, body: { amount: 20e6, reason: 'A migration.' } };
    const { id } = (await server.call('POST', '/api/v1/me/budgets/spend/requests', request)).json;
    await server.admin('POST', `/api/v1/requests/${id}/approve`, { reason: 'Planned.' });
    const row = limitRow('spend');
    await tab.load(`/people/${user}`);
    await tab.sees('$120.00 per day', row);
    await tab.press('Change', row);
    t.equal(await dialog.getByLabel('New limit').inputValue(), '100');
    await look('raised-change');
    await tab.submit({ 'New limit': '150', ...REASON });
    await tab.sees('With its granted raises, the limit is $170.00', dialog);
    await tab.press('Done');
    await tab.sees('Override: $150.00', row);
    await tab.sees('+ $20.00 raise until', row);
    await look('raised');
    await tab.load(`/budgets/spend/${user}`);
    await tab.sees('Raised by $20.00');
    await look('raised-subject');
    await tab.act('Set limit', { 'New limit': '50', ...REASON });
    await tab.load(`/approvals/requests/${id}`);
    await tab.sees('Suspended: no effect on the current limit');
    await look('raise-suspended');
    await tab.load(`/people/${user}`);
    await tab.act('Remove override', {}, row);
    await tab.act('End $20.00 raise', REASON, row);
    matches(t, await limitOf(`user=${user}`, 'spend'), { limit: 100e6, origin: 'default' });
  });

  t.test('set a team’s limit, whatever override it has', async (t) => {
    const override = () =>
      server.admin('PUT', '/api/v1/budgets/team/limits/web', { limit: 7e9, reason: 'Busy.' });
    const type = async (fields: Record<string, string>): Promise<void> => {
      await tab.press('Change', limitRow('team'));
      await showPreview(fields);
    };
    await override();
    await tab.load('/teams/web');
    await tab.sees('$7,000.00 per month', limitRow('team'));
    await look('team');
    await type({ Limit: '2000' });
    await finish();
    await tab.sees('$2,000.00 per month', limitRow('team'));
    await override();
    await tab.sees('$7,000.00 per month', limitRow('team'));
    await type({ Limit: '2000' });
    await tab.submit();
    await tab.press('Done');
    matches(t, await limitOf('team=web', 'team'), { limit: 2e9, origin: 'team' });
    await type({ Limit: '3000', Duration: '7 days' });
    await finish();
    matches(t, await limitOf('team=web', 'team'), { limit: 3e9, until: /^20/ });
  });

  t.test('restrict a team’s models, and choose its default', async (t) => {
    await tab.press('Choose models');
    await dialog.getByText('Choose from the served models').click();
    await dialog.getByRole('checkbox', { name: 'claude-haiku' }).check();
    await dialog.getByRole('checkbox', { name: 'claude-sonnet' }).check();
    await tab.sees('Claude Code starts on claude-haiku-4-5', dialog);
    await tab.fill({ 'Default model': 'claude-sonnet*' });
    await tab.sees('Claude Code starts on claude-sonnet-4-6', dialog);
    await look('team-models');
    await showPreview();
    await finish();
    await tab.sees('Claude Code starts on claude-sonnet-4-6');
    await change('Choose models', { 'Default model': 'claude-haiku*' });
    t.strictSame((await get('/teams?name=web')).items[0].models, [
      'claude-haiku*',
      'claude-sonnet*',
    ]);
  });

  t.test('a new period converts every amount, and a large rise needs an answer', async (t) => {
    await tab.load('/budgets');
    await look('budgets');
    await tab.press('A separate budget for some models');
    await look('separate-budget');
    await tab.load('/budgets/team');
    await tab.press('Edit');
    await tab.fill({ Period: 'Per week' });
    await tab.sees('one thousand eight hundred seventy dollars', dialog);
    await look('period');
    await showPreview({ 'team platform': '8000' });
    const first = dialog.getByRole('row').nth(1);
    await tab.sees('Large rise', first);
    await tab.sees('$8,000.00 per month → per week, 4.3 times as much', first);
    await look('preview');
    await first.getByText(/^platform, \d+ callers/).click();
    await tab.sees(ADMIN, first);
    await tab.fill(REASON);
    await tab.press('Apply');
    t.equal(await dialog.locator('[type=checkbox]:invalid').count(), 1);
    await finish();
    matches(t, await limitOf('team=research', 'team'), { limit: 2_100e6, period: 'week' });
  });

  t.test('create, find, change and rotate an API key', async (t) => {
    await tab.navigate('API keys');
    await tab.act('Create an API key', { Owner: ZOE, Name: 'nightly-report' });
    await search('nightly', /nightly-report/);
    await tab.press('Change', limitRow('keys'));
    await tab.fill({ 'New limit': '9000', ...REASON });
    await tab.sees('The budget spend has $250.00 per day', dialog);
    await look('key-warning');
    await tab.press('Cancel');
    await tab.act('Edit', { Name: 'weekly-report' });
    matches(t, await tab.act('Rotate'), /halo_key_/);
    await look('key');
    await search('job-12', /job-12/);
    await tab.openTab('Spend');
    await page.getByRole('link', { name: 'Show calls' }).click();
    await tab.sees('API key: job-12');
    const { items } = await get(`/calls?key=${new URL(page.url()).searchParams.get('key')}`);
    t.strictSame([...new Set(items.map((one: any) => one.keyName))], ['job-12']);
  });

  t.test('grant a role, and find who granted it', async () => {
    await tab.navigate('People');
    await tab.sees(/^\$[1-9]/, tab.row(ADMIN));
    await look('people');
    await tab.openTab('Roles');
    await change('Grant a role', { Name: ZOE });
    await look('roles');
    await tab.row(ZOE).getByRole('link', { name: 'History' }).click();
    await tab.sees(`${ADMIN} requested: Grant the role viewer`);
  });

  t.test('kill a user, and offboard another', async () => {
    await tab.load(`/people/${ZOE}`);
    await tab.act('Kill user', REASON);
    await tab.sees(`The user ${ZOE} is killed.`);
    await look('killed');
    const leaver = 'badams@northwind.example';
    await tab.load(`/people/${leaver}`);
    await tab.act('Deprovision', { ...REASON, 'to confirm': leaver });
    await tab.sees(`The user ${leaver} is deprovisioned.`);
  });

  t.test('the addresses of merged screens still work', async (t) => {
    for (const [path, entry] of [
      ['gateways', 'System'],
      ['fleet', 'Devices'],
      ['mandates', 'Approvals'],
      ['me', 'My access'],
    ] as const) {
      await tab.load(`/${path}`);
      await tab.sees(entry, page.locator('.sidebar [aria-current=page]'));
      await page.waitForLoadState('networkidle');
      await look(path);
    }
    t.strictSame(tab.faults, []);
  });
}
