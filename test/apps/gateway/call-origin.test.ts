/** The client, repository and prompt in a model call's headers. */
import type { IncomingMessage } from 'node:http';
import t from 'tap';
import { originOf } from '#apps/gateway/calls/call-origin.js';

const origin = (headers: Record<string, string>) => originOf({ headers } as IncomingMessage);
const turn = (workspaces: unknown) => ({
  'x-codex-turn-metadata': JSON.stringify({ root_turn_id: 'turn', workspaces }),
});
const remotes = (urls: unknown) => turn({ '/src/shop': { associated_remote_urls: urls } });

t.test('a coding agent is named with its version, whatever its front end', async (t) => {
  for (const [userAgent, client] of [
    ['claude-cli/2.1.358 (external, sdk-cli)', 'claude-code/2.1.358'],
    ['codex_exec/0.177.3 (Debian 12; x86_64) xterm/1.2.3', 'codex/0.177.3'],
    ['Codex Desktop/0.178.0-alpha.4 (Mac OS 15.1.0)', 'codex/0.178.0-alpha.4'],
    ['claude-cli/=cmd()', 'claude-code'],
    ['curl/8.1.0', undefined],
  ] as const) {
    t.equal(origin({ 'user-agent': userAgent }).client, client);
  }
});

t.test('Codex’s repository is its origin, without credentials', async (t) => {
  const urls = { fork: 'git@github.com:ann/shop', origin: 'https://a:b@github.com/acme/shop.git' };
  t.strictSame(origin(remotes(urls)), {
    client: 'codex',
    repository: 'github.com/acme/shop',
    promptId: 'turn',
  });
  t.equal(origin(remotes({ fork: urls.fork })).repository, 'github.com/ann/shop');
  for (const headers of [
    remotes({ origin: '/src/copy' }),
    remotes({ origin: 7 }),
    remotes(null),
    turn([null]),
    { 'x-codex-turn-metadata': '{' },
  ]) {
    t.equal(origin(headers).repository, undefined);
  }
});

t.test('any client can name its repository', async (t) => {
  for (const name of ['github.com/acme/shop', 'https://ci:token@github.com/Acme/shop.git']) {
    t.equal(origin({ 'x-halo-repository': name }).repository, 'github.com/acme/shop');
  }
});
