/** The calls of the retention actor, which archives old audit records and watches disk space. */

import type { Party } from '#audit/format/event.js';
import type { KeyPage } from '#http/routes/paging.js';
import type { Info } from '#http/schema/info.js';
import { actor, read, write } from '#runtime/actors/contract.js';
import type { ReserveStatus } from '#storage/disk-reserve.js';
import type { EvidenceName } from '../audit-chain/contract.js';
import type { ArchiveIndex } from './reading/archive-index.js';
import type { Span, SpanFilter } from './reading/spans.js';
import type { archive, obstacle } from './schemas.js';

export type Archive = Info<typeof archive>;
export type Obstacle = Info<typeof obstacle>;

export interface DiskSpace {
  /** What the disk holds, such as `the data directory`. */
  readonly name: string;
  readonly freeBytes: number;
  /**
   * The days until it is full at the recent rate. Absent if free space is not shrinking, or was
   * watched too briefly.
   */
  readonly daysLeft?: number;
}

export interface AcceptMoved {
  readonly by: Party;
  readonly reason: string;
  /** The name of the last archive to accept. Default: all that are missing. */
  readonly through?: string | undefined;
}

/** Archiving has no write call: the holder of the lease writes directly to storage. */
export const retention = actor(
  'retention',
  { threadIndex: 4 },
  {
    /** Lists the archives, oldest first. The page's key is the file name. */
    archives: read<KeyPage, readonly Archive[]>(),
    /** Where the records are that have left the live log, oldest first. */
    spans: read<SpanFilter, readonly Span[]>(),
    /** Returns the indexes of the archives that start at these sequence numbers. Some have none. */
    indexes: read<readonly number[], readonly ArchiveIndex[]>(),
    obstacle: read<void, Obstacle | null>(),
    /** Explains where a record is that the live log lacks; null if no archive can have it. */
    locate: read<EvidenceName, string | null>(),
    /** This replica's disks that are nearly full. */
    fullDisks: read<void, readonly DiskSpace[]>(),
    /** The status of the file backend's disk reserve, or null with PostgreSQL. */
    reserve: read<void, ReserveStatus | null>(),
    /** Accepts the archives that this replica misses, and returns their file names. */
    acceptMoved: write<AcceptMoved, readonly string[]>(),
  },
);
