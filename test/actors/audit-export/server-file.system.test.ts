/** The content of a file sink, with the file backend. */
import { statSync } from 'node:fs';
import t from 'tap';
import { matches } from '../../fixtures/match.js';
import type { HaloServer } from '../../fixtures/programs/halo-server.js';
import { act } from './fixtures/chained-acts.js';
import { allWritten, lines, open } from './fixtures/file-sink-site.js';

/** The chain as it is exported, without the checkpoint that the export adds. */
async function exported(server: HaloServer): Promise<string[]> {
  const { text } = await server.admin('GET', '/api/v1/audit/export');
  return text.split('\n').slice(0, -2);
}

t.test('the file matches the chain byte for byte and has mode 0600', async (t) => {
  const site = open(t);
  const server = await site.start();
  await act(server, 20);
  // An export can contain its own event, so it precedes the wait for the sink.
  const chain = await exported(server);
  await allWritten(server);
  t.strictSame(lines(site.path).slice(0, chain.length), chain);
  t.equal(statSync(site.path).mode & 0o777, 0o600);
  const { json } = await server.admin('GET', '/api/v1/audit/sinks');
  matches(t, json.items[0], { name: 'archive', type: 'file', lastError: null });
  t.match(json.items[0].leader, /^rep_/, 'the file backend holds every lease');
});
