/** What every report of a broken log advises. */
export const BROKEN_LOG_NEXT_STEP =
  'Treat this as a security incident: copy the storage as it is, run `halo-verify` on the copy, ' +
  'and put the record back from a backup or a sink. See "When verification fails" in the audit ' +
  'log guide.';
