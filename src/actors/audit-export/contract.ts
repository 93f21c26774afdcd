/** The calls and metrics of the audit export actor, which sends the audit log to sinks. */

import type { Info } from '#http/schema/info.js';
import { actor, read } from '#runtime/actors/contract.js';
import type { sink } from './schemas.js';

export type SinkStatus = Info<typeof sink>;
/** The last attempt's error. Never contains record text or secrets. */
export type SinkFailure = NonNullable<SinkStatus['lastError']>;
/** The last time that a restore of the audit log was detected, and where delivery resumed. */
export type SinkRestored = NonNullable<SinkStatus['restored']>;

/** Metrics of one sink. The counters are per process; the lag is cluster-wide. */
export interface SinkFacts {
  readonly name: string;
  readonly lagRecords: number;
  readonly delivered: number;
  readonly errors: number;
}

export interface AuditExportFacts {
  readonly sinks: readonly SinkFacts[];
}

/** There are no write calls: each sink's lease holder writes its cursor directly to storage. */
export const auditExport = actor(
  'audit-export',
  { threadIndex: 7 },
  {
    /** The sinks in this process's `--audit-sinks-file`, in file order. */
    sinks: read<void, readonly SinkStatus[]>(),
  },
);
