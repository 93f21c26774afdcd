/** A company of 150 users, 8 teams and 40 API keys, with a month of calls. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { DAY_MS } from '#runtime/time/units.js';
import { scimOf } from '../../fixtures/http/scim-client.js';
import { budgetsAtNoon } from '../../fixtures/noon-zone.js';
import { HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';

const SCIM_TOKEN = 'a-scim-token-for-tests-of-40-characters0';
const GIVEN = 'Ann Bob Carla Dev Elena Farid Grace Hugo Ines Zoë'.split(' ');
const FAMILY =
  'Adams Berg Chen Dubois Evans Fischer Garcia Haddad Ito Jensen Kim Lopez Meyer Novak Okafor';
const TEAMS = 'platform payments data-science web mobile research support contractors'.split(' ');
const MODELS = ['claude-opus-4-6', 'claude-sonnet-4-6', 'claude-haiku-4-5', 'claude-2', 'gpt-5'];
const BUDGETS = `budgets:
  - {name: spend, per: user, unit: microusd, period: day, limit: $100, leadsMayAdd: $50}
  - {name: prompt, per: prompt, unit: microusd, limit: $40}
  - {name: team, per: team, unit: microusd, period: month, limit: $5000,
     teamLimits: {platform: $8000, research: $9000}}
  - {name: opus, per: user, unit: microusd, period: week, limit: $150, models: [claude-opus-*]}
  - {name: keys, per: key, unit: microusd, period: month, limit: $200}
`;

/** A user's name is an initial and a family name, so that it does not contain the full name. */
const USERS = FAMILY.split(' ')
  .flatMap((familyName) => GIVEN.map((givenName) => ({ givenName, familyName })))
  .map((name, at) => ({
    name,
    userName: `${name.givenName.charAt(0)}${name.familyName}@northwind.example`.toLowerCase(),
    team: TEAMS[at % TEAMS.length] as string,
  }));

export async function startCompany(t: Test): Promise<HaloServer> {
  const installation = newInstallation();
  const { directory } = installation;
  const policy = join(directory, 'policy');
  mkdirSync(policy);
  const teams = TEAMS.map((name) => `  - {name: ${name}, groups: [okta-${name}]}\n`);
  const files = {
    'teams.yaml': `teams:\n${teams.join('')}`,
    'budgets.yaml': budgetsAtNoon(BUDGETS),
    'roles.yaml': 'admin: {users: [aadams@northwind.example]}\n',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(policy, name), text);
  const scimFile = join(directory, 'scim-tokens');
  writeFileSync(scimFile, `okta:${SCIM_TOKEN}\n`);
  const storage = ['--data-dir', join(directory, 'data'), '--dev', '--scim-token-file', scimFile];
  const options = ['--policy-dir', policy, '--policy-edits'];
  const server = await HaloServer.start(installation, storage, options);
  t.teardown(() => server.stop('SIGKILL'));
  await provision(server);
  await addCalls(server, await createKeys(server));
  return server;
}

async function provision(server: HaloServer): Promise<void> {
  const scim = scimOf(server, SCIM_TOKEN);
  const ids: string[] = [];
  for (const { userName, name } of USERS) {
    ids.push((await scim('POST', '/Users', { userName, name })).json.id);
  }
  for (const team of TEAMS) {
    const members = ids.filter((_, at) => USERS[at]?.team === team).map((value) => ({ value }));
    await scim('POST', '/Groups', { displayName: `okta-${team}`, members });
  }
}

/** Returns the IDs of the keys, which belong to the first users. */
async function createKeys(server: HaloServer): Promise<string[]> {
  const ids: string[] = [];
  for (const [at, { userName: user }] of USERS.slice(0, 40).entries()) {
    ids.push((await server.admin('POST', '/api/v1/api-keys', { user, name: `job-${at}` })).json.id);
  }
  return ids;
}

async function addCalls(server: HaloServer, keys: readonly string[]): Promise<void> {
  const { token } = await server.createGateway('edge');
  const send = async (method: string, path: string, body: object): Promise<void> => {
    const { status, text } = await server.call(method, `/api/v1${path}`, { token, body });
    if (status > 299) throw new Error(text);
  };
  const models = MODELS.map((name) => {
    const provider = name.startsWith('gpt') ? 'openai' : 'anthropic';
    return { name, provider, dialect: provider, maxInputTokens: 200_000, providerTools: [] };
  });
  await send('PUT', '/catalog', { url: 'https://gateway.example', revision: '1', models, mcp: [] });
  for (let day = 0; day < 30; day += 1) {
    const at = new Date(Date.now() - day * DAY_MS).toISOString();
    const records = USERS.map(({ userName: user, team }, index) => ({
      requestId: `req_${day}_${index}`,
      at,
      kind: 'model',
      outcome: 'ok',
      user,
      team,
      model: MODELS[(index + day) % 3],
      microusd: 100_000 * (1 + ((index * 7 + day) % 90)),
      ...(day % 2 === 0 && keys[index] && { key: keys[index] }),
    }));
    await send('POST', '/calls', { batchId: `day-${day}`, records });
    if (day > 0) continue;
    for (const { user, team, microusd: amount } of records.slice(0, 16)) {
      for (const [budget, subject] of Object.entries({ spend: user, team })) {
        const body = { subject, amount: amount * 9, reason: 'Earlier usage.' };
        await server.admin('POST', `/api/v1/budgets/${budget}/adjust`, body);
      }
    }
  }
}
