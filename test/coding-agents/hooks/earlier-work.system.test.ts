/** Which deletes and overwrites lose work, in a real repository. */
import { mkdirSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';
import { bodyOf } from '#apps/halod/hook/event.js';
import { requirePrograms } from '../../fixtures/installed.js';
import { mustRunSync } from '../../fixtures/programs/child.js';

t.test('only files from before the session that Git cannot restore count as work', async (t) => {
  if (!requirePrograms(t, 'git')) return;
  const home = t.testdir({ 'transcript.jsonl': '', project: {} });
  const cwd = join(home, 'project');
  const environment = { PATH: process.env['PATH'], HOME: home };
  const git = (...args: string[]) => mustRunSync('git', args, { cwd, env: environment });
  const write = (text: string, ageSeconds: number, ...names: string[]): void => {
    for (const path of names.map((name) => join(cwd, name))) {
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, text);
      const at = Date.now() / 1000 - ageSeconds;
      utimesSync(path, at, at);
    }
  };
  write('ignored\n', 600, '.gitignore', 'clean/a', 'edited/a', 'mixed/a');
  git('init', '-q');
  git('add', '.');
  git('-c', 'user.name=a', '-c', 'user.email=a@example.com', 'commit', '-qm', 'a');
  write(
    'old',
    600,
    'edited/a',
    'drafts/deep/é [1].md',
    'ignored/deep/a',
    'clean/ignored/a',
    '../notes',
  );
  write('new', -1, 'mixed/scratch', 'drafts/scratch');
  symlinkSync('edited/a', join(cwd, 'link'));
  const loses = async (command: string, transcript = 'transcript.jsonl'): Promise<boolean> => {
    const event = {
      session_id: 's',
      transcript_path: join(home, transcript),
      cwd,
      tool_name: 'Bash',
      tool_input: { command },
    };
    const source = { client: 'claude-code', home, environment, gatewayServers: [] } as const;
    const { actions } = await bodyOf(JSON.stringify(event), source);
    return actions.some(({ discardsWork }) => discardsWork);
  };
  const pairs = [
    ['rm edited/a', 'rm clean/a'],
    ['rm -r edited', 'rm -r clean mixed'],
    ['rm -r drafts', 'rm drafts/scratch'],
    ['rm "drafts/deep/é [1].md"', 'rm drafts/deep/missing'],
    ['rm drafts/*/*.m?', 'rm drafts/*/*.txt'],
    ['rm -r ignored/deep', 'rm ignored/deep'],
    ['echo > link', 'rm link'],
    ['cp clean/a edited', 'cp edited/a clean'],
    ['echo > ~/notes', 'echo > ~/new'],
  ] as const;
  for (const [lost, kept] of pairs) {
    t.equal(await loses(lost), true, lost);
    t.equal(await loses(kept), false, kept);
  }
  t.equal(await loses('rm edited/a', 'missing'), true, 'an unknown session has just begun');
});
