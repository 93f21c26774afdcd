/** The plugin for OpenCode, with scripts in place of `halod`. */
import { realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import t, { type Test } from 'tap';
import { bodyOf } from '#apps/halod/hook/event.js';
import { PLUGIN } from '#coding-agents/opencode/plugin.js';
import { serve } from '../../apps/halod/fixtures/scripted-server.js';
import { matches, rejectsWith } from '../../fixtures/match.js';

/** The plugin is a link into the user's dotfiles, so it is imported from there. */
async function install(t: Test) {
  const home = t.testdir({ dotfiles: { 'halos.mjs': PLUGIN }, opencode: { plugins: {} } });
  const link = join(home, 'opencode/plugins/halos.js');
  symlinkSync(join(home, 'dotfiles/halos.mjs'), link);
  for (const name of ['HOME', 'XDG_CONFIG_HOME']) {
    const before = process.env[name];
    process.env[name] = home;
    t.teardown(() => {
      if (before === undefined) delete process.env[name];
      else process.env[name] = before;
    });
  }
  const { default: definition } = await import(pathToFileURL(realpathSync(link)).href);
  return { definition, link, directory: home, file: join(home, 'opencode/halos.json') };
}

async function load(t: Test) {
  const { definition, link, directory, file } = await install(t);
  const plugin = await definition.server({ client: {}, directory });
  const call = (): Promise<string> =>
    plugin['tool.execute.before']({ tool: 'bash', sessionID: 's' }, { args: {} }).then(
      () => 'allowed',
      ({ message }: Error) => message,
    );
  const withHook = (script: string, more = {}): Promise<string> => {
    const hook = { exec: '/bin/sh', args: ['-c', script], timeoutSec: 60, ...more };
    writeFileSync(file, JSON.stringify({ hooks: { preToolUse: [hook] } }));
    return call();
  };
  return { plugin, link, file, call, withHook };
}

t.test('only a silent success allows a call', async (t) => {
  const { link, file, call, withHook } = await load(t);
  const blocked = /^Halos blocked this call/;
  t.equal(await withHook('true'), 'allowed');
  t.equal(await withHook(`echo '{"type":"progress","message":"Waiting"}'`), 'allowed');
  t.equal(await withHook(`echo '{"permissionDecisionReason":"No."}'`), 'No.');
  t.equal(await withHook('echo Broken >&2; exit 1'), 'Broken');
  matches(t, await withHook('printf Welcome'), blocked);
  matches(t, await withHook('kill -9 $$'), blocked);
  matches(t, await withHook('exec sleep 60', { timeoutSec: 0.01 }), blocked);
  matches(t, await withHook('true', { exec: '/missing' }), /ENOENT/);
  writeFileSync(file, '{');
  matches(t, await call(), /cannot read halos\.json/);
  rmSync(file);
  matches(t, await call(), /cannot read halos\.json/);
  rmSync(link);
  t.equal(await call(), 'allowed', 'as after --undo');
});

t.test('a call whose turn has ended is stopped', async (t) => {
  const { plugin, withHook } = await load(t);
  const waiting = withHook('exec sleep 60');
  await plugin.event({ event: { type: 'session.idle', properties: { sessionID: 's' } } });
  matches(t, await waiting, /aborted/);
});

t.test('the result of a background task starts no new prompt', async (t) => {
  const { plugin, file } = await load(t);
  writeFileSync(file, JSON.stringify({ gateway: {} }));
  for (const [id, parts, expected] of [
    ['first', [{}], 'first'],
    ['result', [{ synthetic: true }], 'first'],
    ['attachment', [{ synthetic: true }, {}], 'attachment'],
  ] as const) {
    const headers = {};
    await plugin['chat.message']({ sessionID: 's' }, { message: { id }, parts });
    await plugin['chat.headers']({ sessionID: 's' }, { headers });
    t.strictSame(headers, { 'x-halo-prompt': expected });
  }
});

t.test('a token is reused until the gateway rejects it', async (t) => {
  const { plugin, file } = await load(t);
  const seen: unknown[] = [];
  const url = await serve(t, ({ headers }, response) => {
    seen.push(headers['x-api-key'] ?? headers.authorization);
    response.writeHead(seen.length === 2 ? 401 : 200).end();
  });
  const args = ['-c', 'echo >> "$0"; grep -c "" "$0"', `${file}.count`];
  const gateway = { url, dialects: ['anthropic'], command: '/bin/sh', args };
  writeFileSync(file, JSON.stringify({ gateway }));
  const config: any = {
    provider: { anthropic: { options: { baseURL: 'http://own', timeout: 5 } } },
  };
  await plugin.config(config);
  const { options } = config.provider.anthropic;
  matches(t, options, { baseURL: url, timeout: 5 });
  const send = async () => (await options.fetch(url, { headers: { 'x-api-key': 'own' } })).status;
  t.strictSame([await send(), await send()], [200, 200]);
  t.strictSame(seen, ['Bearer 1', 'Bearer 1', 'Bearer 2']);
});

t.test('OpenCode 2 shows why a call was stopped, and calls only the gateway', async (t) => {
  const { definition, directory, file } = await install(t);
  const hooks: Record<string, (event: object) => Promise<void>> = {};
  const shown: string[] = [];
  const hook = (name: string, callback: (typeof hooks)[string]) =>
    Object.assign(hooks, { [name]: callback });
  await definition.setup({
    app: { version: '2.2.5' },
    location: { directory, project: { directory } },
    session: { hook, synthetic: ({ description }: any) => shown.push(description) },
    tool: { hook },
    permission: { hook },
    provider: { transform: () => undefined },
    mcp: { list: () => ({ data: [] }) },
    event: { subscribe: () => [] },
  });
  const denial = { exec: '/bin/sh', args: ['-c', 'echo No. >&2; exit 2'], timeoutSec: 60 };
  const gateway = {
    url: 'http://gateway.test/v1',
    dialects: ['openai'],
    command: 'echo',
    args: ['a'],
  };
  writeFileSync(file, JSON.stringify({ hooks: { preToolUse: [denial] }, gateway }));
  await rejectsWith(t, hooks['execute.before']!({ tool: 'shell', sessionID: 's' }), {
    message: 'No.',
  });
  t.strictSame(shown, ['No.']);
  const request = new Request(`${gateway.url}/responses`, { headers: { 'x-api-key': 'own' } });
  await hooks['http.request']!({ request });
  t.strictSame([...request.headers], [['authorization', 'Bearer a']]);
  const direct = { request: new Request('http://vendor.test/v1/responses') };
  await rejectsWith(t, hooks['http.request']!(direct), { message: /past its gateway/ });
});

t.test('OpenCode 2 keeps a 401 if the gateway was removed since the request', async (t) => {
  const { definition, directory, file } = await install(t);
  const hooks: Record<string, (event: object) => Promise<void>> = {};
  const hook = (name: string, callback: (typeof hooks)[string]) =>
    Object.assign(hooks, { [name]: callback });
  await definition.setup({
    app: { version: '2.2.5' },
    location: { directory, project: { directory } },
    ...Object.fromEntries(['session', 'tool', 'permission'].map((name) => [name, { hook }])),
    provider: { transform: () => undefined },
    event: { subscribe: () => [] },
  });
  const url = await serve(t, (_, response) => response.end());
  const gateway = { url, dialects: ['openai'], command: 'echo', args: ['a'] };
  writeFileSync(file, JSON.stringify({ gateway }));
  // Only a request with a cached token is repeated, so the first one fills the cache.
  await hooks['http.request']!({ request: new Request(url) });
  const call = { request: new Request(url), response: new Response(null, { status: 401 }) };
  await hooks['http.request']!(call);
  writeFileSync(file, JSON.stringify({ hooks: {} }));
  await hooks['http.response']!(call);
  t.equal(call.response.status, 401);
});

t.test('OpenCode 2 decides a command with the variables of its own terminal', async (t) => {
  let description = 'Execute a shell command and return its output. Quote file paths.';
  const { definition, directory, file } = await install(t);
  const hooks: Record<string, (event: object) => Promise<void>> = {};
  const hook = (name: string, callback: (typeof hooks)[string]) =>
    Object.assign(hooks, { [name]: callback });
  await definition.setup({
    app: { version: '2.2.5' },
    location: { directory, project: { directory } },
    ...Object.fromEntries(['session', 'shell', 'permission'].map((name) => [name, { hook }])),
    tool: { hook, list: async () => [{ id: 'shell', description }] },
    provider: { transform: () => undefined },
    mcp: { list: () => ({ data: [] }) },
    event: { subscribe: () => [] },
  });
  // The denial repeats the hook's variable and its event.
  const script = 'printf "%s " "$AWS_PROFILE" >&2; /bin/cat >&2; exit 2';
  const denial = { exec: '/bin/sh', args: ['-c', script], timeoutSec: 60 };
  writeFileSync(file, JSON.stringify({ hooks: { preToolUse: [denial] } }));
  const command = 'aws s3 ls';
  const call = { tool: 'shell', sessionID: 's', id: '1', input: { command } };
  const create = (env: object, given = command): Promise<string> =>
    hooks['create.before']!({ command: given, cwd: directory, env }).then(
      () => 'allowed',
      ({ message }: Error) => message,
    );
  const profileIn = async (message: string) => {
    const environment = { AWS_PROFILE: message.slice(0, message.indexOf('{')).trim() };
    const source = {
      client: 'opencode',
      gatewayServers: [],
      home: directory,
      environment,
    } as const;
    return (await bodyOf(message.slice(message.indexOf('{')), source)).actions[0]?.awsProfile;
  };
  const terminal = { HOME: directory, AWS_PROFILE: 'prod' };
  t.equal(await create(terminal), 'allowed', 'what the user enters is not a tool call');
  await hooks['execute.before']!(call);
  t.equal(await profileIn(await create(terminal, 'aws s3 rb')), 'prod', 'a rewritten command');
  t.equal(await profileIn(await create(terminal)), 'prod');
  await hooks['execute.before']!(call);
  t.equal(await profileIn(await create({})), '?', 'without the variables');
  description = 'Runs a command in a sandbox.';
  await rejectsWith(t, hooks['execute.before']!(call), { message: /aws s3 ls/ });
  writeFileSync(file, JSON.stringify({ hooks: { preToolUse: [] } }));
  await hooks['execute.before']!(call);
  await create(terminal);
  // The replacement has now created a shell, so its next call waits for one.
  writeFileSync(file, JSON.stringify({ hooks: { preToolUse: [denial] } }));
  await hooks['execute.before']!(call);
  await hooks['execute.after']!({ ...call, status: 'completed' });
  await rejectsWith(t, hooks['execute.before']!(call), { message: /aws s3 ls/ });
});
