import type { Received } from '#cli/api/read-response.js';
import type { jobRun } from './schemas.js';

/** Such as `acme/shop, commit 4f2a9c1, run 812/1, started by ann`. */
export function runText({ repository, commit, id, initiator }: Received<typeof jobRun>): string {
  const parts = [
    repository,
    commit && `commit ${commit}`,
    id && `run ${id}`,
    initiator && `started by ${initiator}`,
  ];
  return parts.filter(Boolean).join(', ');
}
