/** Commands whose output goes to a closed pipe, as with `| head -1`, or to a full disk. */
import { once } from 'node:events';
import { openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { heartbeat, snapshot, startScripted } from '../../fixtures/mocks/kill-list.js';
import { Child, run, start } from '../../fixtures/programs/child.js';

const VECTORS = fileURLToPath(new URL('../../../../test/vectors/', import.meta.url));
const program = (name: string): string =>
  fileURLToPath(new URL(`../../../src/cli/${name}.js`, import.meta.url));

/** Runs a program after closing the read end of one of its outputs. */
async function unread(output: 'stdout' | 'stderr', name: string, ...args: readonly string[]) {
  const child = new Child(process.execPath, [program(name), ...args]);
  child[output].destroy();
  const { code, out, err } = await child.ended();
  return [code, output === 'stdout' ? err : out];
}

t.test('a closed output pipe does not change the exit code', async (t) => {
  const forged = join(VECTORS, 'flipped-data.jsonl');
  const noPolicy = t.testdir();
  t.strictSame(await unread('stdout', 'halo', '--help'), [0, ''], 'quietly');
  t.strictSame(await unread('stdout', 'halo-verify', forged), [10, '']);
  t.strictSame(await unread('stdout', 'halo', 'audit', 'verify', forged), [10, '']);
  t.strictSame(await unread('stdout', 'halo', 'policy', 'check', noPolicy), [1, '']);
  t.strictSame(await unread('stderr', 'halo', 'kill'), [2, '']);
  t.strictSame(await unread('stderr', 'halo-verify', 'none.jsonl'), [12, '']);
  t.strictSame(await unread('stderr', 'halo-server', 'serve', '--nonsense'), [2, '']);
});

t.test('a command fails if its output hits a full disk', async (t) => {
  const stdio = ['ignore', openSync('/dev/full', 'w'), 'pipe'] as const;
  const { code, err } = await run(process.execPath, [program('halo'), '--help'], {
    stdio: [...stdio],
  });
  t.equal(code, 1);
  t.equal(err, 'Cannot write the output: ENOSPC.\n');
});

t.test('a command with endless output exits when its reader does', async (t) => {
  const server = await startScripted();
  t.teardown(() => server.close());
  const tokenFile = join(t.testdir(), 'token');
  writeFileSync(tokenFile, 'secret', { mode: 0o600 });
  const options = ['--url', server.url, '--token-file', tokenFile];
  const child = start(t, process.execPath, [program('halo'), 'gateway', 'watch', ...options]);
  const stream = await server.connection(0);
  stream.send(snapshot(1, []));
  await once(child.stdout, 'data');
  child.stdout.destroy();
  stream.send(heartbeat(1));
  t.equal((await child.ended()).code, 0);
});
