/** The `--audit-sinks-file` flag, and the lease that each configured sink needs. */

import { defineOptions, SECRETS_GROUP } from '#command-line/options/module-options.js';
import { readPath } from '#command-line/options/option-values.js';
import { auditExportLease } from '#storage/writes/lease-names.js';
import type { SinkSettings } from './sink-settings.js';

export const auditSinkOptions = defineOptions({
  name: 'auditSinks',
  flags: [
    {
      name: 'audit-sinks-file',
      value: 'FILE',
      group: SECRETS_GROUP,
      help: 'YAML or JSON file that configures audit log export (default: no export)',
    },
  ],
  parse: (given) => ({ file: readPath(given, 'audit-sinks-file') ?? null }),
  paths: ({ file }) => [file],
  forActors: async ({ file }, { log, publicUrl, listen }): Promise<readonly SinkSettings[]> => {
    if (file === null) return [];
    // Loaded lazily, because it imports the YAML parser and the schema validator.
    const { readAuditSinks } = await import('./sinks-file.js');
    return readAuditSinks(file, log, publicUrl ?? `http://localhost:${listen.port}`);
  },
  leases: (sinks) => sinks.map(({ name }) => auditExportLease(name)),
});
