/** An emulated Debian machine without a network device, from `build-system` and `pack-supplies`. */
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Test } from 'tap';
import { requireInstalled, requirePrograms } from '#test/fixtures/installed.js';
import { Child, mustRunSync } from '#test/fixtures/programs/child.js';
import { eventually } from '#test/fixtures/programs/halo-server.js';
import type { AgentMessage } from './guest/agent.js';

const FOLDER = process.env['MACHINE_DIR'] ?? '';
const EMULATOR = 'qemu-system-x86_64';
/** It only ends a hang. Emulated code runs tens of times slower. */
const JOB_MAX_MS = 20 * 60_000;
const DAY_MS = 86_400_000;
const KERNEL_OPTIONS =
  'root=/dev/vda rw console=ttyS0 quiet fsck.mode=skip tsc=reliable ' +
  // These save time. With fixed addresses, the emulator translates each program only once.
  'mitigations=off cryptomgr.notests norandmaps';

export class Job {
  output = '';
  code: number | undefined;

  constructor(private readonly script: string) {}

  async ended(): Promise<this> {
    await eventually(() => this.code !== undefined, JOB_MAX_MS, `the end of ${this.script}`);
    return this;
  }

  async printed(pattern: RegExp): Promise<void> {
    const isSettled = () => this.code !== undefined || pattern.test(this.output);
    await eventually(isSettled, JOB_MAX_MS, `the output of ${this.script}`);
    if (!pattern.test(this.output)) throw new Error(`${this.script} printed:\n${this.output}`);
  }
}

export class Machine {
  private readonly folder = mkdtempSync(join(FOLDER, 'run-'));
  private emulator: Child | undefined;
  private stopped: Promise<unknown> = Promise.resolve();
  private jobs: Job[] = [];
  private daysAhead = 0;

  /** Undefined if the disks or the emulator are missing. */
  static async create(t: Test): Promise<Machine | undefined> {
    const isBuilt = existsSync(join(FOLDER, 'supplies.img'));
    if (!requirePrograms(t, EMULATOR) || !requireInstalled(t, 'MACHINE_DIR', isBuilt)) return;
    const machine = new Machine();
    t.teardown(() => machine.cutPower());
    process.once('exit', () => rmSync(machine.folder, { recursive: true }));
    mustRunSync('cp', ['--sparse=always', join(FOLDER, 'system.img'), machine.folder]);
    await machine.boot();
    return machine;
  }

  /** Waits until the machine is off, and starts it two days later by its clock. */
  async boot(): Promise<void> {
    await this.stopped;
    const booting = new Job('the boot');
    const jobs = [booting];
    const emulator = new Child(EMULATOR, this.options(), {
      cwd: this.folder,
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    createInterface({ input: emulator.stdout }).on('line', (line) => {
      // A power loss can cut the last line.
      if (!/["\d]}$/.test(line)) return;
      const { job, text = '', code }: AgentMessage = JSON.parse(line);
      jobs[job]!.output += text;
      jobs[job]!.code = code;
    });
    this.stopped = emulator.ended().then(() => {
      this.emulator = undefined;
      for (const job of jobs) job.code ??= -1;
    });
    this.emulator = emulator;
    this.jobs = jobs;
    this.daysAhead += 2;
    if ((await booting.ended()).code === 0) return;
    throw new Error(readFileSync(join(this.folder, 'console.log'), 'utf8'));
  }

  /** Loses the machine's page cache. Its disk has no write cache to lose. */
  async cutPower(): Promise<void> {
    this.emulator?.signal('SIGKILL');
    await this.stopped;
  }

  /** Starts a Bash script as root. It stops at the first command that fails. */
  start(script: string): Job {
    if (this.emulator === undefined) throw new Error('the machine is off');
    const job = new Job(script);
    this.emulator.stdin.write(`${JSON.stringify({ job: this.jobs.length, script })}\n`);
    this.jobs.push(job);
    return job;
  }

  /** Returns the output. If the script fails, the error has the end of the machine's logs. */
  async run(script: string): Promise<string> {
    const { code, output } = await this.start(script).ended();
    if (code === 0) return output.trim();
    const logs = await this.start(
      'journalctl --lines=40 --output=cat; tail /var/lib/docker/containers/*/*.log',
    ).ended();
    throw new Error(`${script}\nexited with code ${code}:\n${output}\n${logs.output}`);
  }

  /** Repeats a command until it succeeds, for up to three minutes of the machine's time. */
  until(command: string): Promise<string> {
    return this.run(`until output=$({ ${command}; } 2>&1); do
      [ $SECONDS -lt 180 ] || { echo "$output"; exit 1; }
      sleep 2
    done
    echo "$output"`);
  }

  private options(): string[] {
    const date = new Date(Date.now() + this.daysAhead * DAY_MS).toISOString().slice(0, 10);
    return [
      ['-nodefaults', '-nic', 'none', '-display', 'none', '-no-reboot'],
      ['-accel', 'tcg,tb-size=1024', '-cpu', 'Westmere', '-m', '4G'],
      // The machine's clock counts instructions, so the shipped timeouts hold on any host.
      ['-icount', 'shift=0,sleep=on', '-rtc', `base=${date}T12:00:00,clock=vm`],
      ['-kernel', '../kernel', '-initrd', '../initrd', '-append', KERNEL_OPTIONS],
      ['-drive', 'file=system.img,format=raw,if=virtio,cache=unsafe'],
      ['-drive', 'file=../supplies.img,format=raw,if=virtio,readonly=on'],
      ['-device', 'virtio-rng-pci', '-serial', 'file:console.log'],
      ['-device', 'virtio-serial', '-chardev', 'stdio,id=agent'],
      ['-device', 'virtserialport,chardev=agent'],
    ].flat();
  }
}
