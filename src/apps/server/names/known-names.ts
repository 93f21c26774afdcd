/** Gathers the names that a server knows, and checks the targets of kills and limits. */

import { agents } from '#actors/agents/contract.js';
import { budgets } from '#actors/budgets/contract.js';
import { type Catalog, catalogs } from '#actors/catalog/contract.js';
import { decisions, type SeenName } from '#actors/decisions/contract.js';
import { matches } from '#client/admissions/hold-plan.js';
import { NameCheck, type NameResult, type ObservedNames } from '#policy/names/name-check.js';
import type { Named, NameKind, PolicyNames } from '#policy/names/references.js';
import type { Ask } from '#runtime/actors/contract.js';

/** The most budgets whose usage is searched for an agent. */
const BUDGETS_SEARCHED_MAX = 10;

export interface KnownNames {
  readonly policy: PolicyNames;
  readonly observed: ObservedNames;
  /** The killed teams whose members are stored with the kill. */
  readonly retainedTeams: readonly string[];
  readonly names: NameCheck;
}

export async function knownNames(ask: Ask): Promise<KnownNames> {
  const [{ policy, seen }, published, { groups, formerGroups, retainedTeams }] = await Promise.all([
    ask(decisions).names(),
    ask(catalogs).list(),
    ask(agents).memberNames(),
  ]);
  const current = stillServed(seen, published);
  const listed = current.filter(({ kind, isListed }) => kind === 'tool' && isListed);
  const names = [
    ...published.flatMap(namesInCatalog),
    ...current.map(({ kind, name }) => ({ kind, name })),
    ...named('model', servedAliases(seen, published)),
    ...named('mcp-server', current.flatMap(serversOf)),
    ...named('group', groups),
  ];
  const observed = {
    names: [...new Map(names.map((one) => [`${one.kind} ${one.name}`, one])).values()],
    listedServers: [...new Set(listed.flatMap(serversOf))],
    formerGroups,
  };
  return {
    policy,
    observed,
    retainedTeams,
    names: new NameCheck(policy.defined, observed, matches),
  };
}

/** Checks the target of a kill or a limit. */
export async function checkTarget(ask: Ask, names: NameCheck, target: Named): Promise<NameResult> {
  const result = names.check({ ...target, usage: 'kill' });
  if (result.status !== 'unknown' || target.kind !== 'agent') return result;
  return (await hasUsage(ask, 'agent', target.name)) ? { status: 'known' } : result;
}

/** A custom gateway may name its agents and users only as the subjects of a budget. */
export async function hasUsage(
  ask: Ask,
  kind: 'agent' | 'user',
  subject: string,
): Promise<boolean> {
  const all = await ask(budgets).list();
  const searched = all.filter(({ per, subjects }) =>
    kind === 'user' ? subjects === 'user' : per === undefined && subjects === 'any',
  );
  const found = await Promise.all(
    searched
      .slice(0, BUDGETS_SEARCHED_MAX)
      .map(({ name }) => ask(budgets).explain({ budget: name, subject })),
  );
  return found.some(({ used }) => used > 0);
}

function named(kind: NameKind, names: readonly string[]): Named[] {
  return names.map((name) => ({ kind, name }));
}

function serversOf({ kind, name }: Named): string[] {
  const slash = name.indexOf('/');
  return kind === 'tool' && slash > 0 ? [name.slice(0, slash)] : [];
}

function namesInCatalog({ models, mcp }: Catalog): Named[] {
  const ofModels = models.flatMap(({ name, provider, failover = [], providerTools }): Named[] => {
    const providers = [provider, ...failover];
    const tools = providers.flatMap((one) => providerTools.map((tool) => `${one}/${tool}`));
    return [{ kind: 'model', name }, ...named('provider', providers), ...named('tool', tools)];
  });
  return [...ofModels, ...mcp.map(({ name }): Named => ({ kind: 'mcp-server', name }))];
}

/** Catalogs lack a model's names at its provider, so they come from the decisions about it. */
function servedAliases(seen: readonly SeenName[], published: readonly Catalog[]): string[] {
  const models = new Map(
    published.map(({ gateway, models }) => [gateway, new Set(models.map(({ name }) => name))]),
  );
  return seen.flatMap(({ kind, name, gateway, aliases = [] }) =>
    kind === 'model' && models.get(gateway)?.has(name) !== false ? aliases : [],
  );
}

/** A catalog overrides what its gateway served earlier, so that a removal is noticed. */
function stillServed(seen: readonly SeenName[], published: readonly Catalog[]): SeenName[] {
  const servers = new Map(
    published.map(({ gateway, mcp }) => [gateway, new Set(mcp.map(({ name }) => name))]),
  );
  return seen.filter((one) => {
    const served = servers.get(one.gateway);
    if (served === undefined || one.kind === 'agent') return true;
    return serversOf(one).some((server) => served.has(server));
  });
}
