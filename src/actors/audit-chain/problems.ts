/** The API errors of the audit log's routes. */
import { problems } from '#runtime/problem.js';

export const auditProblems = problems({
  evidence_unknown: {
    status: 404,
    title: 'Audit record not found',
    meaning: 'The ref is neither in the audit log nor waiting to be chained.',
    usualCause: 'The ref was truncated when it was copied, or comes from another server.',
  },
  evidence_archived: {
    status: 410,
    title: 'Audit record is archived',
    meaning: 'Retention has moved the records of that time or number. The detail names the file.',
    usualCause: 'The record is older than `--audit-archive-after`.',
  },
  archive_unavailable: {
    status: 410,
    title: 'Audit archive is unavailable',
    meaning: 'The request needs an archive that cannot be read. The detail names its period.',
    usualCause: 'The archive was moved, deleted or damaged, or its volume is not mounted.',
  },
  chain_rewound: {
    status: 409,
    title: 'Audit log is missing published records',
    meaning:
      'A published checkpoint is no longer in the audit log. Chaining stops until the lost ' +
      'records are restored or `halo audit accept-restore` records their loss.',
    usualCause: 'A restore to a point before a published checkpoint.',
  },
  chain_not_rewound: {
    status: 409,
    title: 'No published audit records are missing',
    detail: 'The audit log contains every published checkpoint.',
    meaning: 'There is no loss to accept: the audit log contains every published checkpoint.',
    usualCause: '`halo audit accept-restore` was run twice, or against the wrong server.',
  },
  signing_key_missing: {
    status: 409,
    title: 'Signing key not available',
    meaning: 'The signing key file does not contain the key that the audit log must continue with.',
    usualCause: 'The key was rotated before every replica’s file contained the next key.',
  },
});
