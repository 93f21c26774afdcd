/** Runs `journey.ts` under Wine, with the Windows builds of Node and PowerShell 7. */
import {
  closeSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t, { type Test } from 'tap';
import { requireInstalled, requirePrograms } from '#test/fixtures/installed.js';
import { run, runSync } from '#test/fixtures/programs/child.js';
import { NewSetup } from '#test/fixtures/programs/new-setup.js';
import { RELEASE_1_1, testWithRelease } from '../../server/fixtures/released-build.js';

const { WINDOWS_NODE_PROGRAM, WINDOWS_PWSH_PROGRAM } = process.env;
const JOURNEY = fileURLToPath(new URL('journey.js', import.meta.url));
/** If Wine's server crashes, its programs never exit. This ends them in time to print the log. */
const RUN_MS_MAX = 500_000;

const inWine = (path: string): string => `Z:${path.replaceAll('/', '\\')}`;

/** Returns a function that runs the journey in a new Wine prefix. */
async function startWine(t: Test): Promise<(t: Test, ...args: string[]) => Promise<void>> {
  const home = mkdtempSync(join(tmpdir(), 'halos-wine-'));
  const drive = join(home, 'prefix/drive_c');
  const env = {
    PATH: process.env['PATH'],
    HOME: home,
    LANG: 'C.UTF-8',
    TAP_TIMEOUT: '0',
    WINEDEBUG: '-all',
    // Wine starts its desktop on demand, which then keeps the pipes of that program open.
    WINEDLLOVERRIDES: 'explorer.exe=',
    WINEPATH: inWine(dirname(WINDOWS_PWSH_PROGRAM!)),
    WINEPREFIX: dirname(drive),
  };
  t.teardown(() => {
    for (const option of ['--kill', '--wait']) runSync('wineserver', [option], { env });
    rmSync(home, { recursive: true });
  });
  const wine = async (t: Test, args: string[], variables = {}): Promise<void> => {
    // Windows Node cannot write to a Unix pipe. Wine's server may still have the file open from an
    // earlier run, and would overwrite other lines unless every writer appends.
    const logFile = join(home, 'log');
    writeFileSync(logFile, '');
    const log = openSync(logFile, 'a');
    const { code } = await run('wine', args, {
      env: { ...env, ...variables },
      cwd: home,
      stdio: ['ignore', log, log],
      timeout: RUN_MS_MAX,
      killSignal: 'SIGKILL',
    });
    closeSync(log);
    t.comment(await readFile(logFile, 'utf8'));
    t.equal(code, 0);
  };
  // Wine would offer to download its own .NET and browser.
  await wine(t, ['winecfg', '-v', 'win10'], { WINEDLLOVERRIDES: 'mscoree,mshtml,explorer.exe=' });
  // Wine's `powershell.exe` is a stub.
  rmSync(join(drive, 'windows/system32/WindowsPowerShell'), { recursive: true });
  const node = join(drive, 'Program Files/nodejs/node.exe');
  mkdirSync(dirname(node));
  copyFileSync(WINDOWS_NODE_PROGRAM!, node);
  return (t, ...args) => wine(t, [node, inWine(JOURNEY), ...args]);
}

const isInstalled = !!WINDOWS_NODE_PROGRAM && !!WINDOWS_PWSH_PROGRAM;
if (
  requirePrograms(t, 'wine', 'wineserver') &&
  requireInstalled(t, 'Node and pwsh for Windows', isInstalled)
) {
  const journey = await startWine(t);
  testWithRelease(t, RELEASE_1_1, 'the journey passes, and repairs an older setup', (t, server) =>
    journey(t, '--older', inWine(join(dirname(server), 'halod.js'))),
  );
  t.test('it passes with a real server', async (t) => {
    const site = await NewSetup.init(t, ['anthropic', 'openai']);
    site.edit('halos/policy/halos.yaml', (text) => text.replace('mode: observe', 'mode: enforce'));
    await site.up(['--listen', '127.0.0.1:0', '--gateway-listen', '127.0.0.1:0']);
    const { token } = await site.admin('POST', '/enrollment-tokens', { user: 'ann' });
    await journey(t, '--url', site.ready.url, '--token', token);
  });
}
