/** What a `Relay` is given, and what it reports. */

import type { ServerResponse } from 'node:http';
import type { Clock } from '#runtime/time/clock.js';
import type { Pass } from '../../admission/pass.js';
import type { Rejection } from '../../errors.js';
import type { KeyMask } from '../../http/key-mask.js';
import type { Buffers } from '../../http/request-body.js';
import type { Limits } from '../../limits.js';
import type { Charge } from '../cost/charge.js';
import type { Meter } from '../cost/meter.js';
import type { Failover } from '../providers/failover.js';
import type { Refusal } from '../providers/refusals.js';
import type { ModelRequest } from '../request/model-request.js';
import type { ResponseReader } from './response-reader.js';

export interface RelayHost {
  readonly buffers: Buffers;
  readonly limits: Limits;
  readonly drainMs: number;
  readonly clock: Clock;
}

export interface RelayOptions {
  readonly request: ModelRequest;
  readonly response: ServerResponse;
  readonly pass: Pass;
  readonly mask: KeyMask;
  readonly meter: Meter;
  readonly failover: Failover;
  /** Receives the successful response as it passes, in Latin-1. */
  readonly onText: ((text: string) => void) | undefined;
  /** Called when the call's cost may have changed, before the client receives more. */
  readonly onProgress: () => void;
  readonly onCharge: (charge: Charge, reader: ResponseReader) => void;
  /**
   * Called when the attempt ends. Without a result, the call fails over, and has not been charged.
   */
  readonly onEnd: (result: RelayResult | undefined) => void;
}

export interface RelayResult {
  /** The provider's HTTP status; 0 if it did not respond. */
  readonly status: number;
  /** Why the gateway ended the call. If no response has begun, the caller must send it. */
  readonly rejection: Rejection | undefined;
  /** Set if the provider's error was a deliberate refusal. */
  readonly refusal: Refusal | undefined;
  /** The provider sent an error status, an error event, or a body that is not a JSON object. */
  readonly hasFailed: boolean;
  readonly isClientGone: boolean;
  /** The time from sending the request until the provider's headers. */
  readonly firstByteMs: number | undefined;
}
