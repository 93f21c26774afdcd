/** Without Linux's /proc, a socket in a deep folder is reached through a temporary link. */
import { once } from 'node:events';
import { existsSync, lstatSync, mkdirSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { dirname, join } from 'node:path';
import t from 'tap';
import { withSocketPath } from '#runtime/files/socket-path.js';

t.test('a socket whose path is too long is created in its folder, and reached', async (t) => {
  const folder = join(t.testdir(), 'deep '.repeat(30));
  mkdirSync(folder);
  const server = createServer((socket) => socket.end());
  t.teardown(() => server.close());
  const address = withSocketPath(folder, 'a.sock', (path) => {
    server.listen({ path });
    return path;
  });
  t.ok(lstatSync(join(folder, 'a.sock')).isSocket());
  t.notOk(existsSync(dirname(dirname(address))), 'the link is removed');
  const socket = withSocketPath(folder, 'a.sock', (path) => connect({ path }));
  await t.resolves(once(socket.resume(), 'end'));
});

t.test('a socket whose path fits is addressed directly', async (t) => {
  t.equal(withSocketPath('/var/lib/halos', 'a.sock', String), '/var/lib/halos/a.sock');
});
