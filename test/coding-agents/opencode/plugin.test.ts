/** The plugin for OpenCode, with scripts in place of `halod`. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import t, { type Test } from 'tap';
import { PLUGIN } from '#coding-agents/opencode/plugin.js';
import { serve } from '../../apps/halod/fixtures/scripted-server.js';
import { matches } from '../../fixtures/match.js';

async function load(t: Test) {
  const directory = t.testdir({ plugins: { 'halos.mjs': PLUGIN } });
  const file = join(directory, 'halos.json');
  const { Halos } = await import(pathToFileURL(join(directory, 'plugins/halos.mjs')).href);
  const plugin = await Halos({ client: {}, directory });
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
  return { plugin, file, call, withHook };
}

t.test('only a silent success allows a call', async (t) => {
  const { file, call, withHook } = await load(t);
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
  t.equal(await call(), 'allowed', 'as after --undo');
});

t.test('a call whose turn has ended is stopped', async (t) => {
  const { plugin, withHook } = await load(t);
  const waiting = withHook('exec sleep 60');
  await plugin.event({ event: { type: 'session.idle', properties: { sessionID: 's' } } });
  matches(t, await waiting, /aborted/);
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
