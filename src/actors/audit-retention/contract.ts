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
  /** At the recent rate. Absent if free space is not shrinking, or was watched too briefly. */
  readonly daysLeft?: number;
}

export interface AcceptMoved {
  readonly by: Party;
  readonly reason: string;
  /** The name of the last archive to accept. Default: all that are missing. */
  readonly through?: string | undefined;
}

/** The holder of the lease writes directly to storage. */
export const retention = actor(
  'retention',
  { threadIndex: 4 },
  {
    /** Oldest first. The key is the file name. */
    archives: read<KeyPage, readonly Archive[]>(),
    /** Where the records are that have left the live log, oldest first. */
    spans: read<SpanFilter, readonly Span[]>(),
    /** By the first sequence numbers of their archives. Some may have none. */
    indexes: read<readonly number[], readonly ArchiveIndex[]>(),
    obstacle: read<void, Obstacle | null>(),
    /** Explains where a record is that the live log lacks; null if no archive can have it. */
    locate: read<EvidenceName, string | null>(),
    /** This replica's disks that are nearly full. */
    fullDisks: read<void, readonly DiskSpace[]>(),
    /** Null with PostgreSQL. */
    reserve: read<void, ReserveStatus | null>(),
    /** Accepts the archives that this replica misses, and returns their file names. */
    acceptMoved: write<AcceptMoved, readonly string[]>(),
  },
);
