/** Pull requests on a real Gitea: the client alone, and a server's access requests. */
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { requirePrograms } from '../fixtures/installed.js';
import { matches } from '../fixtures/match.js';
import { eventually, HaloServer, newInstallation } from '../fixtures/programs/halo-server.js';
import { CONTRACT_FILE, forgeAt, testForge } from '../fixtures/releases/forge-contract.js';
import { startGitea } from '../fixtures/releases/gitea.js';
import { InterceptingProxy } from '../fixtures/releases/intercepting-proxy.js';

const SOON_MS = 120_000;
const REPO = 'repos/ops/policy';
const BOSS = `halo_admin_${'b'.repeat(48)}`;
const ROLES = '# Reviewed quarterly.\nviewer:\n  users:\n    - zoe # on call\n';
const SCHEMA = `entity User { grants?: Set<{kind: String, item: String}> };
entity Repository;
action read appliesTo { principal: User, resource: Repository };
`;
const OFFERS = `requests:
  - {kind: role, item: viewer, seconds: 3600, pullRequest: true}
  - {kind: repository, item: payments, seconds: 3600, pullRequest: true}
`;

if (requirePrograms(t, 'gitea', 'git')) {
  const installation = newInstallation();
  const { directory } = installation;
  const gitea = await startGitea(directory);
  const proxy = await InterceptingProxy.start(gitea.url);
  t.teardown(() => proxy.stop());
  const files = Object.entries({
    [CONTRACT_FILE.name]: CONTRACT_FILE.text,
    'policy/roles.yaml': ROLES,
    'policy/schema.cedarschema': SCHEMA,
  }).map(([path, text]) => ({ operation: 'create', path, content: btoa(text) }));
  await gitea.api('POST', `${REPO}/contents`, { files });
  const pullsWith = async (text: string): Promise<any[]> =>
    (await gitea.api('GET', `${REPO}/pulls?state=all`)).filter(({ body }: any) =>
      body.includes(text),
    );

  testForge(t, {
    forge: forgeAt('gitea', `${proxy.url}/api/v1`, gitea.token),
    proxy,
    count: async (text) => (await pullsWith(text)).length,
    deleteBranch: (name) =>
      fetch(`${gitea.url}/api/v1/${REPO}/branches/${name}`, {
        method: 'DELETE',
        headers: { authorization: `token ${gitea.token}` },
      }).then(({ status }) => t.equal(status, 204)),
  });

  t.test('an approval opens one pull request, and ending the request closes it', async (t) => {
    const policy = join(directory, 'policy');
    const forge = join(directory, 'forge.yaml');
    mkdirSync(policy);
    writeFileSync(join(policy, 'requests.yaml'), OFFERS);
    writeFileSync(join(directory, 'token'), gitea.token);
    const where = 'repository: ops/policy, directory: policy, tokenFile: token';
    writeFileSync(forge, `{type: gitea, url: "${proxy.url}", ${where}}`);
    appendFileSync(installation.tokenFile, `boss:${BOSS}\n`);
    const options = ['--policy-dir', policy, '--forge-file', forge];
    const storage = ['--data-dir', join(directory, 'halos')];
    const server = await HaloServer.start(installation, storage, options);
    t.teardown(() => server.stop('SIGKILL'));
    const create = async (user: string, kind = 'role', item = 'viewer'): Promise<string> =>
      (await server.admin('POST', '/api/v1/requests', { user, kind, item, reason: 'Ask @ops.' }))
        .json.id;
    const act = (id: string, verb: string) =>
      server.call('POST', `/api/v1/requests/${id}/${verb}`, {
        token: BOSS,
        body: { reason: 'Agreed.' },
      });
    const shown = async (id: string) =>
      (await server.admin('GET', `/api/v1/requests/${id}`)).json.pullRequest;
    const reaches = (id: string, state: string) =>
      eventually(async () => (await shown(id))?.state === state, SOON_MS, state);
    const proposed = async (id: string, file: string): Promise<string> => {
      const path = `${REPO}/contents/policy/${file}?ref=halos-${id}.pull-request`;
      return atob((await gitea.api('GET', path)).content);
    };

    const ann = await create('ann');
    const bob = await create('bob', 'repository', 'payments');
    await Promise.all([ann, bob, ann, bob].map((id) => act(id, 'approve')));
    for (const id of [ann, bob]) {
      await reaches(id, 'open');
      const pulls = await pullsWith(id);
      t.equal(pulls.length, 1, 'concurrent approvals open one pull request');
      matches(t, pulls[0], { html_url: (await shown(id)).url, body: /`Ask @ops\.`/ });
    }
    t.equal(await proposed(ann, 'roles.yaml'), `${ROLES}    - ann\n`);
    t.match(await proposed(bob, 'halos.yaml'), /id: bob[\s\S]*kind: repository, item: payments/);

    proxy.intercept = () => 'lose';
    const withdrawn = await create('cat');
    const redundant = await create('zoe');
    for (const id of [withdrawn, redundant]) {
      matches(t, (await act(id, 'approve')).json, {
        status: 'approved',
        pullRequest: { state: 'pending' },
      });
    }
    await eventually(async () => /unreachable/.test((await shown(withdrawn)).error), SOON_MS);
    for (const id of [ann, withdrawn]) await act(id, 'end');
    proxy.intercept = undefined;
    await reaches(redundant, 'unnecessary');
    for (const id of [ann, withdrawn]) await reaches(id, 'closed');
    matches(t, await pullsWith(ann), [{ state: 'closed' }], 'ending a request closes it');
    t.strictSame(
      await pullsWith(withdrawn),
      [],
      'one that ended during the outage is never opened',
    );
    matches(t, await pullsWith(bob), [{ state: 'open' }]);
  });
}
