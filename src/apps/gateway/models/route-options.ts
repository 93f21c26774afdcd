import type { Budgets, Releases } from '#client/gateway.js';
import type { RunningCalls } from '#client/usage/running-calls.js';
import type { Log } from '#runtime/log/log.js';
import type { Admission } from '../admission/admission.js';
import type { CallRecorder } from '../calls/call-recorder.js';
import type { GatewayConfig } from '../config/config.js';
import type { GatewaySecrets } from '../findings/call-secrets.js';
import type { GatewayMetrics } from '../metrics.js';
import type { HookWatch } from './coding-agents/hook-watch.js';
import type { ModelState } from './model-state.js';
import type { ShadowQueue } from './releases/shadow-queue.js';
import type { StoredOwners } from './request/stored-owners.js';
import type { RelayHost } from './response/relay-contract.js';

/** What the model routes depend on. `Gateway` builds it for each version of the configuration. */
export interface ModelRoutesOptions extends RelayHost {
  readonly config: GatewayConfig;
  readonly admission: Admission;
  readonly budgets: Budgets;
  readonly journal: RunningCalls;
  readonly state: ModelState;
  readonly owners: StoredOwners;
  readonly shadow: ShadowQueue | undefined;
  readonly hooks: HookWatch;
  readonly secrets: GatewaySecrets;
  /** Undefined if no model has a `release`. */
  readonly releases: Releases | undefined;
  readonly metrics: GatewayMetrics;
  readonly recorder: CallRecorder;
  readonly log: Log;
}
