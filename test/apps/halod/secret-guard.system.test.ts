/** A hidden secret is not overwritten unasked. Commands are only evaluated. */
import { randomUUID } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { unverifiedClaim } from '#coding-agents/token-claims.js';
import { gitHubToken, randomText } from '../../fixtures/generated-secrets.js';
import { matches } from '../../fixtures/match.js';
import { Company, Laptop } from './fixtures/laptop.js';
import type { Canned } from './fixtures/machine.js';

const SECRET = gitHubToken('guarded');
const SECRETS = { '.env': SECRET, 'settings.txt': gitHubToken('settings') };
const SETTINGS = Array.from({ length: 40 }, (_, at) => `SETTING_${at}=${'value'.repeat(4)}\n`).join(
  '',
);
const REWRITE = /can remove a secret that Git cannot restore/;
const OPEN_SHELL = /input of this shell/;

async function newLaptop(company: Company) {
  const laptop = await new Laptop(company).enroll();
  for (const [file, secret] of Object.entries(SECRETS)) {
    laptop.write(`project/${file}`, `${SETTINGS}TOKEN=${secret}\n`);
  }
  laptop.write('project/notes.txt', SETTINGS);
  for (const agent of ['claude-code', 'codex']) await laptop.must(`setup ${agent}`);
  const hook = async (agent: string, session_id: string, tool_name: string, tool_input: object) => {
    const event = { session_id, cwd: laptop.path('project'), tool_name, tool_input };
    const { out, err } = await laptop.halod(`hook ${agent}`, JSON.stringify(event));
    return out + err;
  };
  return {
    laptop,
    hook,
    /** The new content keeps most lines, so no rule about lost work applies. */
    rewrite: (session: string, file: string, token = 'CHANGE_ME') =>
      hook('claude-code', session, 'Write', {
        file_path: laptop.path(`project/${file}`),
        content: `${SETTINGS}TOKEN=${token}\n`,
      }),
    async hideSecret(agent: string, session?: string): Promise<void> {
      const token = (await laptop.must(`token --agent ${agent} --audience halo:gateway`)).trim();
      const messages = [{ role: 'user', content: `TOKEN=${SECRET}` }];
      const response = await fetch(`${company.site.ready.gatewayUrl}/v1/messages`, {
        method: 'POST',
        headers: { 'x-api-key': token, ...(session && { 'x-claude-code-session-id': session }) },
        body: JSON.stringify({ model: 'claude-sonnet-4-6', max_tokens: 10, messages }),
      });
      if (!response.ok) throw new Error(await response.text());
      await response.text();
    },
  };
}

function startEnforcing(t: Test): Promise<Company> {
  return Company.start(t, (site) => {
    site.edit('halos/policy/halos.yaml', (text) => text.replace('mode: observe', 'mode: enforce'));
    const format = { name: 'Acme key', prefix: 'acme~', alphabet: 'alphanumeric' };
    const formats = [{ ...format, minLength: 20, maxLength: 20 }];
    writeFileSync(join(site.home, 'halos/policy/secret-formats.yaml'), JSON.stringify({ formats }));
  });
}

t.test('enforce mode asks before a secret is dropped, and only then', async (t) => {
  const company = await startEnforcing(t);
  const { laptop, hook, rewrite } = await newLaptop(company);
  const queries: string[] = [];
  company.network.fails = (step, { url = '' }) => {
    if (step.startsWith('request /calls')) queries.push(url.replace(/.*id=[^&]+/, ''));
    return false;
  };
  laptop.write('project/own.txt', `${SETTINGS}Use acme~${randomText('own', 20)} to sign in.\n`);
  matches(t, await rewrite(randomUUID(), 'own.txt'), REWRITE, 'the first call learns the formats');
  matches(t, await rewrite(randomUUID(), 'own.txt'), REWRITE);
  const dropping = '&replaces=0&drops=0&drops_by=rewrite';
  t.strictSame(queries, ['&replaces=0', dropping], 'it is sent once, and the next call knows them');
  laptop.write('.halod/hook-secret-formats.json', '[null]');
  matches(t, await rewrite(randomUUID(), 'own.txt'), REWRITE, 'damaged formats are replaced');

  for (const [file, secret] of Object.entries(SECRETS)) {
    matches(t, await rewrite(randomUUID(), file), /"ask".*remove a secret.*File: .+project/, file);
    t.equal(await rewrite(randomUUID(), file, secret), '', `${file} keeps its secret`);
  }
  t.equal(await rewrite(randomUUID(), 'notes.txt'), '');
  t.equal(await rewrite(randomUUID(), '.env.local'), '', 'a new file has nothing to lose');
  t.equal(await hook('claude-code', 'a', 'Bash', { command: 'echo A=1 >> .env' }), '');
  laptop.write('project/.env', `${SETTINGS}DOOR=open sesame\n`);
  const byName = /"ask".*whole file of secrets/;
  matches(t, await rewrite(randomUUID(), '.env'), byName, 'its name guards unrecognized values');
});

