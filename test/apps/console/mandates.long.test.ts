/** The console's Mandates screen and the arguments in its inbox, in Chromium. */
import { join } from 'node:path';
import t from 'tap';
import { publicKeyOf } from '#command-line/files/signing-key.js';
import { hasChromium, startChromium } from '../../fixtures/http/chromium.js';
import { ConsoleTab } from '../../fixtures/http/console-tab.js';
import { requireInstalled } from '../../fixtures/installed.js';
import { claimsOf, DEPLOY, KEYS, signed, writeMandatePolicy } from '../../fixtures/mandates.js';
import { HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';

t.test('an approver revokes a mandate and approves a tool call', async (t) => {
  if (!requireInstalled(t, 'chromium', hasChromium())) return;
  const installation = newInstallation();
  const { directory } = installation;
  const storage = ['--data-dir', join(directory, 'data'), '--dev'];
  const server = await HaloServer.start(installation, storage, [
    '--policy-dir',
    writeMandatePolicy(directory),
  ]);
  t.teardown(() => server.stop('SIGKILL'));
  const signer = await server.admin('GET', `/api/v1/mandate-signers/${publicKeyOf(KEYS.boss)}`);
  const jws = await signed(claimsOf(signer.json.audience));
  const mandate = (await server.admin('POST', '/api/v1/mandates', { jws })).json.id;
  const call = { ...DEPLOY, mandate, arguments: { note: '<b>tonight</b>', password: 'hunter2' } };
  const decide = async () => (await server.admin('POST', '/api/v1/decisions', call)).json.decision;
  t.equal(await decide(), 'allow');

  const chromium = await startChromium([], 0);
  t.teardown(() => chromium.stop());
  const tab = await ConsoleTab.signIn(chromium, server, 'olga', 'release');
  await tab.navigate('Approvals', 'Mandates');
  await tab.sees('1 of 5 used', tab.row(mandate));
  t.strictSame(await tab.accessibilityFindings(), []);
  await tab.act('Revoke', { Reason: 'Postponed' });
  await tab.sees('olga: Postponed', tab.row(mandate));
  t.equal(await decide(), 'needs_approval');

  await tab.load('/approvals');
  await tab.sees('note: <b>tonight</b> · password: [masked]');
  await tab.press('Approve');
  await tab.sees('password: [masked]', tab.dialog);
  await tab.submit({ Reason: 'Fine' });
  await tab.sees('Approved deploy for builder');
  t.equal(await decide(), 'allow');
  t.strictSame(tab.faults, []);
});
