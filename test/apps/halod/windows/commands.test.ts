/** The commands that setup writes on Windows, and how the hook blocks a call there. */
import { Readable } from 'node:stream';
import t from 'tap';
import type { Target } from '#coding-agents/parts/setup.js';
import { commandLine, stateDirectoryOf, tokenLine } from '#coding-agents/settings/command-line.js';
import { matches } from '#test/fixtures/match.js';
import { enrolledAt, serve } from '../fixtures/scripted-server.js';

const TARGET: Pick<Target, 'isWindows' | 'home' | 'agent'> = {
  isWindows: true,
  home: '',
  agent: 'codex',
};

const wordsOf = (home: string): string[] => [
  'C:\\Program Files\\nodejs\\node.exe',
  `${home}\\halod.js`,
  'hook',
  'a,b',
  '--state-dir',
  `${home}\\.halod`,
];

t.test('a hook begins without a quote, and a helper quotes whole words', async (t) => {
  const words = wordsOf('C:\\Users\\Zoë B');
  const rest = '"C:/Users/Zoë B/halod.js" hook "a,b" --state-dir "C:/Users/Zoë B/.halod"';
  t.equal(commandLine(words, TARGET), `C:/"Program Files"/nodejs/node.exe ${rest}`);
  t.equal(tokenLine(words, TARGET), `"C:/Program Files/nodejs/node.exe" ${rest}`);
});

t.test('the state directory is read back from both forms', async (t) => {
  for (const home of ['C:\\ann', "C:\\O'Neil 李", 'C:\\$ann', '\\\\server\\homes\\a b']) {
    const path = `${home.replaceAll('\\', '/')}/.halod`;
    for (const line of [commandLine, tokenLine]) {
      t.strictSame(stateDirectoryOf(line(wordsOf(home), TARGET)), { path, isInHome: false });
    }
  }
});

t.test('a failure of the hook is a denial in ASCII, which needs no exit code', async (t) => {
  const url = await serve(t, (_, response) => response.writeHead(400).end());
  const halod = enrolledAt(t.testdir(), url);
  const hook = (platform: NodeJS.Platform) =>
    halod(['hook', 'codex', '--ca-file', 'Zoë.pem'], {
      platform,
      input: () => Readable.from([JSON.stringify(event)]),
    });
  const event = {
    session_id: 's',
    cwd: t.testdirName,
    tool_name: 'Bash',
    tool_input: { command: 'ls' },
  };
  matches(t, await hook('linux'), { exitCode: 2, out: '', err: /^Halos blocked this call/ });
  const { exitCode, out } = await hook('win32');
  t.equal(exitCode, 0);
  t.match(out, /^[ -~]+\n$/);
  matches(t, JSON.parse(out).hookSpecificOutput, {
    permissionDecision: 'deny',
    permissionDecisionReason: /^Halos blocked this call.*Zoë/,
  });
});
