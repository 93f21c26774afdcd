/** The server's flags for audit retention. */

import { join } from 'node:path';
import { ARCHIVE_FOLDER } from '#audit/format/format.js';
import { defineOptions } from '#command-line/options/module-options.js';
import type { GivenOptions, OptionSpec } from '#command-line/options/option-table.js';
import { parseDurationMs, parsePath } from '#command-line/options/option-values.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { DAY_MS } from '#runtime/time/units.js';
import { AUDIT_ARCHIVE_LEASE } from '#storage/writes/lease-names.js';

export interface AuditRetention {
  readonly archiveAfterMs: number;
  /** Undefined keeps archives permanently. */
  readonly deleteAfterMs: number | undefined;
  /** Undefined with PostgreSQL, until the operator names one. */
  readonly directory: string | undefined;
}

const group = 'Audit retention:';
/** Up to 100 years. */
const AGE_BOUNDS = { minMs: 1_000, maxMs: 36_500 * DAY_MS };

const FLAGS = [
  {
    name: 'audit-archive-after',
    value: 'DURATION',
    group,
    help: 'Age at which audit records move to compressed files, such as 7d (default: never)',
  },
  {
    name: 'audit-archive-dir',
    value: 'DIR',
    group,
    help: `Directory for those files; required with a database (default DIR/${ARCHIVE_FOLDER})`,
  },
  {
    name: 'audit-delete-after',
    value: 'DURATION',
    group,
    help: 'Age at which archived records are deleted, such as 400d (default: never)',
  },
] as const satisfies readonly OptionSpec<string>[];

type Name = (typeof FLAGS)[number]['name'];

export const retentionOptions = defineOptions({
  name: 'auditRetention',
  flags: FLAGS,
  parse: (given, { dataDir }) => readAuditRetention(given, dataDir),
  forActors: (retention) => retention,
  forHttp: (_retention, { keyring }) => ({
    publicKeys: Object.fromEntries(
      keyring.keys.map(({ id, publicKey }) => [id, Buffer.from(publicKey).toString('hex')]),
    ),
  }),
  leases: (retention) => (retention?.directory === undefined ? [] : [AUDIT_ARCHIVE_LEASE]),
});

/** Parses the flags, or returns undefined if retention is off. `dataDir` is the file backend's. */
export function readAuditRetention(
  given: GivenOptions<Name>,
  dataDir: string | undefined,
): AuditRetention | undefined {
  const age = (name: Name): number | undefined => {
    const text = given.text(name);
    return text === undefined ? undefined : parseDurationMs(given.origin(name), text, AGE_BOUNDS);
  };
  const archiveAfterMs = age('audit-archive-after');
  const deleteAfterMs = age('audit-delete-after');
  if (deleteAfterMs !== undefined && deleteAfterMs < (archiveAfterMs ?? Infinity)) {
    const origin = given.origin('audit-delete-after');
    throw new UsageError(
      `${origin} requires --audit-archive-after, with the same age or a lower one`,
    );
  }
  if (archiveAfterMs === undefined) return undefined;
  const named = given.text('audit-archive-dir');
  const directory =
    named === undefined
      ? dataDir && join(dataDir, ARCHIVE_FOLDER)
      : parsePath(given.origin('audit-archive-dir'), named);
  return { archiveAfterMs, deleteAfterMs, directory };
}
