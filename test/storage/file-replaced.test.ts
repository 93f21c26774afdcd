/** Atomic file replacement, for each kind of existing target. */
import {
  closeSync,
  constants,
  lstatSync,
  openSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { removeReplaced, replaceFile } from '#runtime/files/atomic-file.js';
import { rejectsWith } from '../fixtures/match.js';
import { mustRunSync } from '../fixtures/programs/child.js';
import { appliesHere } from '../fixtures/restricted.js';

async function write(path: string, text: string): Promise<void> {
  const file = await replaceFile(path, 0o600);
  await file.write(text);
  await file.keep();
}

t.test('a file is replaced atomically, and a link still points to it', async (t) => {
  const folder = t.testdir({ kept: 'old', links: {} });
  const path = join(folder, 'kept');
  const link = join(folder, 'links/link');
  symlinkSync('../kept', link);
  const begun = await replaceFile(link, 0o600);
  await begun.write('half');
  t.equal(readFileSync(path, 'utf8'), 'old');
  await begun.drop();
  await write(link, 'new');
  t.strictSame([readFileSync(path, 'utf8'), lstatSync(link).isSymbolicLink()], ['new', true]);
  await removeReplaced(link);
  await write(link, 'made');
  t.equal(readFileSync(path, 'utf8'), 'made', 'a dangling symlink’s target is created');
  t.strictSame(readdirSync(folder).sort(), ['kept', 'links']);
});

t.test('a link to an open descriptor is written to directly', async (t) => {
  if (!appliesHere(t, 'links to open descriptors')) return;
  const path = join(t.testdir({ log: 'before ' }), 'log');
  const log = openSync(path, 'a');
  await write(`/proc/self/fd/${log}`, 'after');
  closeSync(log);
  t.equal(readFileSync(path, 'utf8'), 'before after');
});

t.test('a pipe is written to directly, and a folder is rejected', async (t) => {
  const folder = t.testdir();
  const pipe = join(folder, 'pipe');
  mustRunSync('mkfifo', [pipe]);
  const impatient = replaceFile(pipe, 0o600, constants.O_NONBLOCK);
  await rejectsWith(t, impatient, { code: 'ENXIO' }, 'no reader');
  const read = readFile(pipe, 'utf8');
  await write(pipe, 'through');
  t.equal(await read, 'through');
  await removeReplaced(pipe);
  t.ok(lstatSync(pipe).isFIFO());
  await rejectsWith(t, replaceFile(folder, 0o600), { code: 'EISDIR' });
  writeFileSync(join(folder, 'file'), '');
  await rejectsWith(t, replaceFile(join(folder, 'file/below'), 0o600), { code: 'ENOTDIR' });
});
