/** Atomic file replacement, for each kind of existing target. */
import { execFileSync } from 'node:child_process';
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
import { removeReplaced, replaceFile } from '../../src/storage/file/directory/atomic-file.js';
import { rejectsWith } from '../fixtures/match.js';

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
  t.same([readFileSync(path, 'utf8'), lstatSync(link).isSymbolicLink()], ['new', true]);
  await removeReplaced(link);
  await write(link, 'made');
  t.equal(readFileSync(path, 'utf8'), 'made', 'a dangling symlink’s target is created');
  t.same(readdirSync(folder).sort(), ['kept', 'links']);
});

t.test('pipes and open descriptors are written to directly', async (t) => {
  const folder = t.testdir({ log: 'before ' });
  const pipe = join(folder, 'pipe');
  execFileSync('mkfifo', [pipe]);
  const impatient = replaceFile(pipe, 0o600, constants.O_NONBLOCK);
  await rejectsWith(t, impatient, { code: 'ENXIO' }, 'no reader');
  const read = readFile(pipe, 'utf8');
  await write(pipe, 'through');
  t.equal(await read, 'through');
  await removeReplaced(pipe);
  t.ok(lstatSync(pipe).isFIFO());
  const log = openSync(join(folder, 'log'), 'a');
  await write(`/proc/self/fd/${log}`, 'after');
  closeSync(log);
  t.equal(readFileSync(join(folder, 'log'), 'utf8'), 'before after');
  await rejectsWith(t, replaceFile(folder, 0o600), { code: 'EISDIR' });
  writeFileSync(join(folder, 'file'), '');
  await rejectsWith(t, replaceFile(join(folder, 'file/below'), 0o600), { code: 'ENOTDIR' });
});
