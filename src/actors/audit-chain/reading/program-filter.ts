/**
 * Implements `halo audit tail --program`: finds the audit records of shell commands that run a
 * given program, even inside a pipeline or `sh -c`. A command is parsed in the same way as when the
 * coding agent's hook decided on it.
 *
 * The filter parses each command when it is read, because a stored field would not cover existing
 * archives.
 */

import { UnusableCall } from '#coding-agents/hooks/actions.js';
import { shellCall } from '#coding-agents/shell/shell.js';
import { commandOf, type DecisionData } from '#summaries/summary.js';

/** A stand-in for the device's file system, because the command is only parsed. */
const WORKSPACE = {
  home: '/Users/user',
  directory: '/Users/user/project',
  realPath: (path: string) => path,
  exists: () => false,
};
/** Matches the quotes that a shell removes from a word, and the backslashes that JSON adds. */
const QUOTES = '["\'\\\\`^]*';

export class ProgramFilter {
  private readonly program: string;
  /** Matches the name as a whole word, even with quotes inside it, as in `ku"be"ctl`. */
  private readonly word: RegExp;

  constructor(program: string) {
    this.program = plainName(program);
    const letters = [...this.program].map((one) => RegExp.escape(one));
    this.word = new RegExp(`(?<!(?<!\\\\)\\w)${letters.join(QUOTES)}(?!\\w)`, 'i');
  }

  /** Rules out most records without parsing them. */
  mayBeIn(text: string): boolean {
    return this.word.test(text) || text.includes('"omitted":true');
  }

  /**
   * Whether the command of a recorded decision runs the program. One that was too large to record
   * counts, because nothing rules it out.
   */
  isIn(data: DecisionData): boolean {
    const { action, resource, hook } = data;
    const isShell = action === 'shell:run' || (!!hook && action !== 'tool:call');
    if (!isShell) return false;
    const { programs, omitted } = data.arguments ?? {};
    if (omitted === true) return true;
    const recorded = [action === 'shell:run' ? resource?.id : [], programs ?? []].flat();
    if (recorded.some((name) => plainName(String(name)) === this.program)) return true;
    const command = commandOf(data);
    return command !== undefined && this.word.test(command) && this.runs(command, hook?.tool);
  }

  /**
   * Whether a command runs the program. If it cannot be analyzed, containing the word is enough.
   */
  private runs(command: string, tool = ''): boolean {
    try {
      const language = tool.toLowerCase() === 'powershell' ? 'powershell' : 'posix';
      return shellCall(command, WORKSPACE, language).actions.some(
        ({ action, resource }) => action === 'shell:run' && plainName(resource) === this.program,
      );
    } catch (error) {
      if (error instanceof UnusableCall) return true;
      throw error;
    }
  }
}

function plainName(program: string): string {
  return (program.trim().split(/[/\\]/).at(-1) ?? '').toLowerCase().replace(/\.exe$/, '');
}
