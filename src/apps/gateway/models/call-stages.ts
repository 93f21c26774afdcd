/** What is known about a model call after each of its stages, in their order. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Grant } from '../admission/admission.js';
import type { Pass } from '../admission/pass.js';
import type { Model } from '../config/config.js';
import type { ModelTable } from '../config/model-table.js';
import type { Charge } from './cost/charge.js';
import type { Meter } from './cost/meter.js';
import type { Endpoint } from './endpoints.js';
import type { Failover } from './providers/failover.js';
import type { ReleaseCall } from './releases/releases.js';
import type { RelayResult } from './response/relay-contract.js';

export interface ReceivedCall {
  readonly endpoint: Endpoint;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly startMs: number;
  /** The models with the prices that applied when the call began. */
  readonly models: ModelTable;
}

export interface AuthenticatedCall extends ReceivedCall {
  readonly pass: Pass;
}

export interface RoutedCall extends AuthenticatedCall {
  readonly requested: Model;
  /** The requested model, or the variant that its release assigns. */
  readonly model: Model;
  readonly release: ReleaseCall | undefined;
}

export interface SessionCall extends RoutedCall {
  /** Identifies the caller, the model and the client's session. */
  readonly session: string;
  /** The user's prompt that caused the call, if the client identifies it. */
  readonly prompt: string | undefined;
}

export interface AdmittedCall extends SessionCall {
  readonly failover: Failover;
  readonly grant: Grant;
  readonly meter: Meter;
}

/** A call whose charge and record are saved. `model` is as its last provider serves it. */
export interface SettledCall extends AdmittedCall {
  readonly charge: Charge;
  readonly result: RelayResult;
}

/** A call can end at any stage, and is then reported with what is known. */
export type ModelCall = ReceivedCall & Partial<SettledCall>;
