/** Runs the demo: a real server in a temporary directory, filled through its public API. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface, type Interface } from 'node:readline';
import type { ServeOptions } from '#apps/server/options.js';
import { Server } from '#apps/server/server.js';
import { pathCommands } from '#command-line/program/checkout-path.js';
import type { CodedError } from '#runtime/failure.js';
import { removeReplaced, replaceFile } from '#runtime/files/atomic-file.js';
import { fromJson } from '#runtime/json.js';
import type { Log } from '#runtime/log/log.js';
import { delay, systemClock } from '#runtime/time/clock.js';
import type { ReadyFacts } from '#startup/ready-file.js';
import { runService } from '#startup/run-service.js';
import { bannerText, requestedLinkText } from './banner.js';
import { Demo } from './demo.js';
import { hookCommand } from './hooks.js';
import { SIGN_INS, signInLink } from './people.js';
import { SAMPLES } from './samples.js';
import { prepareServer, tokenIn } from './server-files.js';

export interface DemoOptions {
  readonly listen: string;
  readonly readyFile: string | undefined;
}

const READY_POLL_MS = 25;

/** Runs until a signal; resolves with the exit code. The directory is removed at exit. */
export async function runDemo(options: DemoOptions): Promise<number> {
  const directory = mkdtempSync(join(tmpdir(), 'halos-demo-'));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  const prepared = SAMPLES.map(async (one) => ({
    ...one.policy,
    ...(await one.preparePolicy?.()),
  }));
  const files = (await Promise.all(prepared)).flatMap((policy) => Object.entries(policy));
  const serveOptions = prepareServer(directory, options.listen, files);
  for (const one of SAMPLES) one.prepareFiles?.(directory);
  return runService(
    { ...serveOptions, explain: explainFailedStart },
    (log) => new DemoServer(serveOptions, log, directory, options.readyFile),
  );
}

function explainFailedStart({ code, message }: CodedError): string {
  if (code !== 'port_taken') return message;
  return `${message} Is another server running? Choose another port with --listen.`;
}

class DemoServer extends Server {
  private demo: Demo | undefined;
  private input: Interface | undefined;
  private isStopping = false;

  constructor(
    options: ServeOptions,
    log: Log,
    private readonly directory: string,
    private readonly demoReadyFile: string | undefined,
  ) {
    super(options, log);
  }

  override async start(): Promise<void> {
    await super.start();
    this.seed().catch((error: unknown) => {
      if (!this.isStopping) this.reportFatal(`the demo could not be set up: ${String(error)}`);
    });
  }

  override async stop(): Promise<void> {
    this.isStopping = true;
    this.input?.close();
    await this.demo?.stop();
    if (this.demo && this.demoReadyFile)
      await removeReplaced(this.demoReadyFile).catch(() => undefined);
    await super.stop();
  }

  private async seed(): Promise<void> {
    const { readyFile, adminTokenFile, scimTokenFile } = this.options;
    process.stdout.write('Creating sample data…\n');
    while (!this.isStopping && !existsSync(readyFile ?? ''))
      await delay(systemClock, READY_POLL_MS);
    const facts = fromJson(readFileSync(readyFile ?? '', 'utf8')) as ReadyFacts;
    const demo = new Demo(
      facts.url,
      {
        admin: tokenIn(adminTokenFile),
        scim: tokenIn(scimTokenFile),
      },
      this.directory,
    );
    this.demo = demo;
    for (const sample of SAMPLES) await sample.seed(demo);
    const exported = { HALO_URL: demo.url, HALO_TOKEN_FILE: adminTokenFile, ...demo.environment };
    const lines = Object.entries(exported).map(([name, value]) => `export ${name}='${value}'`);
    const script = [...lines, ...pathCommands(), ''].join('\n');
    writeFileSync(join(this.directory, 'env'), script, { mode: 0o600 });
    if (this.demoReadyFile !== undefined) {
      const users = Object.fromEntries(SIGN_INS.map(({ role, user }) => [role, user]));
      const ready = { ...facts, adminToken: demo.tokens.admin, users, links: await linksOf(demo) };
      const file = await replaceFile(this.demoReadyFile, 0o600);
      await file.write(`${JSON.stringify(ready)}\n`);
      await file.keep();
    }
    const isInteractive = process.stdin.isTTY === true;
    const links = await linksOf(demo);
    const envFile = join(this.directory, 'env');
    const hook = hookCommand(demo);
    process.stdout.write(bannerText({ url: demo.url, links, envFile, hook, isInteractive }));
    if (!isInteractive || this.isStopping) return;
    this.input = createInterface({ input: process.stdin });
    this.input.on('line', (line) => void printLink(demo, line).catch(() => undefined));
  }
}

async function printLink(demo: Demo, typed: string): Promise<void> {
  process.stdout.write(requestedLinkText(typed, await linksOf(demo)));
}

async function linksOf(demo: Demo): Promise<Record<string, string>> {
  const links = SIGN_INS.map(
    async ({ role, user, groups }) => [role, await signInLink(demo, user, groups)] as const,
  );
  return Object.fromEntries(await Promise.all(links));
}
