/**
 * An enrolled device and its credential rotation.
 *
 * The next credential is saved before the server learns its digest, and the current one is dropped
 * only after the next one has authenticated. Whatever is lost in between, and for however long,
 * one of the two saved credentials is the one that the server accepts.
 */

import { type BodyOf, operation } from '#client/api/operations.js';
import { GUARD_VERSION_PARAMETERS } from '#coding-agents/hooks/secret-placeholder.js';
import { printable } from '#command-line/program/console.js';
import { digestOf, mintSecret } from '#identity/secrets.js';
import { DAY_MS } from '#runtime/time/units.js';
import { attempt } from './attempt.js';
import { SeenKills } from './hook/seen-kills.js';
import type { Host } from './host.js';
import {
  CallError,
  type DeviceRequest,
  isRejected,
  type ServerClient,
  SIGN_IN_REQUIRED,
} from './server-client.js';
import type { Identity, StateDirectory } from './state.js';

const ROTATION_MS = 7 * DAY_MS;
/**
 * How long the old credential stays valid. This is the server's maximum, because agents cache the
 * output of `halod token`.
 */
const OVERLAP_SECONDS = 3_600;
/** The timeout for trying the next credential. Agents give their key helper only a few seconds. */
const PROBE_MS_MAX = 3_000;

const STOPPED = ['device_killed', 'device_revoked'];

/** The route that only authenticates. Every server version has it. */
export const AUTHENTICATE = operation('GET /api/v1/auth/device');

/** Calls the server as the device. Only `rotate` needs the directory's lock. */
export class Device {
  constructor(
    public identity: Identity,
    readonly client: ServerClient,
    private readonly state: StateDirectory,
    private readonly host: Host,
    /** The path that `--ca-file` named, which a background process needs too. */
    readonly caFile?: string,
  ) {}

  /**
   * Calls the server. If the device turns out to be killed or revoked, it also records that hooks
   * may no longer allow calls during an outage.
   */
  async call<T>(
    call: Omit<DeviceRequest<T>, 'credential'>,
    timeoutMs?: number,
  ): Promise<Partial<T>> {
    try {
      return await this.callWithEitherCredential<T>(call, timeoutMs);
    } catch (error) {
      if (isRejected(error, ...STOPPED)) {
        // In a sandbox the state is read-only, which must not hide the rejection.
        attempt(() => {
          this.state.allowsDuringOutage = false;
        });
      }
      throw error;
    }
  }

  /** Falls back to the next credential if the current one has expired. */
  private async callWithEitherCredential<T>(
    call: Omit<DeviceRequest<T>, 'credential'>,
    timeoutMs?: number,
  ): Promise<Partial<T>> {
    const { credential, nextCredential } = this.identity;
    try {
      return await this.client.call<T>({ ...call, credential }, timeoutMs);
    } catch (error) {
      if (nextCredential === undefined || !isUnknown(error)) throw error;
      return this.client.call<T>({ ...call, credential: nextCredential }, timeoutMs);
    }
  }

  /**
   * Requests a token for an agent that acts for the device's user. With `onceWithinMs`, it does not
   * wait for a restart of the server.
   */
  async agentToken(
    { guard, ...body }: BodyOf<'POST /api/v1/agent-credentials'> & { guard?: string | undefined },
    onceWithinMs?: number,
  ): Promise<string> {
    const query = guard === undefined ? {} : { guard, ...GUARD_VERSION_PARAMETERS };
    const attempt = () =>
      this.call(operation('POST /api/v1/agent-credentials', { query, body }), onceWithinMs).catch(
        (error: unknown) => {
          if (isRejected(error, 'agent_killed')) new SeenKills(this.state).add(body, 'agent');
          throw error;
        },
      );
    const { access_token: token } = await (onceWithinMs === undefined
      ? this.client.retrying(attempt)
      : attempt());
    if (typeof token !== 'string') throw new Error('the server returned no token');
    return printable(token);
  }

  /** Returns the credential to give to other programs. Calls the server only during a rotation. */
  async usableCredential(): Promise<string> {
    const { credential, nextCredential } = this.identity;
    if (nextCredential === undefined) return credential;
    const isAccepted = await this.isKnown(nextCredential, PROBE_MS_MAX).catch(() => false);
    return isAccepted ? nextCredential : credential;
  }

  /**
   * Whether a rotation is unfinished, or the last one is a week old. One that is dated a week ahead
   * counts too, because the clock was wrong.
   */
  get isRotationDue(): boolean {
    const ageMs = this.host.clock.wallMs() - this.identity.rotatedAtMs;
    return this.identity.nextCredential !== undefined || Math.abs(ageMs) >= ROTATION_MS;
  }

  /** Starts or resumes a rotation. If it throws, both credentials stay saved. */
  async rotate(): Promise<void> {
    const { credential, nextCredential = mintSecret('device', this.host.random) } = this.identity;
    // Saved again when resuming, because the earlier process may have died before its flush.
    this.save({ nextCredential });
    const body = { credentialDigest: digestOf(nextCredential), overlapSeconds: OVERLAP_SECONDS };
    try {
      const path = { id: this.identity.id };
      await this.client.call({
        ...operation('POST /api/v1/devices/{id}/rotate', { path, body }),
        credential,
      });
    } catch (error) {
      if (!isUnknown(error)) throw error;
    }
    if (!(await this.isKnown(nextCredential))) {
      throw new Error('the server did not accept the new credential');
    }
    const rotatedAtMs = this.host.clock.wallMs();
    this.save({ credential: nextCredential, nextCredential: undefined, rotatedAtMs });
  }

  /** Whether the server recognizes a credential as this device's. Throws if it cannot tell. */
  async isKnown(credential: string, timeoutMs?: number): Promise<boolean> {
    try {
      const call = { ...AUTHENTICATE, credential };
      const { device } = await this.client.call(call, timeoutMs);
      return device?.id === this.identity.id;
    } catch (error) {
      if (isUnknown(error)) return false;
      if (isRejected(error, 'device_killed', SIGN_IN_REQUIRED)) return true;
      throw error;
    }
  }

  private save(changes: Partial<Identity>): void {
    const changed = { ...this.identity, ...changes };
    this.state.saveIdentity(changed);
    this.identity = changed;
  }
}

function isUnknown(error: unknown): boolean {
  return error instanceof CallError && error.isUnknownCredential;
}
