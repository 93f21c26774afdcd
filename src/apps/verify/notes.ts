/**
 * The notes of `halo-verify`: causes other than tampering for which an audit log does not match a
 * pin, the public key or checkpoint that the auditor trusts.
 */
import type { VerificationResult } from '#audit/verifier/findings.js';

export function notesOn(result: VerificationResult): readonly string[] {
  const { finding, records, unmetCheckpoint } = result;
  if (finding?.check === 'pinned_key') {
    return [
      'The log may have been re-signed with another key. A mistyped --key gives the same result,',
      'as does a key that is newer than the last record here: pin the log’s first signing key.',
    ];
  }
  if (finding?.check === 'beginning' && records > 0 && unmetCheckpoint === undefined) {
    return [
      'If retention archived the first records, name their directory with --audit-archive-dir. To',
      'verify only what remains, use --skip-removed with the key that signed its first record.',
      'For the export of a period, use --period with that key.',
    ];
  }
  if (unmetCheckpoint === undefined) return [];
  const { isSigned, restoreSeq } = unmetCheckpoint;
  const notes: string[] = [];
  if (restoreSeq !== undefined) {
    notes.push(`Record ${restoreSeq} accepts the loss of the pinned checkpoint: pin a newer one.`);
  }
  if (isSigned === true) {
    const isCut = finding?.status === 'incomplete';
    const stated = isCut ? 'more records than are present' : 'a different history';
    notes.push(`A key of this audit log signed the pinned checkpoint, which attests to ${stated}.`);
  }
  if (isSigned === false) {
    notes.push(
      'The pinned checkpoint was not signed by any key that this log lists up to that point: ' +
        'either',
      'the log or the checkpoint is not from your server.',
    );
  }
  return notes;
}
