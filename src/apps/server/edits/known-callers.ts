/** Lists the users, agents and API keys whose limits the preview of a policy edit compares. */
import { agents } from '#actors/agents/contract.js';
import { apiKeys } from '#actors/api-keys/contract.js';
import { budgets, type LimitedCaller, type ReadLimits } from '#actors/budgets/contract.js';
import { devices } from '#actors/devices/contract.js';
import { keyLabel } from '#identity/api-keys.js';
import type { Ask } from '#runtime/actors/contract.js';
import { knownUsers } from './known-users.js';

/** The most callers that are taken from each source. */
const CALLERS_MAX = 10_000;
const PAGE = { prefix: '', after: '', limit: CALLERS_MAX };

interface KnownCaller {
  readonly label: string;
  readonly caller: LimitedCaller;
}

/**
 * Returns the callers from every source. `versions` are the settings before and after the change,
 * which can name further callers.
 */
export async function knownCallers(
  ask: Ask,
  versions: readonly NonNullable<ReadLimits['under']>[],
): Promise<KnownCaller[]> {
  const teams = versions.flatMap((one) => one.teams.all);
  const keys = await ask(apiKeys).list(PAGE);
  const personal = versions
    .flatMap((one) => [...one.budgets.values()])
    .filter(({ per }) => per === 'user' || per === 'prompt');
  const charged = await Promise.all(
    [...new Set(personal.map(({ name }) => name))].map((budget) =>
      ask(budgets).subjectNames({ budget, ...PAGE }),
    ),
  );
  const users = await knownUsers(ask, [
    ...teams.flatMap((team) => team.users),
    ...(await ask(devices).userNames(PAGE)),
    ...keys.map(({ user }) => user),
    // A cap per prompt also has rows of agents.
    ...charged.flat().filter((subject) => !subject.startsWith('agent:')),
  ]);
  const workloads = (await ask(agents).list(PAGE)).filter((one) => one.workloads.length > 0);
  const names = new Set([
    ...teams.flatMap((team) => team.agents),
    ...workloads.map(({ name }) => name),
  ]);
  return [
    ...users.map(({ user }) => ({ label: user, caller: { user } })),
    ...[...names].map((agent) => ({ label: `the agent ${agent}`, caller: { agent } })),
    ...keys.map((key) => ({ label: `the key ${keyLabel(key)}`, caller: { key: key.id } })),
  ];
}
