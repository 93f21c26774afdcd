/**
 * Copies the HTTP server's native binaries listed in `native-files.sha256` into `dist/src/native`.
 * Their package holds 250 MB for all platforms; a Halos installation ships only these known files.
 * Then deletes from that package the files that neither an installed Halos nor this machine's Node
 * can load.
 */
import { createHash } from 'node:crypto';
import { copyFile, link, mkdir, readdir, readFile, rename, rm } from 'node:fs/promises';

const FROM = 'node_modules/uWebSockets.js';
const TO = 'dist/src/native';

const digestOf = async (path) =>
  createHash('sha256')
    .update(await readFile(path).catch(() => ''))
    .digest('hex');

await mkdir(TO, { recursive: true });
await copyFile(`${FROM}/LICENSE`, `${TO}/LICENSE`);
const { platform, arch, versions } = process;
const needed = new Set([`uws_${platform}_${arch}_${versions.modules}.node`]);
const list = await readFile('scripts/native-files.sha256', 'utf8');
for (const line of list.trim().split('\n')) {
  const [digest, name] = line.split(/\s+/);
  needed.add(name);
  const from = `${FROM}/${name}`;
  const to = `${TO}/${name}`;
  if ((await digestOf(to)) === digest) continue;
  if ((await digestOf(from)) !== digest)
    throw new Error(`${from} does not match its expected checksum`);
  // Replaced by rename, so a running server keeps the file it has loaded. A hard link saves disk
  // space.
  await link(from, `${to}.new`).catch(() => copyFile(from, `${to}.new`));
  await rename(`${to}.new`, to);
}
for (const name of await readdir(FROM)) {
  if (name.endsWith('.node') && !needed.has(name)) await rm(`${FROM}/${name}`, { force: true });
}
