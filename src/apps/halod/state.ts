/**
 * The state directory of `halod`, by default `~/.halod`. It holds the device's identity and key,
 * the outcome of its last report, and saved tokens. The identity, key and status files are written
 * only under its lock, and are replaced atomically, so `halod token` and `halod status` read them
 * without the lock.
 *
 * The lock is held by the daemon, or by a command that enrolls or reports. The profile holds the
 * settings that the organization gives to its coding agents. Its cache has a lock of its own. Hooks
 * keep short-lived files in the scratch folder.
 *
 * The default ignores `XDG_STATE_HOME`, because a shell, a service and an editor have different
 * environments, and must find the same directory.
 */

import { createPrivateKey, generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import {
  chmodSync,
  existsSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { hasCode, whyUnreadable } from '#command-line/files/private-file.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { digestOf } from '#identity/secrets.js';
import { replaceContent } from '#runtime/files/draft.js';
import { isRecord, parseJson } from '#runtime/json.js';
import { delay } from '#runtime/time/clock.js';
import type { OwnFormat } from '#secrets/own-formats.js';
import { type DirectoryLock, lockDirectory } from '#storage/file/directory/directory-lock.js';
import { attempt } from './attempt.js';
import { SCRATCH } from './file-names.js';
import type { Host } from './host.js';
import type { Posture } from './posture.js';

/** The enrolled device. Both credentials are in one file, so they change together. */
export interface Identity {
  readonly url: string;
  /** PEM certificates that replace the default roots. */
  readonly ca?: string | undefined;
  readonly id: string;
  readonly user: string;
  /** Identifies the token that enrolled it, so that repeating the command is harmless. */
  readonly tokenDigest: string;
  readonly credential: string;
  /** Saved before the server learns its digest, and kept until it authenticates. */
  readonly nextCredential?: string | undefined;
  readonly rotatedAtMs: number;
}

/** The outcome of the latest report. Losing it is harmless. */
export interface Contact {
  /** The device ID. */
  readonly id: string;
  readonly reportedAtMs?: number | undefined;
  readonly posture?: Posture | undefined;
  readonly error?: string | undefined;
  readonly isRevoked?: boolean;
  /** The facts of the last report, as JSON. */
  readonly reportedFacts?: string;
  /** Set if the posture expires too soon for the usual interval. */
  readonly reportEveryMs?: number | undefined;
  /** After a failure, no background attempt starts before this time. */
  readonly retryAtMs?: number | undefined;
  /** Whether the server has a profile for the device. */
  readonly hasProfile?: boolean | undefined;
  /** The newest version of `halod` whose upkeep has checked the clients' settings. */
  readonly settingsCheckedBy?: string | undefined;
}

const IDENTITY = 'device.json';
const CONTACT = 'status.json';
const KEY = 'device-key.pem';
/** Exists while an outage allows tool calls. Hooks create and remove it without the lock. */
const ALLOWS_OUTAGE = 'hook-allows-outage';
/** Exists while the policy only observes tool calls. Hooks write it without the lock too. */
const OBSERVES = 'hook-observes';
/** The company's own formats of secrets. Hooks write it without the lock too. */
const SECRET_FORMATS = 'hook-secret-formats.json';
/** With an agent's name, the file of `contentGuardUntilMs`. It is written without the lock. */
const CONTENT_GUARD = 'token-guard-';
const FACTS = 'facts.d';
/** The age at which a scratch file is removed. It is longer than any hook runs. */
const SCRATCH_MS = 900_000;
/** The cached profile, and what was written to the clients' files from it. */
const PROFILE = 'profile';
/** How long to wait for the profile's lock: enough for its holder to call the server twice. */
const PROFILE_LOCK_WAIT_MS = 30_000;
const LOCK_POLL_MS = 100;
/** How long to wait for the lock: enough for a background report and rotation to finish. */
const LOCK_WAIT_MS = 5_000;
/** The names that `halod` creates. A directory with only these may be made private. */
const OWN_NAMES = [
  /^(device(\.json|-key\.pem)|status\.json|facts\.d$|bin$|profile$|lock-.*\.sock$)/,
  /^(hook|setup|workload|token)-/,
];
const IS_WINDOWS = process.platform === 'win32';

/** Another process holds the directory's lock. */
export class LockedError extends Error {}

export class StateDirectory {
  readonly factsPath: string;
  readonly scratchPath: string;
  readonly profilePath: string;

  constructor(
    readonly path: string,
    private readonly host: Host,
  ) {
    this.factsPath = join(path, FACTS);
    this.scratchPath = join(path, SCRATCH);
    this.profilePath = join(path, PROFILE);
  }

  /** Creates the directory if needed, and runs `work` as its only writer. */
  async locked<T>(work: () => Promise<T>, waitMs = LOCK_WAIT_MS): Promise<T> {
    this.makePrivate();
    return await this.lockedAt(this.path, work, waitMs);
  }

  /**
   * Guards the profile and the clients' settings. It is a lock of its own, because a daemon holds
   * the directory's for as long as it runs.
   */
  async profileLocked<T>(work: () => Promise<T>): Promise<T> {
    this.host.fileSystem.makeDirectory(this.profilePath);
    return await this.lockedAt(this.profilePath, work, PROFILE_LOCK_WAIT_MS);
  }

  private async lockedAt<T>(path: string, work: () => Promise<T>, waitMs: number): Promise<T> {
    let lock = await this.tryLock(path);
    for (let waitedMs = 0; lock === undefined && waitedMs < waitMs; waitedMs += LOCK_POLL_MS) {
      await delay(this.host.clock, LOCK_POLL_MS);
      lock = await this.tryLock(path);
    }
    if (lock === undefined) {
      throw new LockedError(`another halod is already running in ${path}`);
    }
    try {
      return await work();
    } finally {
      lock.release();
    }
  }

  /** Removes the scratch files that no process uses anymore. A failure is harmless. */
  sweep(): void {
    try {
      for (const name of readdirSync(this.scratchPath)) {
        const path = join(this.scratchPath, name);
        const ageMs = this.host.clock.wallMs() - statSync(path).mtimeMs;
        if (Math.abs(ageMs) > SCRATCH_MS) rmSync(path, { force: true });
      }
    } catch {
      // Usually no hook has run yet.
    }
  }

  /** Reads the enrolled device. Undefined before enrollment. */
  identity(): Identity | undefined {
    const text = this.read(IDENTITY);
    if (text === undefined) return undefined;
    const saved = parsed<Identity>(text);
    const texts = [saved?.url, saved?.id, saved?.user, saved?.credential];
    if (texts.every((one) => typeof one === 'string') && Number.isFinite(saved?.rotatedAtMs)) {
      return saved;
    }
    throw new UsageError(
      `${join(this.path, IDENTITY)} is damaged: use \`halod enroll --force\` with a new token`,
    );
  }

  requireIdentity(): Identity {
    const identity = this.identity();
    if (identity !== undefined) return identity;
    throw new UsageError(`no device is enrolled in ${this.path}: run \`halod enroll --url URL\``);
  }

  saveIdentity(identity: Identity): void {
    this.write(IDENTITY, `${JSON.stringify(identity, undefined, 2)}\n`);
  }

  /**
   * Reads the last contact. An unreadable file counts as none, so that it stops no report or token.
   */
  contact({ id }: Identity): Contact {
    try {
      const saved = parsed<Contact>(this.read(CONTACT) ?? '');
      return saved?.id === id ? saved : { id };
    } catch {
      return { id };
    }
  }

  saveContact(contact: Contact): void {
    this.write(CONTACT, `${JSON.stringify(contact, undefined, 2)}\n`);
  }

  /** The policy's `hooks.onOutage`, as of the server's last response to a hook. */
  get allowsDuringOutage(): boolean {
    return existsSync(join(this.path, ALLOWS_OUTAGE));
  }

  set allowsDuringOutage(allows: boolean) {
    this.setMarker(ALLOWS_OUTAGE, allows);
  }

  /** Whether the policy's `hooks.mode` was `observe`, as of the last `saveOutageSettings`. */
  get isObserving(): boolean {
    return existsSync(join(this.path, OBSERVES));
  }

  /** Saves what a hook must know of the policy while it cannot reach the server. */
  saveOutageSettings(onOutage: string | undefined, isObserving: boolean): void {
    this.allowsDuringOutage = onOutage === 'allow';
    // The mode matters only for calls that an outage allows, so a full disk must not block a call.
    if (onOutage === 'allow') attempt(() => this.setMarker(OBSERVES, isObserving));
  }

  /** As of the server's last response to a hook. The next response repairs a damaged file. */
  get secretFormats(): readonly OwnFormat[] {
    const saved = parsed<unknown>(attempt(() => this.read(SECRET_FORMATS)) ?? '');
    return Array.isArray(saved) && saved.every(isOwnFormat) ? saved : [];
  }

  set secretFormats(formats: readonly OwnFormat[]) {
    attempt(() => this.write(SECRET_FORMATS, `${JSON.stringify(formats)}\n`));
  }

  /** The last model token of a coding agent, or the token of a job's hook. */
  savedToken(agent: string): string | undefined {
    return this.read(`token-${agent}`)?.trim();
  }

  /** Saves a token, or removes it for undefined. It is only a fallback, so a failure is ignored. */
  saveToken(agent: string, token: string | undefined): void {
    try {
      if (token === undefined) rmSync(join(this.path, `token-${agent}`), { force: true });
      else this.write(`token-${agent}`, `${token}\n`);
    } catch {
      return;
    }
  }

  /**
   * When the last of an agent's tokens that declare the guard by content expires, or zero. The
   * saved token cannot show this, because another session can replace it with a weaker one.
   */
  contentGuardUntilMs(agent: string): number {
    return Number(attempt(() => this.read(CONTENT_GUARD + agent))) || 0;
  }

  extendContentGuard(agent: string, untilMs: number): void {
    if (untilMs <= this.contentGuardUntilMs(agent)) return;
    attempt(() => this.write(CONTENT_GUARD + agent, `${untilMs}\n`));
  }

  /** The private key that makes enrollment safe to retry, in PEM. Created if missing or damaged. */
  deviceKey(): string {
    const saved = this.read(KEY);
    if (saved !== undefined && isDeviceKey(saved)) return saved;
    const { privateKey } = generateKeyPairSync('ed25519');
    const pem = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
    this.write(KEY, pem);
    return pem;
  }

  private setMarker(name: string, isSet: boolean): void {
    const path = join(this.path, name);
    if (isSet === existsSync(path)) return;
    if (isSet) writeFileSync(path, '', { mode: 0o600 });
    else rmSync(path, { force: true });
  }

  private tryLock(path: string): Promise<DirectoryLock | undefined> {
    const { fileSystem, random } = this.host;
    const locking = IS_WINDOWS
      ? lockPipe(path)
      : lockDirectory({ dataDir: path, fileSystem, random });
    return locking.catch((error: unknown) => {
      if (hasCode(error, 'directory_held') || hasCode(error, 'EADDRINUSE')) return undefined;
      throw error;
    });
  }

  private makePrivate(): void {
    const { fileSystem } = this.host;
    try {
      fileSystem.makeDirectory(this.path);
    } catch (error) {
      throw new UsageError(`cannot create ${this.path} (${whyUnreadable(error)})`);
    }
    if (!IS_WINDOWS && (statSync(this.path).mode & 0o077) !== 0) {
      // Changing the mode of a directory with other uses, such as a home, would break them.
      if (!fileSystem.list(this.path).every((name) => OWN_NAMES.some((own) => own.test(name)))) {
        const advice = 'use a dedicated directory, or run chmod 700 on it';
        throw new UsageError(`other users can access ${this.path}: ${advice}`);
      }
      chmodSync(this.path, 0o700);
    }
    fileSystem.makeDirectory(this.factsPath);
  }

  private read(name: string): string | undefined {
    const path = join(this.path, name);
    try {
      return readFileSync(path, 'utf8');
    } catch (error) {
      if (hasCode(error, 'ENOENT')) return undefined;
      throw new Error(`cannot read ${path} (${whyUnreadable(error)})`);
    }
  }

  /** Replaces a file durably. The temporary name is fixed, so crashes leave no pile of secrets. */
  private write(name: string, text: string): void {
    const { fileSystem } = this.host;
    const path = join(this.path, name);
    try {
      replaceContent({ fileSystem, path, draftPath: `${path}.tmp` }, text, { isSynced: true });
      // Windows cannot flush a directory.
      if (!IS_WINDOWS) fileSystem.syncDirectory(this.path);
    } catch (error) {
      throw new Error(`cannot write ${path} (${whyUnreadable(error)})`);
    }
  }
}

function isDeviceKey(pem: string): boolean {
  try {
    return createPrivateKey(pem).asymmetricKeyType === 'ed25519';
  } catch {
    return false;
  }
}

function parsed<T>(text: string): T | undefined {
  return parseJson(text.trim()) as T | undefined;
}

/**
 * Takes the lock on Windows, where Node has no Unix sockets. A pipe also vanishes with its process.
 */
async function lockPipe(path: string): Promise<DirectoryLock> {
  const server = createServer((socket) => socket.destroy());
  server.listen(`\\\\.\\pipe\\halod-${digestOf(realpathSync.native(path))}`);
  await once(server, 'listening');
  server.unref();
  return { release: () => void server.close() };
}

/** Any alphabet is valid here, because a later server can send one that this release lacks. */
function isOwnFormat(value: unknown): value is OwnFormat {
  if (!isRecord(value)) return false;
  const { name, prefix, alphabet, minLength, maxLength } = value;
  return (
    [name, prefix, alphabet].every((text) => typeof text === 'string' && text !== '') &&
    [minLength, maxLength].every((length) => Number.isSafeInteger(length) && Number(length) >= 0) &&
    Number(minLength) <= Number(maxLength)
  );
}
