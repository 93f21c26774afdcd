/**
 * The identity of a CI job or another workload, which has no enrolled device. Its issuer, such as
 * GitHub Actions or Kubernetes, gives it an ID token, which it exchanges at the server for an agent
 * token (RFC 8693). Each exchange is signed with a holder key from the state directory.
 */

import { createPrivateKey, createPublicKey, generateKeyPairSync, sign } from 'node:crypto';
import { join, resolve } from 'node:path';
import { EXCHANGE_GRANT, JWT_TYPE, METADATA_PATH, TOKEN_PATH } from '#actors/agents/oauth-names.js';
import { runOf } from '#actors/agents/tokens/run-claims.js';
import { operation } from '#client/api/operations.js';
import { GUARD_VERSION_PARAMETERS } from '#coding-agents/hooks/secret-placeholder.js';
import {
  readOrCreatePrivateFile,
  readText,
  whyUnreadable,
} from '#command-line/files/private-file.js';
import { type Console, printable } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { jobKeyOf } from '#identity/job.js';
import { digestOf } from '#identity/secrets.js';
import { unverifiedClaims } from '#runtime/jwt-payload.js';
import { uuidV7 } from '#runtime/random.js';
import { firstToken } from '#runtime/text/secret-lines.js';
import { caOf, type Given, stateOf } from './device-options.js';
import type { Host } from './host.js';
import { GITHUB, JobFolder } from './job/folder.js';
import type { DeviceRequest } from './server-client.js';
import { ServerClient, serverUrl } from './server-client.js';
import type { StateDirectory } from './state.js';

/** The `audience` of the entry in `workloads.yaml`, which GitHub puts into its token. */
const GITHUB_AUDIENCE = 'halos';
const HOLDER_KEY = 'workload-key.pem';

interface TokenRequest {
  readonly audiences: readonly string[];
  readonly scope?: string | undefined;
  /**
   * Declares that the job's hook denies tool calls with the placeholder of a hidden secret, so that
   * a gateway can hide secrets.
   */
  readonly guard?: string | undefined;
}

export interface Exchanged {
  readonly token: string;
  readonly ttlMs: number;
}

export interface Workload {
  readonly url: string;
  readonly client: ServerClient;
  readonly state: StateDirectory;
  readonly folder: JobFolder | undefined;
  /** The options with which another process, in any directory, is the same workload. */
  readonly options: readonly string[];
  /** Returns an agent token from a new exchange, so repeating the call renews the token. */
  token(audiences: readonly string[], scope?: string): Promise<string>;
  /** Obtains the issuer's ID token, which RFC 8693 calls the subject token. */
  subject(): Promise<string>;
  /** Exchanges the issuer's token, without waiting for a restart of the server. */
  exchange(subject: string, request: TokenRequest, timeoutMs?: number): Promise<Exchanged>;
  /** A digest that differs for the next job on the same machine. It needs no network. */
  fingerprint(): Promise<string>;
}

/** Returns the workload that the options describe, or undefined without `--workload`. */
export async function workloadOf(
  given: Given,
  { environment }: Console,
  host: Host,
): Promise<Workload | undefined> {
  const source = given.text('workload');
  if (source === undefined) return undefined;
  // Errors name the file, and end up in CI logs.
  if (/^eyJ[\w-]+\.[\w-]+\./.test(source)) {
    throw new UsageError(`--workload must be ${GITHUB} or a file name, not a token`);
  }
  const urlText = given.text('url');
  if (urlText === undefined) throw new UsageError('--workload requires --url');
  const url = serverUrl(given.origin('url'), urlText);
  const client = new ServerClient({ url, ca: await caOf(given), environment }, host);
  const caFile = given.text('ca-file');
  const state = stateOf(given, host);
  const folder = JobFolder.of(given, environment, host);
  const keyFile = join(state.path, HOLDER_KEY);
  const workload: Workload = {
    url,
    client,
    state,
    folder,
    options: [
      '--workload',
      source === GITHUB ? source : resolve(source),
      '--url',
      url,
      ...(caFile === undefined ? [] : ['--ca-file', resolve(caFile)]),
      ...(folder?.path === undefined ? [] : ['--job-dir', folder.path]),
    ],
    token: async (audiences, scope) => {
      const subject = await workload.subject();
      return (await client.retrying(() => workload.exchange(subject, { audiences, scope }))).token;
    },
    subject: () => (source === GITHUB ? fromGitHub(environment, host) : fromFile(source)),
    exchange: async (subject, request, timeoutMs) => {
      const key = await readOrCreatePrivateFile(keyFile, newKey, host.random);
      return exchange({ subject, key, timeoutMs, ...request }, client, host);
    },
    fingerprint: async () => {
      const secret = source === GITHUB ? gitHubAccess(environment) : jobIn(await fromFile(source));
      return digestOf(JSON.stringify([url, secret]));
    },
  };
  return workload;
}

