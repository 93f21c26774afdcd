/**
 * Downloads the binaries of uWebSockets.js that npm does not install on this machine, so that a
 * package that is packed here runs natively on any server. The build checks them. A registry mirror
 * may lack one, which is reported and is no error.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempDisposableSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { NATIVE_BINARIES, NATIVE_VERSION } from './native-binaries.mjs';

for (const { arch, packageName, installedFile } of NATIVE_BINARIES) {
  if (existsSync(installedFile)) continue;
  using downloads = mkdtempDisposableSync(join(tmpdir(), 'halos-native-'));
  const wanted = `${packageName}@${NATIVE_VERSION}`;
  // npm passes its own options to a script, so these override those of an outer `npm pack`.
  const options = [
    '--pack-destination=.',
    '--no-dry-run',
    '--no-json',
    '--prefer-offline',
    '--fetch-retries=0',
  ];
  const { status, stderr } = spawnSync('npm', ['pack', wanted, ...options], {
    cwd: downloads.path,
  });
  if (status !== 0) {
    const [, code = 'no error code'] = /npm error code (\S+)/.exec(stderr) ?? [];
    console.error(`npm cannot download ${wanted} (${code}).`);
    console.error(`On Linux ${arch}, this build uses the portable front end.`);
    continue;
  }
  mkdirSync(dirname(installedFile), { recursive: true });
  execFileSync('tar', [
    '--extract',
    `--file=${join(downloads.path, ...readdirSync(downloads.path))}`,
    `--directory=${dirname(installedFile)}`,
    '--strip-components=1',
    `package/${basename(installedFile)}`,
  ]);
}
