import { closeSync, constants, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { LogLines } from '#runtime/log/log-lines.js';
import { systemClock } from '#runtime/time/clock.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { matches } from '../fixtures/match.js';
import { mustRunSync, start } from '../fixtures/programs/child.js';
import { until } from '../fixtures/replicas/toy-actor.js';

keepAlive(t);

/** A reader that accepts only as many bytes as the test allows. */
class Reader {
  room = 0;
  text = '';
  error: string | undefined;

  readonly writeNow = (bytes: Uint8Array): number => {
    if (this.error !== undefined) throw Object.assign(new Error('no'), { code: this.error });
    if (this.room === 0) throw Object.assign(new Error('full'), { code: 'EAGAIN' });
    const taken = bytes.subarray(0, this.room);
    this.room -= taken.length;
    this.text += Buffer.from(taken).toString();
    return taken.length;
  };
}

function open(reader: Reader): {
  lines: LogLines;
  counts: { dropped: number; reported: number[] };
} {
  const counts = { dropped: 0, reported: [] as number[] };
  const count = (): void => {
    counts.dropped += 1;
  };
  const lines = new LogLines(systemClock, count, (n) => counts.reported.push(n), reader.writeNow);
  return { lines, counts };
}

t.test('lines are buffered intact and in order for a stalled reader', async (t) => {
  const reader = new Reader();
  const { lines, counts } = open(reader);
  reader.room = 4;
  for (const line of ['first\n', 'second\n', 'third\n']) lines.write(line);
  lines.send();
  t.equal(reader.text, 'firs', 'only what fit');
  reader.room = 5;
  await until(() => reader.room === 0);
  reader.room = 100;
  await until(() => reader.text.endsWith('third\n'));
  t.equal(reader.text, 'first\nsecond\nthird\n');
  t.strictSame(counts, { dropped: 0, reported: [] });
});

t.test('the lines of one turn share writes that a pipe takes whole', async (t) => {
  const sizes: number[] = [];
  const writeNow = ({ length }: Uint8Array): number => {
    sizes.push(length);
    return length;
  };
  const lines = new LogLines(systemClock, () => undefined, undefined, writeNow);
  for (let count = 0; count < 10; count += 1) lines.write(`${'x'.repeat(999)}\n`);
  await Promise.resolve();
  t.strictSame(sizes, [4_000, 4_000, 2_000]);
});

t.test('lines beyond one mebibyte are dropped, counted and reported', async (t) => {
  const reader = new Reader();
  const { lines, counts } = open(reader);
  const line = `${'x'.repeat(1_023)}\n`;
  for (let count = 0; count < 1_030; count += 1) lines.write(line);
  t.strictSame(counts, { dropped: 6, reported: [] });
  reader.room = Number.MAX_SAFE_INTEGER;
  await until(() => counts.reported.length > 0);
  t.strictSame(counts, { dropped: 6, reported: [6] });
  t.equal(reader.text.length, 1_048_576);
  lines.write('again\n');
  lines.send();
  t.match(reader.text, /again\n$/, 'writing resumes');
});

t.test('a closed reader loses the lines but causes no other failure', async (t) => {
  const reader = new Reader();
  const { lines, counts } = open(reader);
  reader.error = 'EPIPE';
  for (let count = 0; count < 3; count += 1) lines.write('lost\n');
  lines.send();
  t.strictSame(counts, { dropped: 3, reported: [] });
});

t.test('a flush waits for an active reader, but only briefly for a stalled one', async (t) => {
  const reader = new Reader();
  const { lines } = open(reader);
  lines.write('last words\n');
  const beganMs = systemClock.monotonicMs();
  lines.flush();
  const tookMs = systemClock.monotonicMs() - beganMs;
  t.ok(tookMs >= 450 && tookMs < 3_000, `given up after ${tookMs} ms`);
  reader.room = 100;
  lines.flush();
  t.equal(reader.text, 'last words\n');
});

t.test('a process with an unread pipe runs to the end with its first lines intact', async (t) => {
  const path = join(t.testdir(), 'pipe');
  mustRunSync('mkfifo', [path]);
  // Opened read-write, a pipe opens immediately and stays open without a reader.
  const pipe = openSync(path, constants.O_RDWR);
  t.teardown(() => closeSync(pipe));
  const program = fileURLToPath(new URL('./fixtures/log-writer.js', import.meta.url));
  const child = start(t, process.execPath, [program], { stdio: ['ignore', pipe, 'pipe'] });
  const { code, err } = await child.ended();
  t.equal(code, 5);
  const dropped = Number(/^dropped (\d+) of 8000\n$/.exec(err)?.[1]);
  t.ok(dropped > 5_000 && dropped < 8_000, `${dropped} of two threads, counted together`);
  const bytes = Buffer.alloc(4_096);
  const first = bytes.subarray(0, readSync(pipe, bytes)).toString();
  matches(t, JSON.parse(first.slice(0, first.indexOf('\n'))), { msg: 'A line.' });
});
