/**
 * A company that followed the tutorial: a setup with TLS, single sign-on, an enforced rule and an
 * MCP server that acts as its user, and Ann's browser and laptop, which use its public URL.
 */
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { gitLab } from '../../fixtures/connections/company-services.js';
import { HostedService } from '../../fixtures/connections/hosted-service.js';
import { requestFor } from '../../fixtures/gateway/client.js';
import { Browser, type Page } from '../../fixtures/http/browser.js';
import { type Certificate, issuedBy, newAuthority } from '../../fixtures/http/certificate.js';
import { call, type Received } from '../../fixtures/http/http-client.js';
import { CLIENT_SECRET, IdentityProvider } from '../../fixtures/http/identity-provider.js';
import { startCluster } from '../../fixtures/postgres/database.js';
import { freePort } from '../../fixtures/postgres/server.js';
import { NewSetup, programPath } from '../../fixtures/programs/new-setup.js';

export const USER = 'ann@example.com';
export const RULE = 'no-linking';
const AUTHORITY = newAuthority('The company’s CA');
const ca = AUTHORITY.certificate;

export class Company {
  readonly certificate: Certificate = issuedBy(AUTHORITY, 'localhost');
  readonly origin: string;
  readonly directory: string;
  private readonly browser: Browser;

  private constructor(
    /** The machine on which `halo init` ran. */
    readonly setup: NewSetup,
    readonly laptop: NewSetup,
    readonly port: number,
  ) {
    this.origin = `https://localhost:${port}`;
    this.directory = join(setup.home, 'halos');
    this.browser = new Browser({ [this.origin]: () => `https://127.0.0.1:${port}` }, ca);
  }

