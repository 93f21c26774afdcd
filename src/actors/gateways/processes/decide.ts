/**
 * The gateways actor's writes to a roster, the list of processes that kills await (`roster.ts`).
 */

import { problemError } from '#runtime/problem.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import type { ForgetProcess, ForgottenProcess, ReportProcess } from '../contract.js';
import { gatewayProblems } from '../problems.js';
import type { Gateway } from '../views/state.js';
import { changeRoster } from './roster.js';

/** Removes the ended processes and registers the caller. Returns whether kills await the caller. */
export function reportProcess(
  unit: OpenUnitOfWork,
  { gateway, identity, ended }: ReportProcess,
): boolean {
  return changeRoster(unit, gateway, (roster) => {
    const known = ended.filter((id) => roster.processes.has(id));
    // Kills work on a full disk, and a restart must not keep them from being confirmed.
    if (known.length > 0) unit.useReserve(true);
    for (const id of known) roster.end(id);
    if (identity === undefined) return false;
    // A process that reports its own end is marked as ended, as its registration may still arrive.
    if (ended.includes(identity.id)) roster.end(identity.id);
    return roster.register(identity) !== undefined;
  });
}

/** Removes a process for an administrator. It is not marked as ended, so it can return. */
export function forgetProcess(
  unit: OpenUnitOfWork,
  { id: gateway, name }: Gateway,
  { process: id, by }: ForgetProcess,
): ForgottenProcess {
  return changeRoster(unit, gateway, ({ processes }) => {
    const host = processes.get(id)?.host;
    if (host === undefined) throw problemError(gatewayProblems.process_not_found);
    const data = { gateway, name, process: id, host };
    unit.evidence.record({ kind: 'gateway.process-forgotten', by, data });
    processes.delete(id);
    return { id, host };
  });
}
