/** The driver: a setup of `halo init` under `halo up`, and what its operator and users do daily. */
import { createHash, createPublicKey, generateKeyPairSync } from 'node:crypto';
import { join } from 'node:path';
import { runHalo } from '#apps/halo/program.js';
import { bodyFor } from '../fixtures/gateway/replies.js';
import { StandIn } from '../fixtures/gateway/stand-in.js';
import type { TestDatabase, TestDatabases } from '../fixtures/postgres/database.js';
import { freePort } from '../fixtures/postgres/server.js';
import type { Child } from '../fixtures/programs/child.js';
import { eventually, READY_WITHIN_MS } from '../fixtures/programs/halo-server.js';
import { runInProcess } from '../fixtures/programs/run-in-process.js';
import { Fault, waitFor } from './fault.js';
import { Machine } from './machine.js';
import { DEFAULT_LIMIT_DOLLARS, type Model, USERS, userOf } from './model.js';

export const DATA_DISK = 'halos/data';
export const SINK_FILE = 'sink/audit.jsonl';
export const ARCHIVE_VOLUME = 'archive-volume';
/** Memory is used only for what is written. */
export const DISK_SIZE = '4g';
const SESSION = 'session-1';
const ADMIN_TOKENS = 'halos/secrets/admin-token';
/** The unnamed token of `halo init`, for the operator's daily commands. */
const OPERATOR_TOKEN = 'operator-token';
const SIGNING_KEYS = 'halos/secrets/signing-key.pem';
/** The starter rules for hooks take seconds to validate at each start, and no step needs them. */
const HOOK_RULES = `@id("run-commands")
permit (principal is Agent, action == Action::"shell:run", resource);\n`;
/** A rolling period, so that midnight changes nothing. */
const BUDGETS = `budgets:
  - {name: spend, per: user, unit: microusd, period: 30d, limit: $${DEFAULT_LIMIT_DOLLARS}}\n`;

export interface Laptop {
  readonly id: string;
  readonly credential: string;
  /** The token of its coding agent. */
  readonly token: string;
}

export function adminTokenOf(user: string): string {
  return `the-admin-token-of-${user}`.padEnd(40, '0');
}

function newSigningKey(): string {
  const { privateKey } = generateKeyPairSync('ed25519');
  return String(privateKey.export({ type: 'pkcs8', format: 'pem' }));
}

function publicKeyOf(pem: string): Buffer {
  return Buffer.from(createPublicKey(pem).export({ format: 'jwk' }).x!, 'base64url');
}

export class Company {
  readonly laptops = new Map<string, Laptop>();
  readonly keys = new Map<string, { readonly id: string; readonly key: string }>();
  archiveDir = `${DATA_DISK}/server/archive`;
  database: TestDatabase | undefined;
  /** What the provider bills for each call. */
  outputTokens = 1;
  /** When this process of the gateway began to admit calls that it has yet to report. */
  unreportedSince: Date | undefined;
  /** What the latest `halo restore` or `halo audit redo` printed, before any acceptance. */
  restoreOutput = '';
  private signingKey = '';
  private nextSigningKey = newSigningKey();
  private server: Child | undefined;

  private constructor(
    readonly model: Model,
    readonly machine: Machine,
    readonly databases: () => Promise<TestDatabases>,
    private readonly provider: StandIn,
    readonly url: string,
    private readonly gatewayUrl: string,
  ) {
    provider.onCall = (call) => {
      const usage = { input_tokens: 1, output_tokens: this.outputTokens };
      call.reply(200, { ...bodyFor(call.path), usage });
    };
  }

  static async open(model: Model, databases: () => Promise<TestDatabases>): Promise<Company> {
    const url = `http://127.0.0.1:${await freePort()}`;
    const gatewayUrl = `http://127.0.0.1:${await freePort()}`;
    const provider = await StandIn.start();
    return new Company(model, await Machine.boot(), databases, provider, url, gatewayUrl);
  }

  async close(): Promise<void> {
    await this.machine.close();
    this.provider.close();
  }

  /** The warnings and errors of the latest `halo up`. */
  get log(): string {
    return this.server?.output ?? '';
  }

  get signingKeyId(): string {
    return createHash('sha256').update(publicKeyOf(this.signingKey)).digest('hex').slice(0, 32);
  }

  async init(features: readonly string[]): Promise<void> {
    const { machine } = this;
    machine.write('provider-key', 'provider-key-0123456789\n');
    await machine.must(
      'halo init --provider anthropic --provider-key-file provider-key --user ann ' +
        `--provider-url ${this.provider.url}/v1 && ` +
        'rm halos/policy/hooks-*.cedar halos/policy/tests.yaml && ' +
        `mkdir -p backups sink ${ARCHIVE_VOLUME} ${DATA_DISK} && ` +
        `mount -t tmpfs -o size=${DISK_SIZE},mode=700 disk ${DATA_DISK}`,
    );
    machine.write('halos/policy/hooks.cedar', HOOK_RULES);
    machine.write('halos/policy/budgets.yaml', BUDGETS);
    machine.write(OPERATOR_TOKEN, machine.read(ADMIN_TOKENS));
    // `halo up`, a restore and a redo find Bob's token first, also after he has left.
    const named = USERS.map((user) => `${user}:${adminTokenOf(user)}\n`);
    machine.write(ADMIN_TOKENS, named.join('') + machine.read(OPERATOR_TOKEN));
    this.signingKey = machine.read(SIGNING_KEYS);
    machine.write('published-key', publicKeyOf(this.signingKey).toString('hex'));
    machine.write(SIGNING_KEYS, this.signingKey + this.nextSigningKey);
    this.configure('HALO_PUBLIC_URL', this.url);
    if (features.includes('archive-volume')) this.useArchiveVolume();
    if (features.includes('sink')) {
      const sinks = `sinks: [{name: file, type: file, path: ../../${SINK_FILE}}]\n`;
      machine.write('halos/secrets/sinks.yaml', sinks);
      this.configure('HALO_AUDIT_SINKS_FILE', 'secrets/sinks.yaml');
    }
    await this.start();
  }

