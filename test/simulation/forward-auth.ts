/**
 * The HTTP thread's logic without HTTP: passes client requests to the production actor clients,
 * with the production staleness rule.
 */

import type { KillEntry, KillListClient } from '../../src/actors/control/kill-list/contract.js';
import { killList } from '../../src/actors/control/kill-list/contract.js';
import type { Claims } from '../../src/actors/identity/agents/claims.js';
import { agents, type Exchange } from '../../src/actors/identity/agents/contract.js';
import { agentAuthenticatingActor } from '../../src/actors/identity/agents/http/authentication.js';
import {
  allowedId,
  allowedUser,
  type DevicesClient,
  type DeviceView,
  devices,
} from '../../src/actors/identity/devices/contract.js';
import { type LimiterClient, limiter } from '../../src/actors/replicas/limiter/contract.js';
import type { ForgetCredentials } from '../../src/credentials/auth-cache.js';
import { digestOf } from '../../src/credentials/secrets.js';
import {
  CACHED_MAX_MS,
  CredentialCache,
  type PendingAuthentication,
} from '../../src/http/forward-auth/credential-cache.js';
import type { ActorChannel } from '../../src/runtime/actors/actor-channel.js';
import { type Client, clientOf } from '../../src/runtime/actors/contract.js';
import { CodedError, isFailure } from '../../src/runtime/failure.js';
import { type Clock, repeat } from '../../src/runtime/time/clock.js';
import { adminParty } from '../../src/writes/audit-event-kinds.js';
import type { Idempotency } from '../../src/writes/idempotency.js';

/** A client request. `key` is its idempotency key. */
export type ClientRequest =
  | {
      readonly kind: 'mint';
      readonly user: string;
      readonly ttlSeconds: number;
      readonly key?: string;
    }
  | { readonly kind: 'void'; readonly user: string; readonly key?: string }
  | {
      readonly kind: 'enroll';
      readonly token: string;
      readonly name: string;
      readonly deviceKey?: string;
      readonly key?: string;
    }
  | { readonly kind: 'authenticate'; readonly credential: string }
  | {
      readonly kind: 'rotate';
      readonly id: string;
      readonly overlapSeconds: number;
      /** The device's own credential. Absent when an admin makes the call. */
      readonly credential?: string;
      readonly key?: string;
    }
  | { readonly kind: 'revoke'; readonly id: string; readonly reason: string; readonly key?: string }
  | { readonly kind: 'get'; readonly id: string }
  | {
      readonly kind: 'list';
      readonly limit: number;
      readonly after: number;
      readonly user?: string;
    }
  | {
      readonly kind: 'kill';
      readonly target: KillSubject;
      readonly reason: string;
      readonly expiresAtMs?: number;
      readonly key?: string;
    }
  | { readonly kind: 'lift'; readonly target: KillSubject; readonly key?: string }
  | { readonly kind: 'killList' }
  | { readonly kind: 'exchange'; readonly subject: Exchange['subject'] }
  | { readonly kind: 'useToken'; readonly claims: Claims }
  | { readonly kind: 'revokeToken'; readonly jti: string }
  /** Counts a failed authentication. The HTTP thread itself sends this. */
  | { readonly kind: 'fail'; readonly address: string };

/** Only these two kinds of kill affect devices. */
export interface KillSubject {
  readonly kind: 'device' | 'user';
  readonly id: string;
}

/** The union of the response fields that the checks use. */
export interface AnswerValue {
  readonly token?: string;
  readonly expiresAtMs?: number;
  readonly credential?: string;
  readonly device?: DeviceView;
  /** The authenticated device. */
  readonly allowed?: { readonly id: string; readonly user: string };
  readonly items?: readonly DeviceView[];
  readonly next?: number;
  readonly epoch?: string;
  readonly version?: number;
  readonly claims?: Claims;
  readonly entry?: KillEntry;
  readonly entries?: readonly KillEntry[];
}

/** A response: a value or an error code. */
export type Answer = { readonly value: AnswerValue } | { readonly code: string };

const WHOLE_GRANT = { issuer: 'halos', audiences: [], scope: [] };

/** One HTTP thread's access to the actors of its process. */
export class ForwardAuth {
  private readonly devices: DevicesClient;
  private readonly remembered: CredentialCache<AnswerValue>;
  private readonly agents: Client<typeof agents>;
  private readonly agentTokens: CredentialCache<AnswerValue>;
  private readonly kills: KillListClient;
  private readonly limiter: LimiterClient;

  constructor(
    channel: ActorChannel,
    private readonly clock: Clock,
  ) {
    this.devices = clientOf(devices, channel.ref(devices.name));
    const answer = (packed: string): AnswerValue => ({
      allowed: { id: allowedId(packed), user: allowedUser(packed) },
    });
    this.agents = clientOf(agents, channel.ref(agents.name));
    // Signing needs real threads, so a token here is only its unsigned claims.
    const unsigned = { verify: async (token: string) => JSON.parse(token) as Claims };
    this.agentTokens = new CredentialCache(
      agentAuthenticatingActor(unsigned, this.agents),
      () => ({}),
      clock,
    );
    repeat(clock, CACHED_MAX_MS / 2, () => this.agentTokens.rotate());
    this.remembered = new CredentialCache(this.devices, answer, clock);
    repeat(clock, CACHED_MAX_MS / 2, () => this.remembered.rotate());
    this.kills = clientOf(killList, channel.ref(killList.name));
    this.limiter = clientOf(limiter, channel.ref(limiter.name));
  }

