/**
 * Loads `--admin-token-file` at startup, creates it if missing, and reloads it when its content
 * changes, so that tokens rotate without a restart. It polls, because a file watcher misses the
 * symbolic link swap that orchestrators use to update a mounted secret. The path may also be a
 * folder of token files.
 *
 * A token's name is also its "holder": the user whose kill or deprovisioning stops the token. A
 * bare token has no holder, unless it is in a folder, where its file names one.
 */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode, readOrCreatePrivateFile, readText } from '#command-line/files/private-file.js';
import type { AdminToken } from '#http/callers/authorization.js';
import { ROLES } from '#identity/roles.js';
import { digestOf, mintSecret, type SecretKind } from '#identity/secrets.js';
import { canonicalUser } from '#policy/request/user-name.js';
import { CodedError } from '#runtime/failure.js';
import type { Log } from '#runtime/log/log.js';
import type { Random } from '#runtime/random.js';
import { TextError } from '#runtime/text/decode-text.js';
import { parseTokens } from '#runtime/text/secret-lines.js';
import { type Clock, repeat } from '#runtime/time/clock.js';

/** A valid change takes effect within this time; one small read a second costs nothing. */
export const ADMIN_TOKENS_POLL_MS = 1_000;
/** 32 characters of base62 carry 190 bits; anything shorter invites a chosen password. */
const TOKEN_LENGTH_MIN = 32;
const NAME_LENGTH_MAX = 256;
const DEFAULT_NAME = 'admin';
/** Every admin request is compared with each token, in constant time. */
export const ADMIN_TOKENS_MAX = 256;
/** Hidden files of orchestrators and editor backups, which may hold a removed token. */
const IGNORED_FILE = /^[.#]|~$|\.(bak|orig|save|sw[a-p]|tmp)$/i;

/**
 * Parses one token per line, as `token`, `name:token` or `name:role:token`; `#` starts a comment. A
 * token has at least 32 visible ASCII characters and no colon. Bare tokens are called `fileName` or
 * `admin`, with the line number appended from the second one on. Throws `CodedError`
 * `admin_tokens_invalid`, which names the line but never quotes it.
 */
export function parseAdminTokens(text: string, fileName?: string): AdminToken[] {
  const defaultName = fileName ?? DEFAULT_NAME;
  // A file called `admin`, as in a mounted secret, names the token's purpose and not its holder.
  const fileHolder = canonicalUser(defaultName) === DEFAULT_NAME ? undefined : fileName;
  const tokens: FoundToken[] = [];
  let unnamed = 0;
  try {
    for (const { line, name: writtenName, role, token } of parseTokens(text)) {
      if (writtenName === undefined) unnamed += 1;
      const name = writtenName ?? (unnamed > 1 ? `${defaultName}-${line}` : defaultName);
      const digest = digestOf(validateToken(token, line));
      if (!isValidName(name)) throw new TextError(line, 'has an invalid name');
      const holderName = writtenName ?? fileHolder;
      const holder = holderName === undefined ? {} : { holder: canonicalUser(holderName) };
      tokens.push({ name, digest, ...holder, ...parseRole(role, line), where: `line ${line}` });
    }
  } catch (error) {
    rethrowAsInvalid(error);
  }
  return distinct(tokens);
}

type FoundToken = AdminToken & { readonly where: string };

/** Defaults to `admin`. An unknown role is not quoted, because it may be part of a token. */
function parseRole(given: string | undefined, line: number): Pick<AdminToken, 'role'> {
  if (given === undefined || given === 'admin') return {};
  const role = ROLES.find((one) => one === given);
  if (role !== undefined) return { role };
  throw new TextError(line, `has an unknown role: use one of ${ROLES.join(', ')}`);
}

function validateToken(token: string, line: number): string {
  if (token.length < TOKEN_LENGTH_MIN) {
    throw new TextError(line, `has a token shorter than ${TOKEN_LENGTH_MIN} characters`);
  }
  if (!/^[\x21-\x39\x3b-\x7e]+$/.test(token)) {
    throw new TextError(line, 'has a token with characters that are invalid in an HTTP header');
  }
  return token;
}

/** Rejects the quotes and braces of other file formats, but not the apostrophe in `o'brien`. */
function isValidName(name: string): boolean {
  const hasSyntax = /["`{}]|^'.*'$/.test(name);
  return name.length <= NAME_LENGTH_MAX && /^[\x21-\x7e]+$/.test(name) && !hasSyntax;
}

/**
 * Removes duplicates. A token with two names or roles is an error: its caller would be ambiguous.
 */
function distinct(found: readonly FoundToken[]): AdminToken[] {
  const byDigest = new Map<string, AdminToken>();
  for (const { where, ...token } of found) {
    const same = byDigest.getOrInsert(token.digest, token);
    if (same.name !== token.name || same.role !== token.role) {
      throw invalid(`${where} repeats a token with a different name or role`);
    }
  }
  if (byDigest.size === 0) throw invalid('it contains no tokens');
  if (byDigest.size > ADMIN_TOKENS_MAX)
    throw invalid(`it contains more than ${ADMIN_TOKENS_MAX} tokens`);
  return [...byDigest.values()];
}

function invalid(why: string): CodedError {
  return new CodedError('admin_tokens_invalid', `the token file cannot be used: ${why}`);
}

function rethrowAsInvalid(error: unknown): never {
  throw error instanceof TextError ? invalid(error.message) : error;
}

export interface AdminTokensOptions {
  readonly path: string;
  /** The kind of token to generate for a missing file. Default: `admin`. */
  readonly kind?: SecretKind;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** Called with the active tokens, at startup and after every change. */
  readonly onTokens: (tokens: readonly AdminToken[]) => void;
}

export interface AdminTokensWatch {
  /** Why the file’s current content is not in use. */
  rejection(): string | undefined;
  /** Idempotent. `onTokens` is not called afterward. */
  close(): void;
}

/**
 * Creates the file if it is missing, then polls it. If it becomes unreadable or invalid, the last
 * valid tokens stay active and one warning is logged. Rejects with `CodedError`
 * `admin_tokens_invalid` if it is invalid at startup.
 */
export async function watchAdminTokens(options: AdminTokensOptions): Promise<AdminTokensWatch> {
  const { path, kind = 'admin', clock, random, log, onTokens } = options;
  await makeIfMissing(path, kind, random);
  let active = await readTokens(path);
  onTokens(active.tokens);
  let lastWarning = '';
  let closed = false;
  const poll = async (): Promise<void> => {
    const latest = await readTokens(path).catch((error: unknown) => warnOnce(error));
    if (closed) return;
    if (latest !== undefined) {
      lastWarning = '';
      if (latest.fingerprint !== active.fingerprint) {
        active = latest;
        log.info({ names: latest.tokens.map((token) => token.name) }, 'Tokens reloaded.');
        onTokens(latest.tokens);
      }
    }
  };
  const warnOnce = (error: unknown): undefined => {
    const reason = error instanceof Error ? error.message : 'unknown';
    if (reason !== lastWarning && !closed) {
      log.warn({ path, reason }, 'Failed to reload tokens; keeping the last valid set.');
    }
    lastWarning = reason;
  };
  const timer = repeat(clock, ADMIN_TOKENS_POLL_MS, poll);
  return {
    rejection: () => lastWarning || undefined,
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
  await readOrCreatePrivateFile(path, content, random);
}

interface ReadTokens {
  readonly tokens: readonly AdminToken[];
  /** Equal if and only if the names, roles and tokens are. */
  readonly fingerprint: string;
}

async function readTokens(path: string): Promise<ReadTokens> {
  const folder = (await stat(path)).isDirectory();
  const tokens = folder ? await readFolder(path) : await readOne(path);
  return { tokens, fingerprint: JSON.stringify(tokens) };
}

async function readOne(path: string, name?: string): Promise<AdminToken[]> {
  try {
    return parseAdminTokens(await readText(path).catch(rethrowAsInvalid), name);
  } catch (error) {
    throw withPath(path, error);
  }
}

function withPath(path: string, error: unknown): unknown {
  if (!(error instanceof CodedError)) return error;
  return new CodedError(error.code, `${path}: ${error.message}`);
}

/** Reads every token file in the folder. An unnamed token takes its file's name. */
async function readFolder(path: string): Promise<AdminToken[]> {
  const names = (await readdir(path)).filter((name) => !IGNORED_FILE.test(name)).sort();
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
    throw withPath(path, error);
  }
}
