/**
 * Loads `--admin-token-file` at startup, creates it if missing, and reloads it when its content
 * changes, so that tokens rotate without a restart. It polls, because a file watcher misses the
 * symbolic link swap that orchestrators use to update a mounted secret. A folder holds one token
 * per file.
 */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode, readOrMakePrivateFile, readText } from '../command-line/private-file.js';
import { ROLES } from '../credentials/roles.js';
import { digestOf, mintSecret, type SecretKind } from '../credentials/secrets.js';
import type { AdminToken } from '../http/callers/authorization.js';
import { CodedError } from '../runtime/failure.js';
import type { Log } from '../runtime/log/log.js';
import type { Random } from '../runtime/random.js';
import { TextError } from '../runtime/text/decode-text.js';
import { parseTokens } from '../runtime/text/secret-lines.js';
import { type Clock, repeat } from '../runtime/time/clock.js';

/** A removed token works for at most this long; one small read a second costs nothing. */
export const ADMIN_TOKENS_POLL_MS = 1_000;
/** 32 characters of base62 carry 190 bits; anything shorter invites a chosen password. */
const TOKEN_LENGTH_MIN = 32;
const NAME_LENGTH_MAX = 256;
/** Every request of an administrator is compared with each of them, in constant time. */
export const ADMIN_TOKENS_MAX = 256;
/** What orchestrators hide and editors keep of what stood there: a token that was taken away. */
const LEFT_BEHIND = /^[.#]|~$|\.(bak|orig|save|sw[a-p]|tmp)$/i;

/**
 * Reads tokens from text: one per line, each at least 32 visible ASCII characters without a colon,
 * optionally `name:token` or, for one that may not do everything, `name:role:token`; `#` begins a
 * comment. A token without a name is called `defaultName`, from the second one on with the number
 * of its line. Throws `CodedError` `admin_tokens_invalid`, which names the line and never its
 * content.
 */
export function parseAdminTokens(text: string, defaultName = 'admin'): AdminToken[] {
  const tokens: FoundToken[] = [];
  let unnamed = 0;
  try {
    for (const { line, name: given, role, token } of parseTokens(text)) {
      if (given === undefined) unnamed += 1;
      const name = given ?? (unnamed > 1 ? `${defaultName}-${line}` : defaultName);
      const digest = digestOf(soundToken(token, line));
      if (!isSoundName(name)) throw new TextError(line, 'has an invalid name');
      tokens.push({ name, digest, ...roleOf(role, line), where: `line ${line}` });
    }
  } catch (error) {
    refuse(error);
  }
  return distinct(tokens);
}

/** A token, and where it stands. */
type FoundToken = AdminToken & { readonly where: string };

/** What is no role may be a part of a token, and is not repeated. Without one it is `admin`. */
function roleOf(given: string | undefined, line: number): Pick<AdminToken, 'role'> {
  if (given === undefined || given === 'admin') return {};
  const role = ROLES.find((one) => one === given);
  if (role !== undefined) return { role };
  throw new TextError(line, `has an unknown role: use one of ${ROLES.join(', ')}`);
}

function soundToken(token: string, line: number): string {
  if (token.length < TOKEN_LENGTH_MIN) {
    throw new TextError(line, `has a token shorter than ${TOKEN_LENGTH_MIN} characters`);
  }
  if (!/^[\x21-\x39\x3b-\x7e]+$/.test(token)) {
    throw new TextError(line, 'has a token with characters that are invalid in an HTTP header');
  }
  return token;
}

function isSoundName(name: string): boolean {
  return name.length <= NAME_LENGTH_MAX && /^[\x21-\x7e]+$/.test(name) && !/["'`{}]/.test(name);
}

/** Each token once. One token under two names or roles would leave open who acted, and as what. */
function distinct(found: readonly FoundToken[]): AdminToken[] {
  const byDigest = new Map<string, AdminToken>();
  for (const { where, ...token } of found) {
    const same = byDigest.get(token.digest) ?? token;
    if (same.name !== token.name || same.role !== token.role) {
      throw invalid(`${where} repeats a token with a different name or role`);
    }
    byDigest.set(token.digest, token);
  }
  if (byDigest.size === 0) throw invalid('it contains no tokens');
  if (byDigest.size > ADMIN_TOKENS_MAX)
    throw invalid(`it contains more than ${ADMIN_TOKENS_MAX} tokens`);
  return [...byDigest.values()];
}

function invalid(why: string): CodedError {
  return new CodedError('admin_tokens_invalid', `the token file cannot be used: ${why}`);
}

function refuse(error: unknown): never {
  throw error instanceof TextError ? invalid(error.message) : error;
}

/** What `watchAdminTokens` needs. */
export interface AdminTokensOptions {
  readonly path: string;
  /** What a missing file is made with; default: the token of an administrator. */
  readonly kind?: SecretKind;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** Called with the tokens in force, at start and after every change. */
  readonly onTokens: (tokens: readonly AdminToken[]) => void;
}

/** A watch that is under way. */
export interface AdminTokensWatch {
  /** Idempotent; no call of `onTokens` follows. */
  close(): void;
}

/**
 * Makes the file if it is missing, hands over its tokens and goes on doing so. A file that turns
 * unreadable or wrong leaves the last good tokens in force, and the log says so once. Rejects with
 * `CodedError` `admin_tokens_invalid` if it is wrong at start.
 */
export async function watchAdminTokens(options: AdminTokensOptions): Promise<AdminTokensWatch> {
  const { path, kind = 'admin', clock, random, log, onTokens } = options;
  await makeIfMissing(path, kind, random);
  let seen = await readTokens(path);
  onTokens(seen.tokens);
  let complaint = '';
  let closed = false;
  const look = async (): Promise<void> => {
    const now = await readTokens(path).catch((error: unknown) => complain(error));
    if (closed) return;
    if (now !== undefined) {
      complaint = '';
      if (now.fingerprint !== seen.fingerprint) {
        seen = now;
        log.info({ names: now.tokens.map((token) => token.name) }, 'Tokens reloaded.');
        onTokens(now.tokens);
      }
    }
  };
  const complain = (error: unknown): undefined => {
    const reason = error instanceof Error ? error.message : 'unknown';
    if (reason !== complaint && !closed) {
      log.warn({ path, reason }, 'Failed to reload tokens; keeping the last valid set.');
    }
    complaint = reason;
  };
  const timer = repeat(clock, ADMIN_TOKENS_POLL_MS, look);
  return {
    close: () => {
      closed = true;
      timer.cancel();
    },
  };
}

async function makeIfMissing(path: string, kind: SecretKind, random: Random): Promise<void> {
  try {
    if ((await stat(path)).isDirectory()) return;
  } catch (error) {
    if (!hasCode(error, 'ENOENT')) throw error;
  }
  const content = (): string => `${mintSecret(kind, random)}\n`;
  await readOrMakePrivateFile(path, content, random);
}

interface ReadTokens {
  readonly tokens: readonly AdminToken[];
  /** Equal if and only if the names and tokens are. */
  readonly fingerprint: string;
}

async function readTokens(path: string): Promise<ReadTokens> {
  const folder = (await stat(path)).isDirectory();
  const tokens = folder ? await readFolder(path) : await readOne(path);
  return { tokens, fingerprint: JSON.stringify(tokens) };
}

async function readOne(path: string, name?: string): Promise<AdminToken[]> {
  try {
    return parseAdminTokens(await readText(path).catch(refuse), name);
  } catch (error) {
    throw naming(path, error);
  }
}

function naming(path: string, error: unknown): unknown {
  if (!(error instanceof CodedError)) return error;
  return new CodedError(error.code, `${path}: ${error.message}`);
}

/** One token per file, named by the file. */
async function readFolder(path: string): Promise<AdminToken[]> {
  const names = (await readdir(path)).filter((name) => !LEFT_BEHIND.test(name)).sort();
  const found: FoundToken[] = [];
  for (const name of names) {
    const file = join(path, name);
    if (!(await stat(file)).isFile()) continue;
    const tokens = await readOne(file, name);
    found.push(...tokens.map((token) => ({ ...token, where: `file ${name}` })));
  }
  try {
    return distinct(found);
  } catch (error) {
    throw naming(path, error);
  }
}
