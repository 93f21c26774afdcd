/** Runs the commands of docs/integrations/workloads.md and the accompanying policy. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { acceptPolicy } from '#policy/policy.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { matches } from '../fixtures/match.js';
import { HaloServer, newInstallation } from '../fixtures/programs/halo-server.js';
import { CHECKOUT_PATH } from './checkout-path.js';
import { runAcrossReload } from './token-reload.js';

keepAlive(t);

const DOCS = fileURLToPath(new URL('../../../docs/', import.meta.url));

const REQUESTS = sectionOf('integrations/workloads.md', 'Just-in-time access requests');
const GRANTS = sectionOf('reference/policy-facts.md', 'Grants');

function sectionOf(page: string, heading: string): string {
  const sections = readFileSync(join(DOCS, page), 'utf8').split(/^#{2,3} /m);
  return sections.find((text) => text.startsWith(`${heading}\n`)) ?? '';
}

function blocksOf(text: string, language: string): string[] {
  const blocks = text.matchAll(new RegExp(`\`\`\`${language}\n([\\s\\S]*?)\`\`\``, 'g'));
  return [...blocks].map(([, block = '']) => block);
}

t.test('the documented commands grant a role and revoke it', async (t) => {
  const { directory } = newInstallation();
  const policies = join(directory, 'policy');
  mkdirSync(policies);
  mkdirSync(join(directory, 'secrets'), { mode: 0o700 });
  writeFileSync(join(policies, 'requests.yaml'), blocksOf(REQUESTS, 'yaml')[0] ?? '');
  const tokenFile = join(directory, 'secrets/admin-token');
  writeFileSync(tokenFile, `admin:halo_admin_${'0'.repeat(48)}\n`, { mode: 0o600 });
  const installation = { directory, tokenFile, keyFile: join(directory, 'key.pem') };
  const storage = ['--data-dir', join(directory, 'data'), '--policy-dir', policies];
  const server = await HaloServer.start(installation, storage);
  t.teardown(() => server.stop('SIGKILL'));
  const env = { HALO_URL: server.url, HALO_TOKEN_FILE: tokenFile, PATH: CHECKOUT_PATH };
  const commands = blocksOf(REQUESTS, 'sh').join('');
  const stdout = await runAcrossReload(commands, { cwd: directory, env }, () => server.output);
  for (const line of [
    /^req_\S+ +pending +ann +role approver +2h +.{16} +.{16} +On call tonight\.$/m,
    /^approved +\d{4}-\d\d-\d\d \d\d:\d\d UTC by boss: Confirmed\.$/m,
    /^ended +\d{4}-\d\d-\d\d \d\d:\d\d UTC by admin: Shift ended early\.$/m,
    /access-request\.approved/,
  ]) {
    matches(t, stdout, line);
  }
});

t.test('the documented policy allows a user with the matching grant', (t) => {
  const [schema = ''] = blocksOf(GRANTS, 'cedarschema');
  const examples = blocksOf(GRANTS, 'cedar');
  const permit = examples.find((example) => example.includes('principal.grants')) ?? '';
  const files = [
    { name: 'schema.cedarschema', text: schema },
    { name: 'push.cedar', text: permit },
  ];
  const { policy, issues } = acceptPolicy(files);
  t.strictSame(issues, []);
  const request = {
    principal: { type: 'User', id: 'ann' },
    action: 'push',
    resource: { type: 'Repository', id: 'payments' },
  };
  const decide = (item: string): string | undefined =>
    policy?.decide(request, { type: 'gateway', id: 'g' }, 0, () => [{ kind: 'repository', item }])
      .result;
  t.equal(decide('payments'), 'allow');
  t.equal(decide('ledger'), 'deny');
  t.end();
});
