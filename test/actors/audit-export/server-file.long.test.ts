/** Torn lines and renamed files on a real server. `sinks.test.ts` covers both in process. */
import { appendFileSync, renameSync } from 'node:fs';
import t from 'tap';
import { act } from './fixtures/chained-acts.js';
import { allWritten, lines, open } from './fixtures/file-sink-site.js';

const upTo = (seq: number): number[] => Array.from({ length: seq + 1 }, (_, index) => index);

function seqs(path: string): number[] {
  return lines(path).map((line) => (JSON.parse(line) as { seq: number }).seq);
}

t.test('a line torn by a crash is truncated, and nothing is lost', async (t) => {
  const site = open(t);
  const first = await site.start();
  await act(first, 10);
  await allWritten(first);
  await first.stop('SIGKILL');
  appendFileSync(site.path, (lines(site.path).at(-1) ?? '').slice(0, 100));
  const second = await site.start();
  await act(second, 10, 50);
  await allWritten(second);
  const all = seqs(site.path);
  t.strictSame(all, upTo(all.length - 1));
});

t.test('a running server continues in a new file after log rotation', async (t) => {
  const site = open(t);
  const server = await site.start();
  await act(server, 5);
  await allWritten(server);
  renameSync(site.path, `${site.path}.1`);
  await act(server, 5, 50);
  await allWritten(server);
  const all = [...seqs(`${site.path}.1`), ...seqs(site.path)];
  t.strictSame(all, upTo(all.length - 1));
  t.ok(seqs(site.path).length >= 5);
});
