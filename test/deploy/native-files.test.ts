/** The build ships only upstream's binaries of uWebSockets.js, and changes none of their code. */
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import t, { type Test } from 'tap';
import { bundledBinary } from '#http/front/native/library.js';
import { containing, matches } from '../fixtures/match.js';
import { runSync } from '../fixtures/programs/child.js';
import { appliesHere } from '../fixtures/restricted.js';

const PACKAGE = `linux-${process.arch}-26`;
const INSTALLED = `node_modules/@uwsjs/${PACKAGE}/uws.node`;
/** The types of the ELF sections that list imported symbols and their versions. */
const IMPORT_SECTIONS = [11, 0x6ffffffe, 0x6fffffff];

/** Runs the build's step in a checkout in which npm has installed this binary, if any. */
function copyNativeFiles(t: Test, binary?: Buffer) {
  const cwd = t.testdir({
    node_modules: {
      'uWebSockets.js': { LICENSE: '' },
      '@uwsjs': binary ? { [PACKAGE]: { 'uws.node': binary } } : {},
    },
  });
  const script = resolve('scripts/native-files.mjs');
  const { code, err } = runSync(process.execPath, [script], { cwd });
  const isShipped = existsSync(join(cwd, `dist/src/native/uws_linux_${process.arch}_147.node`));
  return { code, err, isShipped };
}

function isInImportTable(elf: Buffer, offset: number): boolean {
  const number = (at: number) => Number(elf.readBigUInt64LE(at));
  return Array.from({ length: elf.readUInt16LE(60) }, (_, index) => number(40) + 64 * index)
    .filter((header) => IMPORT_SECTIONS.includes(elf.readUInt32LE(header + 4)))
    .some(
      (header) =>
        offset >= number(header + 24) && offset < number(header + 24) + number(header + 32),
    );
}

if (appliesHere(t, 'the native binaries')) {
  const upstream = readFileSync(INSTALLED);

  t.test('upstream’s binary is shipped', async (t) => {
    t.strictSame(copyNativeFiles(t, upstream), { code: 0, err: '', isShipped: true });
  });

  t.test('a binary that differs in one bit fails the build', async (t) => {
    const changed = Buffer.from(upstream);
    changed[changed.length >> 1]! ^= 1;
    const err = containing(`${INSTALLED} is not uws_linux_`);
    matches(t, copyNativeFiles(t, changed), { code: 1, err, isShipped: false });
  });

  t.test('the build reports a binary that npm has not installed', async (t) => {
    const err = containing('so Halos uses the portable front end');
    matches(t, copyNativeFiles(t), { code: 0, err, isShipped: false });
  });

  t.test('the shipped binary differs from upstream’s only in its table of imports', async (t) => {
    const shipped = readFileSync(bundledBinary());
    t.equal(shipped.length, upstream.length);
    const changed = shipped.keys().filter((offset) => shipped[offset] !== upstream[offset]);
    t.strictSame(changed.filter((offset) => !isInImportTable(upstream, offset)).toArray(), []);
  });
}
