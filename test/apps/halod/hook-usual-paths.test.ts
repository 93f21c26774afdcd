/** The starter policy protects settings and credentials wherever they are. No command is run. */

import { mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { bodyOf } from '#apps/halod/hook/event.js';
import { usualPathFinder } from '#apps/halod/hook/usual-paths.js';
import { requestsOf } from '#apps/server/hooks/facts.js';
import { acceptPolicy } from '#policy/policy.js';
import { reported } from '#policy/verdict.js';
import { STARTER } from '../../fixtures/hooks/starter.js';

const SETTINGS = 'protect-agent-settings';
const CREDENTIALS = 'protect-credentials';
const { policy } = acceptPolicy(Object.entries(STARTER).map(([name, text]) => ({ name, text })));

/** `links` and `variables` have paths in the home directory. The project is `~/dotfiles`. */
function homeWith(t: Test, links: Record<string, string>, variables: Record<string, string> = {}) {
  const home = realpathSync(t.testdir());
  const cwd = join(home, 'dotfiles');
  mkdirSync(join(cwd, '.git'), { recursive: true });
  for (const [link, target] of Object.entries(links)) {
    mkdirSync(dirname(join(home, link)), { recursive: true });
    mkdirSync(join(home, target.endsWith('/') ? target : dirname(target)), { recursive: true });
    if (!target.endsWith('/')) writeFileSync(join(home, target), '');
    symlinkSync(join(home, target), join(home, link));
  }
  const entries = Object.entries(variables).map(([name, path]) => [name, join(home, path)]);
  const source = {
    client: 'claude-code',
    home,
    environment: Object.fromEntries(entries),
    gatewayServers: [],
    state: { path: join(home, 'state') },
  } as const;
  /** Each row is a command or a file to edit, and the rules that stop it. */
  return async (rows: readonly (readonly [string, ...string[]])[]): Promise<void> => {
    for (const [text, ...expected] of rows) {
      const tool = text.includes(' ')
        ? { tool_name: 'Bash', tool_input: { command: text } }
        : { tool_name: 'Edit', tool_input: { file_path: text } };
      const body = await bodyOf(JSON.stringify({ session_id: 's', cwd, ...tool }), source);
      const { requests } = requestsOf({ type: 'Agent', id: 'claude-code' }, body);
      const reasons = requests
        .map((request) => reported(policy!.decide(request, { type: 'device', id: 'd' })))
        .flatMap(({ decision, reasons }) => (decision === 'allow' ? [] : reasons));
      t.strictSame([...new Set(reasons)], expected, text);
    }
  };
}

t.test('rules follow the variables that move a settings directory', (t) =>
  homeWith(
    t,
    {},
    { CLAUDE_CONFIG_DIR: 'work/claude', CODEX_HOME: 'work/codex' },
  )([
    ['~/work/claude/settings.json', SETTINGS],
    ['~/work/claude/.claude.json', SETTINGS],
    ['~/work/codex/config.toml', SETTINGS],
    ['~/.claude/settings.json', SETTINGS],
    ['echo {} > "$CLAUDE_CONFIG_DIR/settings.json"', SETTINGS],
    ['cd $CODEX_HOME && touch hooks.json', SETTINGS],
    ['mv ~/work/codex ~/work/old', SETTINGS],
    ['cat ~/work/claude/.credentials.json', CREDENTIALS],
    ['cat $CODEX_HOME/auth.json', CREDENTIALS],
    ['cat ~/state/device.json', 'protect-halos-files'],
    ['cat ~/work/claude/settings.json'],
    ['~/work/claude/commands/review.md'],
    ['~/work/claude-notes/settings.json'],
    ['~/work/codex/worktrees/a/config.toml'],
    ['mkdir -p "$CODEX_HOME"'],
  ]),
);

t.test('rules follow links from the usual place to the real file', (t) =>
  homeWith(t, {
    '.claude/settings.json': 'dotfiles/claude.json',
    '.claude/skills': 'dotfiles/skills/',
    '.codex': 'dotfiles/codex/',
    'dotfiles/codex/auth.json': 'vault/login',
    '.aws': 'vault/amazon/',
    '.ssh/id_work': 'vault/work',
    '.ssh/config': 'dotfiles/ssh-config',
    'dotfiles/.mcp.json': 'dotfiles/shared/servers.json',
  })([
    ['claude.json', SETTINGS],
    ['codex/config.toml', SETTINGS],
    ['shared/servers.json', SETTINGS],
    ['cat ~/vault/login', CREDENTIALS],
    ['cat ~/vault/amazon/credentials', CREDENTIALS],
    ['cat ~/vault/work', CREDENTIALS],
    ['cat ssh-config claude.json'],
    ['ls ~/vault/amazon'],
    ['skills/settings.json'],
    ['rm -rf codex/tmp'],
    ['git add .'],
  ]),
);

t.test('creating a settings directory is harmless, and replacing it is not', (t) =>
  homeWith(
    t,
    {},
  )([
    ['mkdir -p .claude'],
    ['mkdir -p ~/.codex/ .claude/commands'],
    ['mkdir -p .claude && echo {} > .claude/settings.json', SETTINGS],
    ['mkdir .claude; mv .claude old', SETTINGS],
    ['mkdir .claude; ln -s other .claude', SETTINGS],
    ['mkdir -p .claude/settings.json', SETTINGS],
    ['mkdir ~/.ssh', CREDENTIALS],
  ]),
);

t.test('credentials are also protected in a HOME that is not the home directory', async (t) => {
  const home = join(t.testdir(), 'ann');
  const other = join(dirname(home), 'network');
  const find = usualPathFinder({
    home,
    projects: [],
    environment: { HOME: other },
    statePath: undefined,
    realPath: (path) => path,
  });
  t.strictSame(find(join(other, '.ssh/id_rsa')), [join(home, '.ssh/id_rsa')]);
  t.strictSame(find(join(other, 'notes')), []);
});
