/** Trials and exceptions in the console, in Chromium. */
import t from 'tap';
import { rule } from '../../actors/decisions/fixtures/hook-calls.js';
import { hasChromium, startChromium } from '../../fixtures/http/chromium.js';
import { ConsoleTab } from '../../fixtures/http/console-tab.js';
import { requireInstalled } from '../../fixtures/installed.js';
import { hookCall, writeObservedPolicy } from '../server/fixtures/observed-hooks.js';
import { startPortal } from '../server/fixtures/portal.js';

if (requireInstalled(t, 'chromium', hasChromium())) {
  const policy = writeObservedPolicy({
    'halos.yaml': 'hooks: {mode: enforce}',
    'roles.yaml': 'admin: {groups: [ops]}',
    'requests.yaml': 'requests: [{kind: rule-exception, item: no-deploys}]',
    'new.cedar.trial': rule('no-helm', 'forbid', 'helm'),
  });
  const { one: server } = await startPortal(t, 'files', ['--policy-dir', policy]);
  const chromium = await startChromium([], 0);
  t.teardown(() => chromium.stop());
  const { credential } = await server.enroll('ann');
  const run = (command: string) => hookCall(server, credential, command);
  const admin = await ConsoleTab.signIn(chromium, server, 'olga', 'ops');

  t.test('the Policy screen shows what a trial would stop', async (t) => {
    await run('ls');
    await run(`helm list <b>${'a-long-name/'.repeat(20)}`);
    await admin.load('/policy');
    await admin.sees('1 of 2 calls, 1 of 1 user');
    await admin.sees(/helm list <b>/);
    t.strictSame(await admin.accessibilityFindings(), []);
  });

  t.test('an engineer follows the link, and an administrator approves and ends', async (t) => {
    const engineer = await ConsoleTab.signIn(chromium, server, 'ann', 'staff');
    await engineer.page.goto(/http\S+/.exec((await run('deploy')).message)![0]);
    await engineer.press('Request');
    await engineer.submit({ Reason: 'CI is down' });
    await engineer.sees('Exception to no-deploys');
    t.strictSame(await engineer.accessibilityFindings(), []);
    await admin.load('/approvals');
    await admin.press('Approve', admin.row('Exception to no-deploys'));
    await admin.submit({ Reason: 'Agreed' });
    t.equal((await run('deploy')).decision, 'allow');
    await admin.load('/policy');
    await admin.press('End access', admin.row('Exception to no-deploys'));
    await admin.submit({ Reason: 'CI is back' });
    t.equal((await run('deploy')).decision, 'deny');
  });
}