  /** Sets or removes a line of `server.env`. */
  configure(name: string, value?: string): void {
    const lines = this.machine.read('halos/server.env').trimEnd().split('\n');
    const kept = lines.filter((line) => !line.startsWith(`${name}=`));
    if (value !== undefined) kept.push(`${name}=${value}`);
    this.machine.write('halos/server.env', `${kept.join('\n')}\n`);
  }

  useArchiveVolume(): void {
    this.archiveDir = ARCHIVE_VOLUME;
    this.configure('HALO_AUDIT_ARCHIVE_DIR', join(this.machine.home, ARCHIVE_VOLUME));
  }

  async start(): Promise<void> {
    const server = this.machine.start(
      `exec halo up --listen ${new URL(this.url).host} --log-level warn ` +
        `--gateway-listen ${new URL(this.gatewayUrl).host} --metrics-listen 127.0.0.1:0`,
    );
    this.server = server;
    const isSettled = () => server.exited || server.output.includes('Halos is ready.');
    await eventually(isSettled, READY_WITHIN_MS, 'the start');
    if (server.exited) throw new Fault('Halos does not start', server.output);
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    this.unreportedSince = undefined;
    await this.server?.stop(signal);
  }

  /** Runs a `halo` command that only calls the API. It runs in this process, to save a start. */
  tryHalo(...words: string[]): ReturnType<typeof runInProcess> {
    const tokenFile = join(this.machine.home, OPERATOR_TOKEN);
    return runInProcess(runHalo, [...words, '--url', this.url, '--token-file', tokenFile]);
  }

  /** The same for a command that has to succeed. Returns its JSON output. */
  async halo(...words: string[]): Promise<any> {
    const { exitCode, out, err } = await this.tryHalo(...words, '--json');
    if (exitCode === 0) return JSON.parse(out);
    throw new Fault(`\`halo ${words[0]}\` fails`, `halo ${words.join(' ')}\n${out}${err}`);
  }

  async get(path: string): Promise<any> {
    const token = this.machine.read(OPERATOR_TOKEN).trim();
    const headers = { authorization: `Bearer ${token}` };
    const response = await fetch(`${this.url}/api/v1${path}`, { headers });
    if (response.ok) return response.json();
    throw new Fault('A read fails', `${path}: ${await response.text()}`);
  }

  async enroll(name: string): Promise<Laptop> {
    const { machine } = this;
    const enrollment = await this.halo('enroll-token', userOf(name));
    const state = `--state-dir ${name}`;
    await machine.must(`halod enroll --url ${this.url} --name ${name} ${state}`, enrollment.token);
    const token = await machine.must(
      `halod token --agent claude-code --audience halo:gateway ${state}`,
    );
    const { id, credential } = JSON.parse(machine.read(`${name}/device.json`));
    const laptop = { id, credential, token: token.trim() };
    this.laptops.set(name, laptop);
    return laptop;
  }

  async runCommand(laptop: string, command: string): Promise<void> {
    const event = {
      session_id: SESSION,
      cwd: this.machine.home,
      hook_event_name: 'PreToolUse',
      tool_name: 'Bash',
      tool_input: { command },
    };
    await this.machine.must(`halod hook claude-code --state-dir ${laptop}`, JSON.stringify(event));
  }

  /** The calls of `runCommand` in the activity log. */
  async activity(): Promise<{ requestId: string; command?: string }[]> {
    return (await this.get(`/calls?session=${SESSION}`)).items;
  }

  callModel(secret: string): Promise<Response> {
    const messages = [{ role: 'user', content: 'Hello' }];
    return fetch(`${this.gatewayUrl}/v1/messages`, {
      method: 'POST',
      headers: { 'x-api-key': secret, 'content-type': 'application/json' },
      body: JSON.stringify({ model: 'claude-sonnet-4-6', max_tokens: 100, messages }),
    });
  }

  async restart(signal?: NodeJS.Signals): Promise<void> {
    await this.stop(signal);
    await this.start();
  }

  /** From the next start on, records are archived after a second, or not during the test. */
  setArchiving(isOn: boolean): void {
    this.configure('HALO_AUDIT_ARCHIVE_AFTER', isOn ? '1s' : '7d');
  }

  /** Waits until all that has happened is only in archives. */
  async archive(continues: boolean): Promise<void> {
    const { isArchiving } = this.model;
    const { seq } = await this.halo('audit', 'checkpoint');
    this.setArchiving(true);
    if (!isArchiving) await this.restart();
    await waitFor('archiving', async () => (await this.archived()).some(({ to }) => to >= seq));
    if (isArchiving || continues) return;
    this.setArchiving(false);
    await this.restart();
  }

  /** The archives whose records have left the live log. */
  async archived(): Promise<{ file: string; to: number }[]> {
    const { items } = await this.get('/audit/archives?limit=500');
    return items.filter(({ state }: { state: string }) => state === 'archived');
  }

  /** The manual's steps. The key file always has the next key, which saves their first restart. */
  async rotateSigningKey(): Promise<void> {
    this.signingKey = this.nextSigningKey;
    this.nextSigningKey = newSigningKey();
    await this.halo('audit', 'rotate-key', '--to', this.signingKeyId);
    await this.stop();
    this.machine.write(SIGNING_KEYS, this.signingKey + this.nextSigningKey);
    await this.start();
  }
}
