/** The hooks that setup writes on Windows, in this system's PowerShell 7 and Bash. */
import { join } from 'node:path';
import t from 'tap';
import { requirePrograms } from '#test/fixtures/installed.js';
import { matches } from '#test/fixtures/match.js';
import { run } from '#test/fixtures/programs/child.js';
import { simulatedLaptop } from '../fixtures/simulated-laptop.js';

const SHELLS = [
  ['pwsh', '-NoProfile', '-Command'],
  ['bash', '-c'],
] as const;

if (requirePrograms(t, 'pwsh', 'bash')) {
  for (const name of ['Zoë 李', "O'Neil (a&b); #1", 'a$b `c']) {
    t.test(`a denial arrives with the home directory ${name}`, async (t) => {
      const { home, halod, read, install } = await simulatedLaptop(t, name);
      const withPath = `PATH='${process.env['PATH']}' exec`;
      install('bin/pwsh.exe', `${withPath} pwsh "$@"`);
      install('bin/git.exe', '');
      install('bin/bash.exe', `${withPath} bash "$@"`);
      matches(t, await halod('setup claude-code --hooks-only'), { exitCode: 0, err: '' });
      const { hooks } = await read('.claude/settings.json');
      t.notMatch(hooks.UserPromptSubmit[0].hooks[0].command, /\|\|/, 'PowerShell 5.1 lacks ||');
      const tool_input = { file_path: join(home, '.halod/device.json') };
      for (const [shell, ...options] of SHELLS) {
        const args = [...options, hooks.PreToolUse[0].hooks[0].command];
        const { out } = await run(shell, args, {
          env: { PATH: process.env['PATH'], HOME: home },
          input: JSON.stringify({ session_id: 's', cwd: home, tool_name: 'Read', tool_input }),
        });
        const { hookSpecificOutput } = JSON.parse(out);
        t.equal(hookSpecificOutput.permissionDecision, 'deny', shell);
      }
    });
  }
}