  static async found(t: Test): Promise<Company> {
    const port = await freePort();
    const setup = await NewSetup.init(t, ['anthropic'], '--domain', `localhost:${port}`);
    setup.moveToNoon();
    const company = new Company(setup, await NewSetup.open(t), port);
    const { origin } = company;
    for (const { home, environment } of [setup, company.laptop]) {
      environment['NODE_EXTRA_CA_CERTS'] = join(home, 'ca.pem');
      writeFileSync(join(home, 'ca.pem'), ca);
    }
    const claims = () => ({ email: USER, email_verified: true, groups: ['engineering'] });
    const identityProvider = await IdentityProvider.start({ origin, claims });
    t.teardown(() => identityProvider.stop());
    company.add('secrets/oidc-client-secret', CLIENT_SECRET);
    company.add('server.env', `HALO_OIDC_ISSUER=${identityProvider.issuer}`);
    company.add('server.env', 'HALO_OIDC_CLIENT_ID=halos');
    company.add('server.env', 'HALO_OIDC_CLIENT_SECRET_FILE=secrets/oidc-client-secret');

    setup.edit('halos/policy/halos.yaml', (text) => text.replace('mode: observe', 'mode: enforce'));
    company.add(
      'policy/own.cedar',
      `@id("${RULE}") forbid (principal, action == Action::"shell:run", ` +
        'resource == Program::"npm") when { context.args.contains("link") };',
    );
    company.add('policy/requests.yaml', `  - {kind: rule-exception, item: ${RULE}, seconds: 7200}`);

    const { url } = await HostedService.start(t, gitLab);
    const servers = [{ name: 'docs', url, scope: 'mcp', privateNetworks: ['127.0.0.1'] }];
    company.add('policy/connections.yaml', JSON.stringify({ servers }));
    company.add('gateway.yaml', 'mcp: [{name: docs, auth: user}]');
    setup.edit('halos/policy/workloads.yaml', (text) => text.replace(/# (- \S+\/docs)/, '$1'));
    return company;
  }

  /** Appends a line to a file of the setup. */
  add(file: string, line: string): void {
    appendFileSync(join(this.directory, file), `${line}\n`, { mode: 0o600 });
  }

  /** Stops `halo up`, and moves the setup to PostgreSQL. */
  async moveToPostgres(t: Test): Promise<void> {
    const cluster = await startCluster();
    t.teardown(() => cluster.stop());
    const { url, ownerUrl } = await cluster.emptyDatabase();
    this.add('secrets/database-url', url);
    this.add('secrets/owner-url', ownerUrl);
    await this.setup.stop();
    await this.setup.must('halo', 'move-to-postgres');
  }

  /** Runs an administrator's command. */
  halo(...words: string[]): Promise<string> {
    const server = ['--url', this.origin, '--token-file', 'halos/secrets/admin-token'];
    return this.setup.must('halo', ...words, ...server);
  }

  /** Returns the name of the user who is then signed in. */
  async signIn(): Promise<string> {
    await this.browser.open(`${this.origin}/auth/login`);
    return this.signedInUser();
  }

  async signedInUser(): Promise<string> {
    return (await this.console('GET', '/me')).json.name;
  }

  /** Does what the console's enrollment command does after it has downloaded `halod`. */
  async enroll(): Promise<void> {
    const { token } = (await this.console('POST', '/me/enrollment-tokens', '{}')).json;
    await this.onLaptop(
      `"${process.execPath}" "${programPath('halod')}" enroll --url ${this.origin}`,
      token,
    );
  }

  /** The token that Claude Code would send. */
  async agentToken(): Promise<string> {
    return (await this.onLaptop(this.settings.apiKeyHelper)).trim();
  }

  callModel(token: string, more: object = {}): Promise<Received> {
    const body = requestFor('messages', { model: 'claude-haiku-4-5', stream: true, ...more });
    const url = this.settings.env.ANTHROPIC_BASE_URL;
    return call(url, 'POST', '/v1/messages', { bearer: token, body, ca });
  }

  /** Runs Claude Code's hook for a command, which itself never runs. */
  async hook(command: string): Promise<{ decision: string; reason?: string }> {
    const cwd = this.laptop.home;
    const event = { session_id: 'one', cwd, tool_name: 'Bash', tool_input: { command } };
    const hook = this.settings.hooks.PreToolUse[0].hooks[0].command;
    const output = await this.onLaptop(hook, JSON.stringify(event));
    if (output === '') return { decision: 'allow' };
    const { permissionDecision, permissionDecisionReason } = JSON.parse(output).hookSpecificOutput;
    return { decision: permissionDecision, reason: permissionDecisionReason };
  }

  /** Returns the URL at which the browser ends. */
  async connect(): Promise<string> {
    const { json } = await this.console('POST', '/me/connections/docs');
    return (await this.browser.open(json.url, { until: `${this.origin}/console` })).url;
  }

  /** Returns the text of the tool's result, or else the whole response. */
  async callTool(): Promise<string> {
    const audience = ['--audience', `${this.origin}/mcp/docs`];
    const token = await this.laptop.must('halod', 'token', '--agent', 'claude-code', ...audience);
    const params = { name: 'search', arguments: {} };
    const body = { jsonrpc: '2.0', id: 1, method: 'tools/call', params };
    const reply = await call(this.origin, 'POST', '/mcp/docs', { bearer: token.trim(), body, ca });
    return reply.json?.result?.content[0].text ?? reply.text;
  }

  /** A request of the web console. */
  console(method: string, path: string, body?: string): Promise<Page> {
    const { origin } = this;
    const headers = { origin, accept: 'application/json', 'content-type': 'application/json' };
    return this.browser.open(`${origin}/api/v1${path}`, { method, headers, ...(body && { body }) });
  }

  private get settings(): any {
    return JSON.parse(this.laptop.read('.claude/settings.json'));
  }

  private async onLaptop(command: string, input = ''): Promise<string> {
    const script = `printf %s "$INPUT" | { ${command}; }`;
    const { code, out, err } = await this.laptop.spawn('sh', ['-c', script], { INPUT: input });
    if (code !== 0) throw new Error(`${command}: ${err}`);
    return out;
  }
}
