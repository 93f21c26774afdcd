/** The services that the host process provides to the HTTP front end, and the status it reports. */

import type { AgentSettings } from '../actors/identity/agents/options.js';
import type { SignInSettings } from '../actors/identity/sessions/sign-in/sign-in.js';
import type { LeaseStatus } from '../actors/replicas/leader/metrics.js';
import type { ChosenFront } from '../http/front/choose-front.js';
import type { Ask } from '../runtime/actors/contract.js';
import type { Log } from '../runtime/log/log.js';
import type { Random } from '../runtime/random.js';
import type { Clock } from '../runtime/time/clock.js';
import type { AcceptedSettings } from '../writes/accepted-settings.js';
import type { KnownTokens } from './token-files.js';

/** What does not change while a front server runs. */
export interface FrontOptions extends KnownTokens {
  readonly host: string;
  /** Shared between front threads when it is not 0: whoever hosts them proves that it is free. */
  readonly port: number;
  /** Addresses or CIDRs whose `Forwarded` and `X-Forwarded-For` are believed. */
  readonly trustedProxies: readonly string[];
  /** Key of the HMAC over idempotent bodies; the same on every replica. */
  readonly hmacKey: Uint8Array;
  readonly signIn: SignInSettings;
  readonly agents: AgentSettings;
  readonly replica: string;
  readonly version: string;
  readonly backend: string;
  readonly front: ChosenFront;
  /** Streams included; see `ConnectionLimit`. Default: any number. */
  readonly connectionsMax?: number;
  /** Whether allowed authentications are logged, at debug: they cost a log line each. */
  readonly logAllowed?: boolean;
}

/** What a front server asks of others; all that it cannot do itself. */
export interface FrontServices {
  /** Any actor by its contract, such as `ask(devices).revoke(…)`. */
  readonly ask: Ask;
  readonly settings: AcceptedSettings;
  /** Ed25519 over the UTF-8 of `message`; key and signature in base64url. */
  verifyProof(publicKey: string, message: string, signature: string): Promise<boolean>;
  /** Sends the asks of this turn to their actors now: the turn will be a long one. */
  sendAsks(): void;
  status(): Promise<StatusDocument>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** `GET /v1/status`; `docs/operations/monitoring.md` says what each field means. */
export interface StatusDocument {
  readonly replica: string;
  /** Of its own clock, when it last looked at itself; RFC 3339. */
  readonly time?: string;
  readonly backend: string;
  /** Which HTTP library serves. */
  readonly front?: ChosenFront['kind'];
  readonly epoch: string;
  /** Set by `halo-server demo`, whose data is all sample data. */
  readonly demo?: boolean;
  readonly version: string;
  /** How changes by other replicas get here. */
  readonly push?: 'listen' | 'poll';
  /** The main lease; null before the elector is there. */
  readonly leader?: LeaseStatus | null;
  readonly leases?: readonly LeaseStatus[];
  /** Events that wait for their place in the evidence chain; null: not known at the moment. */
  readonly chain_lag_records?: number | null;
  /** Of the policy in force (null: there is none), and of whose settings each thread has. */
  readonly policy?: {
    readonly digest: string | null;
    readonly threads?: Readonly<Record<string, string>>;
  };
  readonly actors: readonly ActorStatus[];
}

/** How one actor is, for `GET /v1/status`. */
export interface ActorStatus {
  readonly name: string;
  readonly thread: string;
  readonly state?: string;
  readonly [fact: string]: unknown;
}
