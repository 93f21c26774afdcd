/** The services that the host process provides to the HTTP front end, and the status it reports. */

import type { AgentSettings } from '#actors/agents/options.js';
import type { ConnectionSettings } from '#actors/connections/options.js';
import type { LeaseStatus } from '#actors/leader/metrics.js';
import type { SignInSettings } from '#actors/sessions/sign-in/sign-in.js';
import type { ChosenFront } from '#http/front/choose-front.js';
import type { OutboundClient } from '#http/outbound/client.js';
import type { Ask } from '#runtime/actors/contract.js';
import type { Log } from '#runtime/log/log.js';
import type { Random } from '#runtime/random.js';
import type { Clock } from '#runtime/time/clock.js';
import type { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import type { KnownTokens } from './token-files.js';

export interface FrontOptions extends KnownTokens {
  readonly host: string;
  /**
   * All HTTP threads share it, after the main thread has checked that it is free. Tests may pass 0.
   */
  readonly port: number;
  /** Addresses or CIDRs whose `Forwarded` and `X-Forwarded-For` headers are trusted. */
  readonly trustedProxies: readonly string[];
  /** Key of the HMAC over idempotent bodies; the same on every replica. */
  readonly hmacKey: Uint8Array;
  readonly policyDir?: string | null;
  readonly signIn: SignInSettings;
  readonly agents: AgentSettings;
  /** Default: users cannot connect. */
  readonly connections?: ConnectionSettings | undefined;
  readonly replica: string;
  readonly version: string;
  readonly backend: string;
  readonly front: ChosenFront;
  /** Includes WebSocket connections; see `ConnectionLimit`. Default: unlimited. */
  readonly connectionsMax?: number;
  /** Whether to log successful authentications at debug level, which costs a line per request. */
  readonly logAllowed?: boolean;
}

export interface FrontServices {
  /** Returns an actor's client, as in `ask(devices).revoke(…)`. */
  readonly ask: Ask;
  readonly settings: AcceptedSettings;
  readonly outbound: OutboundClient;
  /** Ed25519 over the UTF-8 of `message`; key and signature in base64url. */
  verifyProof(publicKey: string, message: string, signature: string): Promise<boolean>;
  /** Sends queued actor calls now, instead of at the end of a long event-loop iteration. */
  sendAsks(): void;
  status(): Promise<StatusDocument>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** `GET /v1/status`. The fields are described in `docs/operations/monitoring.md`. */
export interface StatusDocument {
  readonly replica: string;
  /** When the status was collected, by the replica's own clock, in RFC 3339 format. */
  readonly time?: string;
  readonly backend: string;
  /** The HTTP implementation in use. */
  readonly front?: ChosenFront['kind'];
  readonly epoch: string;
  /** Set by `halo-server demo`, whose data is all sample data. */
  readonly demo?: boolean;
  readonly version: string;
  /** How this replica learns of changes made by others. */
  readonly push?: 'listen' | 'poll';
  /** The main lease; null before the elector exists. */
  readonly leader?: LeaseStatus | null;
  readonly leases?: readonly LeaseStatus[];
  /** Events waiting to be appended to the audit log; null if currently unknown. */
  readonly chain_lag_records?: number | null;
  /** This replica's verification of the audit log; absent while it is unknown. */
  readonly auditVerification?: unknown;
  /** The digest of the active policy (null if none), and of the settings that each thread uses. */
  readonly policy?: {
    readonly digest: string | null;
    readonly threads?: Readonly<Record<string, string>>;
  };
  readonly actors: readonly ActorStatus[];
}

export interface ActorStatus {
  readonly name: string;
  readonly thread: string;
  readonly state?: string;
  readonly [fact: string]: unknown;
}