  /** Calls `settle` in the event-loop iteration in which the response leaves the process. */
  pass(asked: ClientRequest, settle: (answer: Answer) => void): void {
    if (asked.kind === 'authenticate') {
      this.authenticate(this.remembered, digestOf(asked.credential), settle);
      return;
    }
    if (asked.kind === 'useToken') {
      this.authenticate(this.agentTokens, JSON.stringify(asked.claims), settle);
      return;
    }
    if (asked.kind === 'fail') {
      const attempt = { class: 'device', address: asked.address } as const;
      this.limiter.failed(attempt, {
        answered: (answer) => settle(isFailure(answer) ? { code: answer.failure } : { value: {} }),
      });
      return;
    }
    this.value(asked).then(
      (value) => settle({ value }),
      (error: unknown) => settle({ code: codeOf(error) }),
    );
  }

  private authenticate(
    cache: CredentialCache<AnswerValue>,
    digest: string,
    settle: (answer: Answer) => void,
  ): void {
    const known = cache.now(digest);
    if (known !== undefined) {
      settle({ value: known });
      return;
    }
    const admission: PendingAuthentication = {
      digest,
      startedMs: this.clock.monotonicMs(),
      isCached: cache.has(digest),
      answered: (answer, freshSinceMs) => {
        if (isFailure(answer)) {
          settle({ code: answer.failure });
          return;
        }
        const nowMs = this.clock.monotonicMs();
        const allowed = cache.allowedBy(admission, answer, freshSinceMs, nowMs);
        if (allowed === 'stale') settle({ code: 'stale' });
        else if (allowed !== undefined) settle({ value: allowed });
      },
    };
    cache.ask(admission);
  }

  /** Handles an actor's broadcast, which is ordered with its responses. */
  hear(actor: string, broadcast: unknown): void {
    if (actor === devices.name) this.remembered.evict(broadcast as ForgetCredentials);
    if (actor === agents.name) this.agentTokens.evict(broadcast as ForgetCredentials);
  }

  private async value(
    asked: Exclude<ClientRequest, { kind: 'authenticate' | 'useToken' | 'fail' }>,
  ): Promise<AnswerValue> {
    const { devices, kills } = this;
    const more = idempotencyOf(asked);
    switch (asked.kind) {
      case 'mint':
        return devices.mintToken({
          user: asked.user,
          ttlSeconds: asked.ttlSeconds,
          by: adminParty('root'),
          ...more,
        });
      case 'void':
        await devices.voidTokens({ user: asked.user, by: adminParty('root'), ...more });
        return {};
      case 'enroll': {
        const enrolment = {
          tokenDigest: digestOf(asked.token),
          name: asked.name,
          platform: 'simulated',
          ...(asked.deviceKey === undefined ? {} : { deviceKey: asked.deviceKey }),
          ...more,
        };
        await devices.mayEnroll(enrolment);
        return devices.enroll(enrolment);
      }
      case 'rotate':
        if (asked.credential !== undefined) {
          const credentialDigest = digestOf(asked.credential);
          await devices.mayRotate({ credentialDigest, id: asked.id });
        }
        return devices.rotate({
          id: asked.id,
          overlapSeconds: asked.overlapSeconds,
          caller:
            asked.credential === undefined
              ? { kind: 'admin', by: adminParty('root') }
              : { kind: 'device', credentialDigest: digestOf(asked.credential) },
          ...more,
        });
      case 'revoke': {
        const { id, reason } = asked;
        return { device: await devices.revoke({ id, reason, by: adminParty('root'), ...more }) };
      }
      case 'get':
        return { device: await devices.get(asked.id) };
      case 'list':
        return devices.list(asked);
      case 'kill': {
        const { target, reason, expiresAtMs } = asked;
        const expiry = expiresAtMs === undefined ? {} : { expiresAtMs };
        return kills.kill({ ...target, reason, by: adminParty('root'), ...expiry, ...more });
      }
      case 'lift':
        return kills.lift({ ...asked.target, by: adminParty('root'), ...more });
      case 'exchange':
        return { claims: await this.agents.exchange({ ...WHOLE_GRANT, subject: asked.subject }) };
      case 'revokeToken':
        return this.agents.revoke({ jti: asked.jti, reason: 'leaked', by: adminParty('root') });
      case 'killList':
        return kills.list();
    }
  }
}

/** Derives the principal, call and body from a request, as the HTTP layer does. */
function idempotencyOf(asked: ClientRequest): { readonly idempotency?: Idempotency } {
  if (!('key' in asked) || asked.key === undefined) return {};
  const { key, ...body } = asked;
  const principal =
    asked.kind === 'enroll'
      ? `enrollment:${digestOf(asked.token)}`
      : asked.kind === 'rotate' && asked.credential !== undefined
        ? `device:${asked.id}`
        : 'admin:root';
  const text = JSON.stringify(asked.kind === 'rotate' ? { ...body, credential: '' } : body);
  return { idempotency: { principal, call: `${asked.kind} ${key}`, bodyHmac: digestOf(text) } };
}

function codeOf(error: unknown): string {
  return error instanceof CodedError ? error.code : 'internal_error';
}
