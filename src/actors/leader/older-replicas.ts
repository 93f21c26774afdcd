/**
 * Guards a new feature during a rolling upgrade. A replica's status has a flag for each such
 * feature, so a route can reject a setting that an older replica would ignore or reject.
 */

import type { Ask } from '#runtime/actors/contract.js';
import { problemError } from '#runtime/problem.js';
import { leader, type ReplicaStatus } from './contract.js';
import { leaderProblems } from './problems.js';

/** A flag in a replica's status that older releases lack. */
type Ability = 'hasModelLists' | 'hasAgentSignIn';

export async function replicaWithout(
  ability: Ability,
  ask: Ask,
): Promise<ReplicaStatus | undefined> {
  const { running } = await ask(leader).replicas();
  return running.find((status) => !status[ability]);
}

/** Rejects with `replica_outdated` while a replica runs whose status lacks `ability`. */
export async function requireUpgradedReplicas(
  ask: Ask,
  setting: string,
  ability: Ability = 'hasModelLists',
): Promise<void> {
  const older = await replicaWithout(ability, ask);
  if (older === undefined) return;
  const replica = `The replica ${older.host ?? older.id} runs ${older.version}`;
  throw problemError(leaderProblems.replica_outdated, `${replica}. Upgrade it to use ${setting}.`);
}
