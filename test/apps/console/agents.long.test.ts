/** The console's Agents screen, in Chromium. */
import { join } from 'node:path';
import t from 'tap';
import { claimsOf, exchangeForm } from '../../fixtures/agents/issuer.js';
import { agentSite, authenticated, exchanged } from '../../fixtures/agents/site.js';
import { hasChromium, startChromium } from '../../fixtures/http/chromium.js';
import { ConsoleTab } from '../../fixtures/http/console-tab.js';
import { requireInstalled } from '../../fixtures/installed.js';
import { HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';

t.test('an administrator explains and revokes a token', async (t) => {
  if (!requireInstalled(t, 'chromium', hasChromium())) return;
  const installation = newInstallation();
  const site = agentSite(installation.directory, { 'roles.yaml': 'admin: { groups: [ops] }' });
  // Without --public-url, so that sign-in links lead to this server's own port.
  const options = site.options.toSpliced(site.options.indexOf('--public-url'), 2);
  const storage = ['--data-dir', join(installation.directory, 'data'), '--dev'];
  const server = await HaloServer.start(installation, storage, options);
  t.teardown(() => server.stop('SIGKILL'));
  const chromium = await startChromium([], 0);
  t.teardown(() => chromium.stop());
  const tab = await ConsoleTab.signIn(chromium, server, 'olga', 'ops');
  const token = await exchanged(server, exchangeForm(await site.cluster.token('planner')));
  const { jti } = claimsOf(token);

  await tab.navigate('Agents');
  await tab.sees('planner-pod', tab.row('planner'));
  await tab.act('Revoke token', { 'Token ID': jti, Reason: 'Leaked in a log' });
  t.equal(await authenticated(server, token), '403 agent_token_revoked');
  await tab.sees('Leaked in a log', tab.row(jti));
  t.strictSame(await tab.accessibilityFindings(), []);
  const mistyped = { 'Token ID': `agt_00${jti.slice(6)}`, Reason: 'Mistyped' };
  await tab.press('Revoke token');
  await tab.submit(mistyped);
  await tab.sees('Halos does not know this token', tab.dialog);
  await tab.press('Done');
  await tab.press('Explain token');
  await tab.submit({ Token: token });
  await tab.sees(`Token ${jti} was revoked.`, tab.dialog);
  await tab.load('/agents/coder');
  await tab.sees('coder-pod');
  t.strictSame(tab.faults, []);
});