t.test('a rule’s question also warns of the secret, and offers no exception', async (t) => {
  const { laptop, hook } = await newLaptop(await startEnforcing(t));
  const overwrite = (file: string) =>
    hook('claude-code', randomUUID(), 'Write', {
      file_path: laptop.path(`project/${file}`),
      content: 'PORT=1',
    });
  matches(t, await overwrite('notes.txt'), /confirm this call. This deletes.*request an exception/);
  const question = await overwrite('settings.txt');
  matches(t, question, /"ask".*remove a secret.*from outside this session.*File: .+settings.txt/);
  t.notOk(question.includes('exception'));
});

t.test('a token declares no later guard than both the hook and the server have', async (t) => {
  const company = await Company.start(t);
  const { laptop } = await newLaptop(company);
  const { credential } = laptop.read('.halod/device.json');
  const versionOf = async (query: string): Promise<unknown> => {
    const response = await fetch(
      `${company.url}/api/v1/agent-credentials?guard=0123abcd&${query}`,
      {
        method: 'POST',
        headers: { authorization: `Bearer ${credential}`, 'content-type': 'application/json' },
        body: JSON.stringify({ agent: 'codex', audiences: ['halo:gateway'] }),
      },
    );
    const { access_token: token } = (await response.json()) as { access_token: string };
    return unverifiedClaim(token, 'guardVersion');
  };
  t.equal(await versionOf('guard_version=2'), 2);
  t.equal(await versionOf('guard_version=2&guard_version_max=3'), 3);
  t.equal(await versionOf('guard_version=2&guard_version_max=9'), 3);
});

t.test('the hook asks on its own if no server has applied the guard', async (t) => {
  const company = await Company.start(t);
  const { laptop, hook, rewrite, hideSecret } = await newLaptop(company);
  const { canned } = company.network;
  const respond = (response: Canned): void => {
    const isDown = response.status === 503;
    company.network.canned = (path) =>
      isDown || path.startsWith('/calls') ? response : canned(path);
  };
  const responses = {
    'a server that guards only by name': { status: 200, body: '{"decision": "allow"}' },
    'an outage': { status: 503, body: '' },
  };
  t.equal(await rewrite('one', 'notes.txt'), '', 'the hook learns that an outage allows calls');
  for (const agent of ['claude-code', 'codex']) {
    for (const name of [agent, `guard-${agent}`]) {
      rmSync(laptop.path(`.halod/token-${name}`), { force: true });
    }
  }
  for (const [name, response] of Object.entries(responses)) {
    respond(response);
    t.equal(await rewrite('one', 'settings.txt'), '', `${name}: no gateway can have hidden it`);
  }
  company.network.canned = canned;
  for (const agent of ['claude-code', 'codex']) await hideSecret(agent, 'one');
  for (const [name, response] of Object.entries(responses)) {
    respond(response);
    matches(t, await rewrite('one', 'settings.txt'), /"ask".*remove a secret/, name);
    const denial = await hook('codex', 'one', 'Bash', { command: 'rm settings.txt' });
    matches(t, denial, /"deny".*deletes a secret.*Ask the user to run it/, name);
    t.equal(await rewrite('one', 'notes.txt'), '', name);
  }
  const claims = Buffer.from(JSON.stringify({ halo: { guardVersion: 2 } })).toString('base64url');
  laptop.write('.halod/token-claude-code', `e30.${claims}.unsigned`);
  const replaced = 'another session has saved the token of an older server';
  matches(t, await rewrite('one', 'settings.txt'), /"ask".*remove a secret/, replaced);
  laptop.write('.halod/token-guard-claude-code', '1');
  t.equal(await rewrite('one', 'settings.txt'), '', 'every token of version 3 has expired');
});

t.test('observe mode asks only in a session from which a secret was hidden', async (t) => {
  const company = await Company.start(t);
  const { hook, rewrite, hideSecret } = await newLaptop(company);
  const shell = (agent: string, command: string) => hook(agent, 'one', 'Bash', { command });
  t.strictSame([await rewrite('one', '.env'), await shell('codex', 'bash')], ['', '']);

  for (const agent of ['claude-code', 'codex']) await hideSecret(agent, 'one');
  t.notOk(company.site.provider.calls.some(({ body }) => body.includes(SECRET)));
  matches(t, await rewrite('one', '.env'), REWRITE);
  matches(t, await shell('claude-code', 'render -o settings.txt'), REWRITE);
  matches(t, await shell('claude-code', 'cp .env.example .env'), REWRITE);
  matches(t, await shell('codex', 'echo A=1 > .env'), /remove a secret.*console.confirm/);
  matches(t, await shell('claude-code', 'cat .env; cp .env.example .env'), REWRITE);
  matches(t, await shell('claude-code', 'rm .env'), /deletes a secret/);
  for (const command of ['bash', 'zsh -il']) matches(t, await shell('codex', command), OPEN_SHELL);
  for (const [agent, command] of [
    ['claude-code', 'bash'],
    ['claude-code', 'rm notes.txt'],
    ['claude-code', 'grep -v OLD .env > new && mv new .env'],
    ['codex', 'bash test.sh'],
    ['codex', 'eval "$(direnv export bash)"'],
    ['codex', 'cat ~/.ssh/id_rsa'],
  ] as const) {
    t.equal(await shell(agent, command), '', `${agent}: ${command}`);
  }
  t.equal(await rewrite('two', '.env'), '', 'another session is not stopped');
  await hideSecret('claude-code');
  matches(t, await rewrite('two', '.env'), REWRITE, 'unless the gateway could not tell it apart');
});
