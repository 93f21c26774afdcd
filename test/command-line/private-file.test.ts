/** A secret file is durable only if its content is synced before its name, and then its name. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import t from 'tap';

const MODULE = new URL('../../src/command-line/private-file.js', import.meta.url).href;

/** In a process of its own, because `fsync` must be replaced before the module loads. */
function syncsOf(call: string, path: string): string[] {
  const script = `
    import { randomBytes } from 'node:crypto';
    import fs from 'node:fs';
    import { syncBuiltinESMExports } from 'node:module';
    const [path, random, { fsync }] = [process.argv[1], { bytes: randomBytes }, fs];
    fs.fsync = (fd, done) => {
      console.log(fs.fstatSync(fd).isDirectory() ? 'directory' : 'file', fs.existsSync(path));
      fsync(fd, done);
    };
    syncBuiltinESMExports();
    await (await import('${MODULE}')).${call};`;
  const args = ['--input-type=module', '--eval', script, path];
  return execFileSync(process.execPath, args, { encoding: 'utf8' }).trim().split('\n');
}

t.test('the content is synced before the file appears, and the directory afterward', async (t) => {
  const folder = t.testdir();
  const expected = ['file false', 'directory true'];
  t.strictSame(
    syncsOf(`readOrCreatePrivateFile(path, () => 'a', random)`, join(folder, 'a')),
    expected,
  );
  t.strictSame(syncsOf(`replacePrivateFile(path, 'b', random)`, join(folder, 'b')), expected);
});
