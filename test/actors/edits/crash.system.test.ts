import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { matches } from '../../fixtures/match.js';
import { eventually, HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';

const CRASHING = fileURLToPath(new URL('./fixtures/crashing-server.js', import.meta.url));
const PATH = '/api/v1/policy/edits';

t.test('after kill -9 around an edit’s rename, the audit log agrees with the file', async (t) => {
  const installation = newInstallation();
  const policy = join(installation.directory, 'policy');
  mkdirSync(policy);
  writeFileSync(join(policy, 'teams.yaml'), 'teams: []\n');
  const storage = ['--data-dir', join(installation.directory, 'data')];
  const start = async (program?: string): Promise<HaloServer> => {
    const server = await HaloServer.start(
      installation,
      storage,
      ['--policy-dir', policy, '--policy-edits'],
      program,
    );
    t.teardown(() => server.stop('SIGKILL'));
    return server;
  };
  for (const name of ['after', 'before']) {
    const server = await start(CRASHING);
    const change = { team: { action: 'create', name } };
    const { digest } = (await server.admin('POST', `${PATH}/preview`, { change })).json;
    await t.rejects(server.admin('POST', PATH, { change, digest, reason: 'A test.' }));
    await server.stop('SIGKILL');
  }
  // What a kill during the write leaves.
  writeFileSync(join(policy, '.teams.yaml.part'), 'teams: [{na');
  const server = await start();
  const events = async (kind: string): Promise<any[]> =>
    (await server.admin('GET', `/api/v1/audit?kind=policy.edit-${kind}`)).json.items.map(
      ({ data }: any) => data,
    );
  await eventually(async () => (await events('ended')).length === 2, WITHIN_MS, 'both outcomes');
  matches(t, await events('requested'), [{ summary: /after/ }, { summary: /before/ }]);
  t.strictSame(
    (await events('ended')).map(({ summary, outcome }) => `${summary}: ${outcome}`).sort(),
    ['Create the team after: applied', 'Create the team before: abandoned'],
  );
  t.equal(readFileSync(join(policy, 'teams.yaml'), 'utf8'), 'teams:\n  - {name: after}\n');
  t.strictSame(readdirSync(policy), ['teams.yaml']);
});
