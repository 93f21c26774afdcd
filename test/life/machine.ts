/**
 * The company's machine: a scratch home, and a mount namespace in which its commands run. There, a
 * test can mount disks and fill them without privileges, and they vanish with the test.
 */
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Child, succeeds } from '../fixtures/programs/child.js';
import { programPath } from '../fixtures/programs/new-setup.js';
import { Fault } from './fault.js';

const PROGRAMS = ['halo', 'halod', 'halo-server', 'halo-verify'];
/** Detects a command that hangs. */
const COMMAND_MS_MAX = 120_000;

export function canMount(): boolean {
  return succeeds('unshare', ['-Urm', 'mount', '-t', 'tmpfs', 'none', tmpdir()]);
}

export class Machine {
  readonly home = realpathSync(mkdtempSync(join(tmpdir(), 'halos-life-')));
  /** Keeps the namespace alive, until its input closes with this process at the latest. */
  private readonly holder = new Child('unshare', ['-Urm', 'sh', '-c', 'echo ready; exec cat']);
  private readonly started = new Set<Child>();

  static async boot(): Promise<Machine> {
    const machine = new Machine();
    await machine.holder.printed(/ready/);
    mkdirSync(join(machine.home, 'bin'));
    for (const name of PROGRAMS) {
      const script = `#!/bin/sh\nexec '${process.execPath}' '${programPath(name)}' "$@"\n`;
      writeFileSync(join(machine.home, 'bin', name), script, { mode: 0o700 });
    }
    return machine;
  }

  /** Starts a shell command in the home directory. Begin it with `exec` to signal the program. */
  start(command: string, input = ''): Child {
    const { home } = this;
    const enter = ['-t', String(this.holder.pid), '-U', '-m', '--preserve-credentials'];
    const env = { HOME: home, PATH: `${home}/bin:${process.env['PATH']}` };
    // The program dies with this process, however that ends.
    const shell = ['setpriv', '--pdeathsig', 'KILL', 'sh', '-c', `cd && umask 077 && ${command}`];
    const running = new Child('nsenter', [...enter, ...shell], { env, input });
    this.started.add(running);
    void running.ended().then(() => this.started.delete(running));
    return running;
  }

  async run(command: string, input = ''): Promise<{ code: number | null; output: string }> {
    const running = this.start(command, input);
    const limit = setTimeout(() => running.stop('SIGKILL'), COMMAND_MS_MAX);
    const { code } = await running.ended().finally(() => clearTimeout(limit));
    return { code, output: running.output };
  }

  /** Returns the output of a command that has to succeed. */
  async must(command: string, input = ''): Promise<string> {
    const { code, output } = await this.run(command, input);
    if (code === 0) return output;
    throw new Fault(`\`${command.split(' ', 2).join(' ')}\` fails`, `${command}\n${output}`);
  }

  /** Only for files that are not on a mounted disk, like `write`. */
  read(path: string): string {
    return readFileSync(join(this.home, path), 'utf8');
  }

  write(path: string, text: string): void {
    writeFileSync(join(this.home, path), text, { mode: 0o600 });
  }

  async close(): Promise<void> {
    await Promise.all([...this.started, this.holder].map((running) => running.stop('SIGKILL')));
    rmSync(this.home, { recursive: true, force: true, maxRetries: 3 });
  }
}
