/**
 * The time of the hook that `halod setup` installs, for a shell command and over HTTPS, compared
 * with an empty Node. A first call is one that finds no resident process.
 */
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { setTimeout as wait } from 'node:timers/promises';
import { createServer } from 'node:tls';
import { ResidentSockets } from '#apps/halod/resident/sockets.js';
import { selfSigned } from '#test/fixtures/http/certificate.js';
import { exitOf, spawnTracked } from '../../harness/child-processes.js';
import type { LoadOptions } from '../../harness/options.js';
import type { RunContext } from '../../harness/run-context.js';
import { warmUp } from '../../harness/warm-up.js';
import { type LoadReport, reportOf, verdict } from '../../report/report.js';
import { median } from '../../report/statistics.js';
import { programOf } from '../../servers/halo-servers.js';
import { type RunningSetup, startNewSetup } from '../../servers/new-setup.js';

const OF_EMPTY_MAX = 2;
const FIRST_OF_OTHER_MAX = 1.2;
/** The first minutes of a session. */
const WARM_UP_CALLS = 30;
const RESIDENT_WITHIN_MS = 10_000;
/** No model is called. */
const UNUSED_PROVIDER = 'http://127.0.0.1:9';

export async function runHook(options: LoadOptions, context: RunContext): Promise<LoadReport> {
  const { against, durationSeconds } = options;
  const setup = await startNewSetup({ ...options, connections: 0 }, context, UNUSED_PROVIDER);
  const site = { setup, ...(await terminateTls(setup.server.url, context)) };
  const laptopOf = (name: string, checkout?: string): Promise<Laptop> =>
    new Laptop(join(context.directory, name)).setUp(site, programOf('halod', checkout));
  const warm = await laptopOf('warm');
  const cold = await laptopOf('cold');
  const other = against === undefined ? undefined : await laptopOf('other-laptop', against);
  const empty = join(context.directory, 'empty.cjs');
  writeFileSync(empty, '');
  await warm.firstCallMs();
  await warmUp(WARM_UP_CALLS, durationSeconds, () => warm.callMs().then(() => ({ answered: 1 })));

  context.progress(`running hooks for ${durationSeconds} s`);
  const rounds = [];
  const endMs = performance.now() + durationSeconds * 1000;
  // They alternate, so that background load affects them equally.
  do {
    rounds.push({
      empty: await warm.runMs([process.execPath, empty]),
      hook: await warm.callMs(),
      other: (await other?.callMs()) ?? Number.NaN,
      first: await cold.firstCallMs(),
    });
  } while (performance.now() < endMs);
  const hookMs = median(rounds.map(({ hook }) => hook));
  const emptyMs = median(rounds.map(({ empty }) => empty));
  const firstCallMs = median(rounds.map(({ first }) => first));
  const otherCheckoutMs = median(rounds.map(({ other }) => other));
  const ofEmpty = hookMs / emptyMs;
  const verdicts = [verdict('hook / empty Node', ofEmpty, ['at most', OF_EMPTY_MAX, ' times'])];
  if (other !== undefined && !other.hasResident) {
    const target = ['at most', FIRST_OF_OTHER_MAX, ' times'] as const;
    verdicts.push(verdict('first call / other checkout', firstCallMs / otherCheckoutMs, target));
  }
  const facts = { hookMs, firstCallMs, emptyMs, ofEmpty, ...(other && { otherCheckoutMs }) };
  return reportOf(options, context, undefined, { facts, verdicts });
}

interface Site {
  readonly setup: RunningSetup;
  readonly url: string;
  readonly caFile: string;
}

/** Stands in for the reverse proxy. */
async function terminateTls(target: string, context: RunContext): Promise<Omit<Site, 'setup'>> {
  const { certificate, key } = selfSigned('127.0.0.1');
  const caFile = join(context.directory, 'ca.pem');
  writeFileSync(caFile, certificate);
  const upstream = { host: '127.0.0.1', port: Number(new URL(target).port), noDelay: true };
  const server = createServer({ cert: certificate, key, noDelay: true }, (socket) =>
    pipeline(socket, connect(upstream), socket, () => undefined),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.onEnd(async () => void server.close());
  return { url: `https://127.0.0.1:${(server.address() as AddressInfo).port}`, caFile };
}

class Laptop {
  private readonly state: string;
  private readonly sockets: ResidentSockets;

  constructor(private readonly home: string) {
    this.state = join(home, '.halod');
    this.sockets = new ResidentSockets(this.state);
  }

  get hasResident(): boolean {
    return this.sockets.names().length > 0;
  }

  async setUp({ setup, url, caFile }: Site, program: string): Promise<this> {
    mkdirSync(join(this.home, 'project'), { recursive: true });
    const halod = [process.execPath, program];
    const token = await setup.enrollmentToken('ann');
    await this.runMs([...halod, 'enroll', '--url', url, '--ca-file', caFile], token);
    await this.runMs([...halod, 'setup', 'claude-code', '--hooks-only']);
    await this.callMs();
    return this;
  }

  /** No command repeats, so no decision is cached. */
  callMs(): Promise<number> {
    const n = randomInt(1e9);
    const command = `git diff src/file-${n}.ts | head -n ${n} && npm test -- case-${n} > test.log`;
    const event = {
      session_id: 'load',
      tool_use_id: `toolu_${n}`,
      cwd: join(this.home, 'project'),
      tool_name: 'Bash',
      tool_input: { command },
    };
    // An outage must not pass for a quick decision.
    rmSync(join(this.state, 'hook-allows-outage'), { force: true });
    const hook = [join(this.state, 'bin/halod'), 'hook', 'claude-code', '--state-dir', this.state];
    return this.runMs(hook, JSON.stringify(event));
  }

  /** Resolves once the resident process has started, so that it slows no other measurement. */
  async firstCallMs(): Promise<number> {
    const { folder } = this.sockets;
    for (const name of readdirSync(folder)) rmSync(join(folder, name), { force: true });
    const elapsedMs = await this.callMs();
    const untilMs = performance.now() + RESIDENT_WITHIN_MS;
    while (!this.hasResident && performance.now() < untilMs) await wait(20);
    return elapsedMs;
  }

  /** Throws unless the program succeeds. A hook that prints a decision has not allowed its call. */
  async runMs([file = '', ...args]: readonly string[], input = ''): Promise<number> {
    const startMs = performance.now();
    const child = spawnTracked(file, args, { env: { HOME: this.home }, cwd: this.home });
    let output = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream?.on('data', (chunk) => {
        output += chunk;
      });
    }
    child.stdin?.on('error', () => undefined).end(input);
    const exitCode = await exitOf(child);
    if (exitCode !== 0 || output.includes('hookSpecificOutput')) throw new Error(output);
    return performance.now() - startMs;
  }
}
