/** Which files list a user is decided by their parsed content. */
import t from 'tap';
import { checkFiles } from '#apps/server/policy/check-files.js';
import { type ListedUsers, listedUsersFile } from '#policy/files/listed-users-file.js';
import { policyFiles } from '#test/fixtures/policy-files.js';

const SIGNER_KEY = '11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo';

t.test('each place that can name a user counts, and no other text does', async (t) => {
  const { ready, issues } = checkFiles(
    policyFiles({
      'roles.yaml': 'viewer: {users: [Ann], groups: [group]} # comment@example.com',
      'teams.yaml': 'teams: [{name: team, users: [ANN], leads: [lead], agents: [agent]}]',
      'scim.yaml': 'serviceUsers: [service]',
      'mandates.yaml': `signers: [{user: signer, key: ${SIGNER_KEY}}]`,
      'own.cedar': `@message("contact@example.com")
permit (principal in User::"\\u{61}nn", action == Action::"tool:call", resource)
when { ["caller"].contains(context.caller.id) && context has env && context.env == "word" }
when { resource has owner && resource.owner == "Owner@example.com" };`,
    }),
  );
  const listed = ready?.settings[listedUsersFile.name] as ListedUsers | undefined;
  t.strictSame(
    Object.fromEntries(listed ?? []),
    {
      ann: ['teams.yaml', 'roles.yaml', 'own.cedar'],
      lead: ['teams.yaml'],
      service: ['scim.yaml'],
      signer: ['mandates.yaml'],
      alice: ['halos.yaml'],
      caller: ['own.cedar'],
      'owner@example.com': ['own.cedar'],
    },
    JSON.stringify(issues),
  );
});
