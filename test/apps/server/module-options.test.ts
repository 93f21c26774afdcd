/** The options that modules declare, and the threads that their secrets reach. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { serialize } from 'node:v8';
import t, { type Test } from 'tap';
import { newTokenKeyPem } from '#actors/agents/options.js';
import { newConnectionKey } from '#actors/connections/options.js';
import { MODULE_OPTIONS } from '#apps/server/module-options.js';
import { readServeOptions } from '#apps/server/options.js';
import { defineOptions, ModuleOptionsList } from '#command-line/options/module-options.js';
import { SIGN_IN_KEY_LABEL } from '#identity/seal.js';
import { silentLog } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import { givenOptions, LATE_STARTUP } from '../../fixtures/module-options.js';

const TOKEN_KEY = newTokenKeyPem().trim();
const SINK_SECRET = 'the-signing-secret-of-the-audit-sink';

async function loadSettings(t: Test) {
  const folder = t.testdir();
  const write = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text, { mode: 0o600 });
    return join(folder, name);
  };
  const secretFile = write('sink-secret', SINK_SECRET);
  const sink = { name: 'siem', type: 'webhook', url: 'https://siem.example.com', secretFile };
  const { modules, listen, publicUrl } = readServeOptions(
    givenOptions({
      'data-dir': folder,
      'public-url': LATE_STARTUP.origin,
      'token-key-file': write('token-key', TOKEN_KEY),
      'connection-key-file': write('connection-key', newConnectionKey(systemRandom)),
      'audit-sinks-file': write('sinks', JSON.stringify({ sinks: [sink] })),
      'audit-archive-after': '7d',
    }),
  );
  const actors = await MODULE_OPTIONS.loadForActors(modules, { listen, publicUrl, log: silentLog });
  return { actors, http: await MODULE_OPTIONS.loadForHttp(modules, LATE_STARTUP, actors) };
}

t.test('a secret is in the settings of only those threads that use it', async (t) => {
  const settings = await loadSettings(t);
  const threadsWith = (secret: string | Uint8Array): string[] =>
    Object.entries(settings).flatMap(([kind, sent]) =>
      serialize(sent).includes(Buffer.from(secret)) ? kind : [],
    );
  t.strictSame(threadsWith(SINK_SECRET), ['actors']);
  t.strictSame(threadsWith(TOKEN_KEY), ['http']);
  t.strictSame(threadsWith(LATE_STARTUP.keyring.current.derive(SIGN_IN_KEY_LABEL)), ['http']);
  t.strictSame(threadsWith(settings.actors.connections.keys[0]!), ['actors', 'http']);
});

t.test('a replica campaigns for the leases that its options call for', async (t) => {
  const { actors } = await loadSettings(t);
  t.strictSame(MODULE_OPTIONS.leases(actors), ['audit-export-siem', 'audit-archive']);
  const without = { ...actors, auditSinks: [], auditRetention: undefined };
  t.strictSame(MODULE_OPTIONS.leases(without), []);
});

t.test('two declarations cannot share a name', async (t) => {
  const one = defineOptions({ name: 'same', flags: [], parse: () => null });
  t.throws(() => new ModuleOptionsList([one, { ...one }]), /options are named same/);
});

t.test('every declaration of options is in the list', async (t) => {
  const sources = readdirSync('src/actors', { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .map((path) => readFileSync(join('src/actors', path), 'utf8'));
  const declared = sources.flatMap((text) => text.match(/= defineOptions\(/g) ?? []);
  t.equal(MODULE_OPTIONS.modules.length, declared.length);
});

t.test('the server’s own source names no flag of a module', async (t) => {
  const root = 'src/apps/server';
  const sources = readdirSync(root)
    .filter((name) => name.endsWith('.ts'))
    .map((name) => readFileSync(join(root, name), 'utf8'));
  const named = MODULE_OPTIONS.flags.filter(({ name }) =>
    sources.some((text) => text.includes(`'${name}'`)),
  );
  t.strictSame(named, []);
});
