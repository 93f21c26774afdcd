/** The advice that the API, the CLI and the console give when the audit log fails verification. */

const CHANGED =
  'Treat this as a security incident: copy the storage as it is, run `halo-verify` on the copy ' +
  'with `--data-dir` or `--database-url-file`, and put the record back from a backup or a sink.';
const REWOUND =
  'If the database was restored, or failed over to a standby that was behind, run ' +
  '`halo-server migrate --new-epoch`, which records that and clears this alarm. Otherwise treat ' +
  'this as a security incident: dump the database, and compare it with a backup or a sink.';

/** What every report of a broken log advises, given the check that failed. */
export function brokenLogNextStep(check?: string): string {
  const advice = check === 'rewound' ? REWOUND : CHANGED;
  return `${advice} See "When verification fails" in the audit log guide.`;
}
