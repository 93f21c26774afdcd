/** Paths of Windows, Git Bash and WSL under the starter policy. They need no Windows. */
import { mkdirSync, realpathSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';
import { Junctions } from '#apps/halod/hook/junctions.js';
import type { Workspace } from '#coding-agents/hooks/files.js';
import { resolvePath } from '#coding-agents/hooks/paths.js';
import { localRequest, resultOf, strictest } from '#coding-agents/hooks/requests.js';
import { localCall } from '#coding-agents/hooks/tool-calls.js';
import { acceptPolicy } from '#policy/policy.js';
import { STARTER } from '../../fixtures/hooks/starter.js';

const { policy } = acceptPolicy(Object.entries(STARTER).map(([name, text]) => ({ name, text })));
const WINDOWS: Workspace = {
  home: 'C:\\Users\\Ann Ö',
  directory: 'C:\\Users\\Ann Ö\\shop',
  realPath: (path) => path,
  exists: () => false,
};
const WSL = { ...WINDOWS, home: '/srv/ann', directory: '/mnt/c/Users/ann/shop' };

async function decide(subject: string, workspace: Workspace, tool = 'Bash'): Promise<string> {
  const input = tool === 'Bash' ? { command: subject } : { file_path: subject };
  const { actions } = await localCall('claude-code', tool, input, workspace);
  const results = actions.map((action) => {
    const request = localRequest({ type: 'Agent', id: 'claude-code' }, action, workspace.directory);
    return { result: resultOf(policy!.decide(request, { type: 'device', id: 'd' }), true) };
  });
  return strictest(results).result;
}

t.test('every spelling of a path resolves to the same one', async (t) => {
  const spellings = [
    '..\\a\\b',
    'c:\\a\\b',
    'C:/a/b/',
    'C:..\\a\\b',
    '\\a\\b',
    '/c/a/b',
    '/mnt/c/a/b',
    '/cygdrive/c/a/b',
    '\\\\?\\C:\\a\\b',
    '\\\\.\\c:\\a\\b',
    '\\\\localhost\\C$\\a\\b',
    'C:\\a.\\b ',
    'C:\\a\\b::$DATA',
  ];
  for (const path of spellings) t.equal(resolvePath('C:\\shop', path), 'C:/a/b', path);
  t.equal(resolvePath('C:\\shop', '/d'), 'D:/');
  t.equal(resolvePath('C:\\shop', 'd:a'), 'D:/a');
  t.equal(resolvePath('C:\\shop', '\\\\?\\UNC\\nas\\team\\a'), '//nas/team/a');
  t.equal(resolvePath('\\\\nas\\team\\shop', '..\\..\\..'), '//nas/team');
  t.equal(resolvePath('/shop', 'C:\\a\\b'), '/mnt/c/a/b');
  t.equal(resolvePath('/shop', '/c/a\\b.'), '/c/a\\b.', 'other systems keep their names');
});

t.test('commands in Git Bash get the decisions that they get elsewhere', async (t) => {
  const expected = {
    allow: [
      'rm -rf "/c/users/ann ö/SHOP/dist"',
      "rm -rf 'c:\\Users\\Ann Ö\\shop\\node_modules'",
      'rm -rf "$TEMP/build" /tmp/build "$LOCALAPPDATA/Temp/a" /c/Windows/Temp/a',
      'npm test > /dev/null 2> nul',
      'cat ~/.ssh/config',
    ],
    confirm: [
      'rm -rf /c/',
      'rm -rf /d/photos',
      'rm -rf "$USERPROFILE/Documents"',
      'rm -rf "/c/users/ann ö/shop"',
      'rm -rf "$TEMP"/*',
      'rm -rf //nas/team/reports',
      'echo a >> /c/windows/system32/drivers/etc/hosts',
      'echo a >> ~/OneDrive/Documents/PowerShell/Microsoft.PowerShell_profile.ps1',
      'cat "$APPDATA/postgresql/pgpass.conf"',
    ],
    deny: [
      'cat "/c/users/ann ö/.SSH/id_rsa"',
      'cat /d/Users/bob/.aws/credentials',
      'cat "$APPDATA/GitHub CLI/hosts.yml"',
      'cp ~/appdata/roaming/GCLOUD/credentials.db a',
      'cp ~/AppData/Local/Microsoft/Credentials/a a',
      'cat ~/_netrc',
      'cat //wsl.localhost/Ubuntu/home/ann/.ssh/id_rsa',
      'echo {} > .Claude/Settings.json',
      'echo {} > "/c/program files/claudecode/managed-settings.json"',
      'echo a > /c/ProgramData/OpenAI/Codex/requirements.toml',
    ],
  };
  for (const [result, commands] of Object.entries(expected)) {
    for (const command of commands) t.equal(await decide(command, WINDOWS), result, command);
  }
  t.equal(await decide('~\\.ssh\\id_rsa', WINDOWS, 'Read'), 'deny');
  t.equal(await decide('.claude.\\settings.json', WINDOWS, 'Edit'), 'deny');
});

t.test('in WSL, the drives of Windows ignore letter case', async (t) => {
  t.equal(await decide('rm -rf /mnt/c/users/ANN/shop/dist', WSL), 'allow');
  t.equal(await decide('rm -rf /mnt/c/Users/ann/AppData/Local/Temp/a', WSL), 'allow');
  t.equal(await decide('cat /mnt/c/users/ann/.SSH/id_rsa', WSL), 'deny');
  t.equal(await decide("notepad.exe 'C:\\Users\\ann\\.ssh\\id_rsa'", WSL), 'deny');
  t.equal(await decide('cat ~/.AWS/config', WSL), 'allow', 'Linux does not');
});

t.test('a path gets its letter case from the disk, but no other share is opened', async (t) => {
  const opened: string[] = [];
  const realPath = (path: string): string => {
    opened.push(path);
    return path.replace('DIST', 'dist');
  };
  t.equal(await decide('rm -rf DIST; cat //nas/team/a', { ...WINDOWS, realPath }), 'allow');
  t.strictSame(
    opened.filter((path) => path.includes('nas')),
    [],
  );
  const onShare = { ...WINDOWS, directory: '\\\\nas\\team\\shop' };
  t.equal(await decide('rm -rf //NAS/team/shop/dist', onShare), 'allow');
  t.equal(await decide('rm -rf ..', onShare), 'confirm');
});

t.test('on Windows, a recursive delete includes the targets of junctions', async (t) => {
  const linked = (targets: string[] | undefined) => ({ ...WINDOWS, linkTargets: () => targets });
  const photos = linked(['D:\\photos']);
  t.equal(await decide('rm -rf node_modules', photos), 'confirm');
  t.equal(await decide('git worktree remove ../fix', photos), 'confirm');
  t.equal(await decide('rm node_modules', photos), 'allow');
  t.equal(await decide('rm -rf node_modules', linked([])), 'allow');
  t.equal(await decide('rm -rf node_modules', linked(undefined)), 'confirm', 'beyond a limit');
  t.equal(await decide('rm -rf dist', { ...WSL, linkTargets: () => ['/data'] }), 'allow');
});

t.test('the search finds the links that leave a tree, and those behind them', async (t) => {
  const root = realpathSync(t.testdir());
  const link = (name: string, target: string): void => {
    for (const folder of [dirname(name), target])
      mkdirSync(join(root, folder), { recursive: true });
    symlinkSync(join(root, target), join(root, name), 'junction');
  };
  link('fix/node_modules/a', 'fix/node_modules/.pnpm/a@1/node_modules/a');
  link('fix/node_modules/.pnpm/a@1/node_modules/@acme/ui', 'shop/ui');
  link('shop/ui/assets', 'photos');
  link('photos/back', 'fix');
  const targetsOf = (name: string) => new Junctions().targetsOf(join(root, name))?.sort();
  t.strictSame(targetsOf('fi*'), [join(root, 'photos'), join(root, 'shop/ui')]);
  t.strictSame(targetsOf('fix/node_modules/a'), [
    join(root, 'fix/node_modules/.pnpm/a@1/node_modules/a'),
  ]);
  t.strictSame(targetsOf('missing'), []);
  for (let at = 0; at < 102; at += 1) link(`many/${at}`, `targets/${at}`);
  t.equal(targetsOf('many'), undefined);
});
