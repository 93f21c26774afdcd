/** Finds a program anywhere in a recorded command line, as the hook would find it. */

import { UnusableCall } from '#coding-agents/hooks/actions.js';
import { shellCall } from '#coding-agents/shell/shell.js';
import { commandOf, type DecisionData } from '#summaries/summary.js';

/** The command is only parsed. No file is read. */
const WORKSPACE = {
  home: '/Users/user',
  directory: '/Users/user/project',
  realPath: (path: string) => path,
  exists: () => false,
};
/** A shell removes these from a word, and JSON adds backslashes. */
const QUOTES = '["\'\\\\`^]*';

export class ProgramFilter {
  private readonly program: string;
  /** Matches a command, or the JSON of a record, in which the name is a word. */
  private readonly word: RegExp;

  constructor(program: string) {
    this.program = plainName(program);
    const letters = [...this.program].map((one) => one.replace(/[^\w]/, '\\$&'));
    this.word = new RegExp(`(?<!(?<!\\\\)\\w)${letters.join(QUOTES)}(?!\\w)`, 'i');
  }

  /** Rules out most records without parsing them. */
  mayBeIn(text: string): boolean {
    return this.word.test(text) || text.includes('"omitted":true');
  }

  /** Also true for a command that was too large to record, because nothing rules it out. */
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

  /** In a command that cannot be analyzed, the word itself counts. */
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
