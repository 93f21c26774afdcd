/**
 * The HTTP thread's logic without HTTP: passes client requests to the production actor clients,
 * with the production staleness rule.
 */

import type { Claims } from '#actors/agents/claims.js';
import { agents, type Exchange } from '#actors/agents/contract.js';
import { agentAuthenticatingActor } from '#actors/agents/http/authentication.js';
import { allowedId, allowedUser, type DeviceInfo, devices } from '#actors/devices/contract.js';
import type { KillEntry, KillListClient } from '#actors/kill-list/contract.js';
import { killList } from '#actors/kill-list/contract.js';
import { limiter } from '#actors/limiter/contract.js';
import {
  CACHED_MAX_MS,
  CredentialCache,
  type PendingAuthentication,
} from '#http/forward-auth/credential-cache.js';
import type { ForgetCredentials } from '#identity/auth-cache.js';
import { digestOf } from '#identity/secrets.js';
import type { ActorChannel } from '#runtime/actors/actor-channel.js';
import { type Client, clientOf } from '#runtime/actors/contract.js';
import { CodedError, isFailure } from '#runtime/failure.js';
import { type Clock, repeat } from '#runtime/time/clock.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import type { Idempotency } from '#storage/writes/idempotency.js';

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
  readonly device?: DeviceInfo;
  /** The authenticated device. */
  readonly allowed?: { readonly id: string; readonly user: string };
  readonly items?: readonly DeviceInfo[];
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
  private readonly devices: Client<typeof devices>;
  private readonly deviceCache: CredentialCache<AnswerValue>;
  private readonly agents: Client<typeof agents>;
  private readonly agentTokens: CredentialCache<AnswerValue>;
  private readonly kills: KillListClient;
  private readonly limiter: Client<typeof limiter>;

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
    this.deviceCache = new CredentialCache(this.devices, answer, clock);
    repeat(clock, CACHED_MAX_MS / 2, () => this.deviceCache.rotate());
    this.kills = clientOf(killList, channel.ref(killList.name));
    this.limiter = clientOf(limiter, channel.ref(limiter.name));
  }

  /** Calls `settle` in the event-loop iteration in which the response leaves the process. */
  pass(request: ClientRequest, settle: (answer: Answer) => void): void {
    if (request.kind === 'authenticate') {
      this.authenticate(this.deviceCache, digestOf(request.credential), settle);
      return;
    }
    if (request.kind === 'useToken') {
      this.authenticate(this.agentTokens, JSON.stringify(request.claims), settle);
      return;
    }
    if (request.kind === 'fail') {
      const attempt = { class: 'device', address: request.address } as const;
      this.limiter.failed(attempt, {
        answered: (answer) => settle(isFailure(answer) ? { code: answer.failure } : { value: {} }),
      });
      return;
    }
    this.value(request).then(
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
    const pending: PendingAuthentication = {
      digest,
      startedMs: this.clock.monotonicMs(),
      isCached: cache.has(digest),
      answered: (answer, freshSinceMs) => {
        if (isFailure(answer)) {
          settle({ code: answer.failure });
          return;
        }
        const nowMs = this.clock.monotonicMs();
        const allowed = cache.allowedBy(pending, answer, freshSinceMs, nowMs);
        if (allowed === 'stale') settle({ code: 'stale' });
        else if (allowed !== undefined) settle({ value: allowed });
      },
    };
    cache.ask(pending);
  }

  /** Handles an actor's broadcast, which is ordered with its responses. */
  onBroadcast(actor: string, broadcast: unknown): void {
    if (actor === devices.name) this.deviceCache.evict(broadcast as ForgetCredentials);
    if (actor === agents.name) this.agentTokens.evict(broadcast as ForgetCredentials);
  }

  private async value(
    request: Exclude<ClientRequest, { kind: 'authenticate' | 'useToken' | 'fail' }>,
  ): Promise<AnswerValue> {
    const { devices, kills } = this;
    const more = idempotencyOf(request);
    switch (request.kind) {
      case 'mint':
        return devices.mintToken({
          user: request.user,
          ttlSeconds: request.ttlSeconds,
          by: adminParty('root'),
          ...more,
        });
      case 'void':
        await devices.voidTokens({ user: request.user, by: adminParty('root'), ...more });
        return {};
      case 'enroll': {
        const enrolment = {
          tokenDigest: digestOf(request.token),
          name: request.name,
          platform: 'simulated',
          ...(request.deviceKey === undefined ? {} : { deviceKey: request.deviceKey }),
          ...more,
        };
        await devices.mayEnroll(enrolment);
        return devices.enroll(enrolment);
      }
      case 'rotate':
        if (request.credential !== undefined) {
          const credentialDigest = digestOf(request.credential);
          await devices.mayRotate({ credentialDigest, id: request.id });
        }
        return devices.rotate({
          id: request.id,
          overlapSeconds: request.overlapSeconds,
          caller:
            request.credential === undefined
              ? { kind: 'admin', by: adminParty('root') }
              : { kind: 'device', credentialDigest: digestOf(request.credential) },
          ...more,
        });
      case 'revoke': {
        const { id, reason } = request;
        return { device: await devices.revoke({ id, reason, by: adminParty('root'), ...more }) };
      }
      case 'get':
        return { device: await devices.get(request.id) };
      case 'list':
        return devices.list(request);
      case 'kill': {
        const { target, reason, expiresAtMs } = request;
        const expiry = expiresAtMs === undefined ? {} : { expiresAtMs };
        const by = adminParty('root');
        return kills.kill({ ...target, reason, by, mayShorten: true, ...expiry, ...more });
      }
      case 'lift':
        return kills.lift({ ...request.target, by: adminParty('root'), ...more });
      case 'exchange':
        return { claims: await this.agents.exchange({ ...WHOLE_GRANT, subject: request.subject }) };
      case 'revokeToken':
        return this.agents.revoke({ jti: request.jti, reason: 'leaked', by: adminParty('root') });
      case 'killList':
        return kills.list();
    }
  }
}

/** Derives the principal, call and body from a request, as the HTTP layer does. */
function idempotencyOf(request: ClientRequest): { readonly idempotency?: Idempotency } {
  if (!('key' in request) || request.key === undefined) return {};
  const { key, ...body } = request;
  const principal =
    request.kind === 'enroll'
      ? `enrollment:${digestOf(request.token)}`
      : request.kind === 'rotate' && request.credential !== undefined
        ? `device:${request.id}`
        : 'admin:root';
  const text = JSON.stringify(request.kind === 'rotate' ? { ...body, credential: '' } : body);
  return { idempotency: { principal, call: `${request.kind} ${key}`, bodyHmac: digestOf(text) } };
}

function codeOf(error: unknown): string {
  return error instanceof CodedError ? error.code : 'internal_error';
}
