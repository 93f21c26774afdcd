/** Admin tokens that are replaced at run time take effect immediately and are audited. */
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import type { TokensChange } from '#actors/audit-chain/contract.js';
import { AdminTokenAuditor } from '#apps/server/audit/admin-token-events.js';
import { digestOf } from '#identity/secrets.js';
import { parseAdminTokens } from '#startup/admin-tokens.js';
import { fromAnotherAddress, TRUST_LOOPBACK } from '../fixtures/http/another-address.js';
import {
  ADMIN_TOKEN,
  eventually,
  HaloServer,
  newInstallation,
} from '../fixtures/programs/halo-server.js';

const tokenOf = (digit: number): string => `another-token-of-a-test-${digit}`.padEnd(40, '0');

t.test('a replica audits whose tokens changed, without revealing the tokens', async (t) => {
  const installation = newInstallation();
  const place = ['--data-dir', join(installation.directory, 'data')];
  appendFileSync(installation.tokenFile, `bea:${tokenOf(1)}\nold:${tokenOf(2)}\n`);
  // One HTTP thread, because each receives new tokens separately.
  const options = [...TRUST_LOOPBACK, '--front-threads', '1'];
  const server = await HaloServer.start(installation, place, options);
  t.teardown(() => server.stop('SIGKILL'));
  // Each attempt has its own address, so that polling does not count as a brute-force attack.
  const statusWith = async (token: string): Promise<number> =>
    (await server.call('GET', '/v1/status', { token, headers: fromAnotherAddress() })).status;
  t.strictSame([await statusWith(tokenOf(2)), await statusWith(tokenOf(4))], [200, 401]);
  const tokens = `root:${ADMIN_TOKEN}\nbea:${tokenOf(3)}\neve:${tokenOf(4)}\n`;
  writeFileSync(installation.tokenFile, tokens);
  await eventually(async () => (await statusWith(tokenOf(4))) === 200, 30_000, 'the new token');
  for (const digit of [1, 2]) t.equal(await statusWith(tokenOf(digit)), 401, 'an old token fails');
  let items: any[] = [];
  await eventually(
    async () => {
      const path = '/api/v1/audit?kind=admin-tokens.changed';
      items = (await server.call('GET', path, { token: tokenOf(4) })).json.items ?? [];
      return items.length > 0;
    },
    30_000,
    'the audit record',
  );
  t.equal(items.length, 1);
  const [{ by, data }] = items;
  const { replica, ...names } = data;
  t.strictSame(by, { type: 'replica', id: replica });
  t.strictSame(names, { added: ['eve'], replaced: ['bea'], removed: ['old'] });
  const chain = (await server.admin('GET', '/api/v1/audit/export')).text;
  for (const digit of [1, 2, 3, 4]) {
    t.notOk(chain.includes(tokenOf(digit)) || chain.includes(digestOf(tokenOf(digit))));
  }
  const decided = await server.admin('POST', '/api/v1/decisions', {
    principal: { type: 'Agent', id: 'a' },
    action: 'tool:call',
    resource: { type: 'Tool', id: 't' },
  });
  await server.stop();
  const lines = server.output.split('\n').filter((line) => line.includes(decided.json.ref));
  t.match(lines[0], /"requestId":".+"ref":"ev_/, 'the request log links to the audit record');
});

t.test('token changes that cannot be recorded are all recorded later', async (t) => {
  const at = (text: string) => parseAdminTokens(text);
  const first = at(`a:${tokenOf(1)}`);
  const recorded: TokensChange[] = [];
  let isUnavailable = true;
  const auditor = new AdminTokenAuditor(first, (change) => {
    if (isUnavailable) return Promise.reject(new Error('the store is away'));
    recorded.push(change);
    return Promise.resolve();
  });
  await auditor.recordChanges(first);
  await auditor.recordChanges(at(`a:${tokenOf(1)}\nb:${tokenOf(2)}`));
  isUnavailable = false;
  const last = at(`a:${tokenOf(3)}\nb:${tokenOf(2)}`);
  await auditor.recordChanges(last);
  await auditor.recordChanges(last);
  t.strictSame(recorded, [{ added: ['b'], replaced: ['a'], removed: [] }]);
  await auditor.recordChanges(at(`a:${tokenOf(3)}\nb:viewer:${tokenOf(2)}`));
  t.strictSame(recorded.at(-1), { added: [], replaced: ['b'], removed: [] }, 'another role');
});
