/**
 * Gathers the names that a server knows, so that a mistyped target of a kill or a limit is noticed.
 * Names come from the policy, from the catalogs that gateways publish, from past decisions
 * (`seen`), and from the directory's groups. All but the policy's are called `observed`.
 */

import { agents } from '#actors/agents/contract.js';
import { budgets } from '#actors/budgets/contract.js';
import { type Catalog, catalogs } from '#actors/catalog/contract.js';
import { decisions, type SeenName } from '#actors/decisions/contract.js';
import { matches } from '#client/admissions/hold-plan.js';
import { builtInActionOf } from '#coding-agents/hooks/built-in-tools.js';
import { GUEST_SENDERS } from '#coding-agents/hooks/sender.js';
import { CODING_AGENTS } from '#coding-agents/names.js';
import { NameCheck, type NameResult, type ObservedNames } from '#policy/names/name-check.js';
import type { Named, NameKind, PolicyNames } from '#policy/names/references.js';
import type { Ask } from '#runtime/actors/contract.js';
import { storedName } from '#summaries/displayed-names.js';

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
  const [{ policy, seen }, gatewayCatalogs, { groups, formerGroups, retainedTeams }] =
    await Promise.all([ask(decisions).names(), ask(catalogs).list(), ask(agents).memberNames()]);
  const stillServed = withoutRemovedServers(seen, gatewayCatalogs);
  const listedTools = stillServed.filter(({ kind, isListed }) => kind === 'tool' && isListed);
  const names = [
    ...gatewayCatalogs.flatMap(namesInCatalog),
    ...stillServed.map(({ kind, name }) => ({ kind, name })),
    ...named('model', modelAliases(seen, gatewayCatalogs)),
    ...named('mcp-server', stillServed.flatMap(serversOf)),
    ...named('group', groups),
  ];
  const observed = {
    names: [...new Map(names.map((one) => [`${one.kind} ${one.name}`, one])).values()],
    listedServers: [...new Set(listedTools.flatMap(serversOf))],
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
  if (isNameOfHook(names, target)) return { status: 'known' };
  const result = names.check({ ...target, usage: 'kill' });
  if (result.status !== 'unknown' || target.kind !== 'agent') return result;
  return (await hasUsage(ask, 'agent', target.name)) ? { status: 'known' } : result;
}

/**
 * Whether the activity log shows hook calls under this name, such as the tool `Bash`. Their policy
 * requests use other names, so past decisions do not reveal it.
 */
function isNameOfHook(names: NameCheck, { kind, name }: Named): boolean {
  if (kind === 'agent') return GUEST_SENDERS.some((one) => one === name);
  if (kind !== 'tool') return false;
  const isToolOf = (agent: string): boolean => names.has('tool', `${agent}/${name}`);
  return builtInActionOf(name) !== undefined || CODING_AGENTS.some(isToolOf);
}

/**
 * Returns a correction if a supposed tool is an MCP server. A rejected request of an MCP server
 * that calls no tool is displayed under the server's name.
 */
export function serverTakenForTool(names: NameCheck, { kind, name }: Named): string | undefined {
  if (kind !== 'tool' || name.includes('/') || names.has('tool', name)) return undefined;
  if (!names.has('mcp-server', storedName('mcp-server', name))) return undefined;
  return `${name} is an MCP server, not a tool. To stop it, use the kind mcp-server`;
}

/**
 * Whether a budget has recorded usage for an agent or a user. A custom gateway may name them
 * nowhere else.
 */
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
  const ofModels = models.flatMap(
    ({ name, realName = name, provider, failover = [], providerTools }): Named[] => {
      const providers = [provider, ...failover];
      const tools = providers.flatMap((one) => providerTools.map((tool) => `${one}/${tool}`));
      return [
        ...named('model', [name, realName]),
        ...named('provider', providers),
        ...named('tool', tools),
      ];
    },
  );
  return [...ofModels, ...mcp.map(({ name }): Named => ({ kind: 'mcp-server', name }))];
}

/**
 * Returns the names that models have at their providers. Catalogs lack them, so they come from past
 * decisions, except for models that a gateway's catalog no longer has.
 */
function modelAliases(seen: readonly SeenName[], gatewayCatalogs: readonly Catalog[]): string[] {
  const models = new Map(
    gatewayCatalogs.map(({ gateway, models }) => [
      gateway,
      new Set(models.map(({ name }) => name)),
    ]),
  );
  return seen.flatMap(({ kind, name, gateway, aliases = [] }) => {
    const inCatalog = models.get(gateway);
    const isRemoved = inCatalog !== undefined && !inCatalog.has(name);
    return kind === 'model' && !isRemoved ? aliases : [];
  });
}

/**
 * Drops the tools of MCP servers that their gateway's catalog no longer has, so that a removal is
 * noticed. A gateway without a catalog keeps all its names.
 */
function withoutRemovedServers(
  seen: readonly SeenName[],
  gatewayCatalogs: readonly Catalog[],
): SeenName[] {
  const servers = new Map(
    gatewayCatalogs.map(({ gateway, mcp }) => [gateway, new Set(mcp.map(({ name }) => name))]),
  );
  return seen.filter((one) => {
    const served = servers.get(one.gateway);
    if (served === undefined || one.kind === 'agent') return true;
    return serversOf(one).some((server) => served.has(server));
  });
}
