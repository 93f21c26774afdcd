/** Runs a hook or the token command, without a shell. */
import { spawn } from 'node:child_process';

export interface RunOptions {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** Default: OpenCode's own environment. */
  readonly env?: NodeJS.ProcessEnv | undefined;
  /** Gets each line of standard output as it arrives. Returns true to leave it out of `out`. */
  readonly onLine?: (line: string) => boolean;
}

export interface RunResult {
  /** Null if the program could not start, or was stopped. */
  readonly code: number | null;
  /** Standard output, without its line breaks. */
  readonly out: string;
  readonly err: string;
}

/** Runs `program` with `input` on its standard input. A failure is reported in the result. */
export function runProgram(
  program: string,
  args: readonly string[],
  input: string,
  { timeoutMs, signal, env, onLine = () => false }: RunOptions,
): Promise<RunResult> {
  return new Promise((resolve) => {
    let out = '';
    let err = '';
    let partialLine = '';
    const child = spawn(program, args, { signal, env, windowsHide: true });
    const timer = setTimeout(() => child.kill('SIGKILL'), timeoutMs);
    for (const name of ['error', 'close']) child.on(name, () => clearTimeout(timer));
    child.on('error', (error) => resolve({ code: null, out, err: `Halos: ${error.message}` }));
    child.on('close', (code) => resolve({ code, out: out + partialLine, err }));
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      err += text;
    });
    child.stdout?.setEncoding('utf8').on('data', (text: string) => {
      const lines = (partialLine + text).split('\n');
      partialLine = lines.pop() ?? '';
      out += lines.filter((line) => !onLine(line)).join('');
    });
    // The program can exit before it has read its input.
    child.stdin?.on('error', () => undefined).end(input);
  });
}