/**
 * Identifies a token's job, in a way that stays the same when Kubernetes replaces a pod's token.
 */
function jobIn(token: string): unknown {
  const claims = unverifiedClaims(token);
  const job = jobKeyOf(runOf(claims));
  return job === undefined ? token : [claims['iss'], claims['sub'], job];
}

interface Exchange extends TokenRequest {
  readonly subject: string;
  /** The holder key in PEM, which allows exchanging one workload token repeatedly. */
  readonly key: string;
  readonly timeoutMs: number | undefined;
}

async function exchange(request: Exchange, client: ServerClient, host: Host): Promise<Exchanged> {
  const { timeoutMs } = request;
  // The public URL, which may differ from the address that this client uses.
  const metadata = operation(`GET ${METADATA_PATH}`);
  const { issuer } = await client.call(metadata, timeoutMs);
  const renewBody = () => formOf(request, typeof issuer === 'string' ? issuer : undefined, host);
  const call = { ...operation(`POST ${TOKEN_PATH}`), body: renewBody(), renewBody };
  const response = await client.call(call, timeoutMs);
  const { access_token: token, expires_in: seconds = 0 } = response;
  if (typeof token !== 'string') throw new Error('the server returned no token');
  return { token: printable(token), ttlMs: seconds * 1_000 };
}

/** The form of an exchange. Its proof of the holder's key can be used only once. */
function formOf(request: Exchange, issuer: string | undefined, host: Host): URLSearchParams {
  const { subject, audiences, scope, guard } = request;
  const key = createPrivateKey(request.key);
  const nowMs = host.clock.wallMs();
  const claims = {
    aud: issuer,
    iat: Math.floor(nowMs / 1000),
    jti: uuidV7(host.random, nowMs),
    ath: digestOf(subject),
  };
  const signed = [{ alg: 'ES256' }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  const signature = sign('sha256', Buffer.from(signed), { key, dsaEncoding: 'ieee-p1363' });
  const body = new URLSearchParams({
    grant_type: EXCHANGE_GRANT,
    subject_token: subject,
    subject_token_type: JWT_TYPE,
    holder_key: JSON.stringify(createPublicKey(key).export({ format: 'jwk' })),
    holder_proof: `${signed}.${signature.toString('base64url')}`,
  });
  for (const audience of audiences) body.append('audience', audience);
  if (scope !== undefined) body.set('scope', scope);
  if (guard !== undefined) {
    body.set('guard', guard);
    for (const [name, value] of Object.entries(GUARD_VERSION_PARAMETERS)) body.set(name, value);
  }
  return body;
}

/** GitHub gives each job its own credential for ID tokens. */
function gitHubAccess(
  environment: Console['environment'],
): Record<'address' | 'credential', string> {
  const { ACTIONS_ID_TOKEN_REQUEST_URL: address = '', ACTIONS_ID_TOKEN_REQUEST_TOKEN: credential } =
    environment;
  if (!URL.canParse(address) || !credential) {
    throw new UsageError('GitHub offers no ID token: give the job the permission id-token: write');
  }
  return { address, credential };
}

/**
 * Requests an ID token from GitHub. They expire within minutes, so each exchange needs a new one.
 */
async function fromGitHub(environment: Console['environment'], host: Host): Promise<string> {
  const { address, credential } = gitHubAccess(environment);
  const { origin, pathname, search } = new URL(address);
  const path = `${pathname}${search ? `${search}&` : '?'}audience=${GITHUB_AUDIENCE}`;
  const client = new ServerClient({ url: origin, environment }, host);
  const call: DeviceRequest<{ value: string }> = { method: 'GET', url: path, credential };
  const { value } = await client.retrying(() => client.call(call));
  if (typeof value !== 'string') throw new Error('GitHub returned no ID token');
  return value;
}

/** Reads the ID token from its file. Each exchange does so, because the issuer may replace it. */
async function fromFile(path: string): Promise<string> {
  const text = await readText(path).catch((error: unknown) => {
    throw new UsageError(`cannot read the workload token in ${path} (${whyUnreadable(error)})`);
  });
  const token = firstToken(text);
  if (token === '') throw new UsageError(`${path} contains no token`);
  return token;
}

function newKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
}
