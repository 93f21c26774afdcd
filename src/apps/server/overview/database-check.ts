/** The overview's problems about the database: lost writes, and a blocked vacuum. */

import { leader } from '#actors/leader/contract.js';
import { CodedError } from '#runtime/failure.js';
import type { VacuumBlocker } from '#storage/store.js';
import type { OverviewContext } from './context.js';
import type { Problem } from './problem-codes.js';

interface Findings {
  readonly problems: Problem[];
}

export async function checkLosses({ ask }: OverviewContext): Promise<Findings> {
  const [first, ...later] = await ask(leader).losses();
  if (first === undefined) return { problems: [] };
  const others = later.length > 0 ? `, the first of ${later.length + 1} such losses` : '';
  const problem = {
    code: 'writes_lost',
    severity: 'critical',
    title: 'The database has lost acknowledged writes',
    detail:
      `A replica noticed a failover or restore at ${new Date(first.noticedAtMs).toISOString()}` +
      `${others}. Running replicas repeat the kills that they knew, but revocations and other ` +
      'changes may be undone.',
    nextStep:
      'Run `halo audit redo FILE` with an audit sink’s file or an export of the former primary, ' +
      'or repeat the latest changes manually. Then run `halo audit accept-loss`.',
  } as const;
  return { problems: [problem] };
}

export async function checkVacuum({ ask }: OverviewContext): Promise<Findings> {
  const blocker = await ask(leader)
    .vacuumBlocker()
    .catch((cause: unknown) => {
      // A server can deny access to its statistics, which must not count as a storage outage.
      throw new CodedError('database_unsuitable', 'The statistics cannot be read.', { cause });
    });
  if (blocker === null) return { problems: [] };
  const { name, nextStep } = describeBlocker(blocker);
  const problem = {
    code: 'vacuum_blocked',
    severity: 'warning',
    title: 'An old transaction blocks vacuum in the database',
    detail:
      `${name} is ${blocker.ageTransactions.toLocaleString('en-US')} transactions old. About ` +
      `${blocker.deadRows.toLocaleString('en-US')} dead rows slow down Halos’s queries.`,
    nextStep,
  } as const;
  return { problems: [problem] };
}

function describeBlocker({ kind, id, role }: VacuumBlocker): { name: string; nextStep: string } {
  switch (kind) {
    case 'session':
      return {
        name: `The transaction of process ${id} (role ${role})`,
        nextStep: `Let it finish, or end it with \`SELECT pg_terminate_backend(${id})\`.`,
      };
    case 'standby':
      return {
        name: `A snapshot on the standby that process ${id} replicates to`,
        nextStep: 'End the long query on the standby, or turn off its hot_standby_feedback.',
      };
    case 'prepared':
      return {
        name: `The prepared transaction ${id} (role ${role})`,
        nextStep: 'End it with COMMIT PREPARED or ROLLBACK PREPARED.',
      };
    case 'slot':
      return {
        name: `The snapshot of the replication slot ${id}`,
        nextStep: 'End the long query on its standby, or drop the slot if it is no longer in use.',
      };
  }
}
