/** Finds the overrides that restrict no one, because their team or budget has lost its name. */
import { teamsFile } from '#policy/files/teams-file.js';
import type { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import type { StoredOverride } from './contract.js';
import { type Documents, overridesOf } from './override-scan.js';
import type { PastBudgets } from './past-budgets.js';
import type { Budget } from './settings.js';
import type { KnownBudgets } from './subjects.js';
import type { TeamBudgets } from './team-budgets.js';

/** A result is cached for this long per page that filled a read, so a small one is never stale. */
const REUSE_MS_PER_FULL_PAGE = 250;

export class Leftovers {
  private last: { known: KnownBudgets; untilMs: number; found: StoredOverride[] } | undefined;
  private scanning: Promise<StoredOverride[]> | undefined;

  constructor(
    private readonly store: Documents,
    private readonly settings: AcceptedSettings,
    private readonly teamBudgets: TeamBudgets,
    private readonly pastBudgets: PastBudgets,
  ) {}

  /** Concurrent calls share a scan, which can outlast several runs of the overview's checks. */
  async of(known: KnownBudgets, nowMs: number): Promise<StoredOverride[]> {
    if (this.last?.known === known && nowMs < this.last.untilMs) return this.last.found;
    this.scanning ??= this.scan(known, nowMs).finally(() => {
      this.scanning = undefined;
    });
    return this.scanning;
  }

  private async scan(known: KnownBudgets, nowMs: number): Promise<StoredOverride[]> {
    const teams = this.settings.of(teamsFile);
    const past = (await this.pastBudgets.before(this.settings.digest)).map(
      (budgets) => this.teamBudgets.under({ teams, budgets }).budgets,
    );
    let untilMs = nowMs;
    const listDocuments: Documents['listDocuments'] = async (kind, after, limit) => {
      const page = await this.store.listDocuments(kind, after, limit);
      if (page.length === limit) untilMs += REUSE_MS_PER_FULL_PAGE;
      return page;
    };
    const active = { budgets: known, teams: new Set(teams.all.map(({ name }) => name)) };
    const found = await leftoverOverrides({ listDocuments }, active, past, nowMs);
    this.last = { known, untilMs, found };
    return found;
  }
}

/**
 * Returns the restricting overrides of teams and budgets that the active policy no longer has.
 * `past` has the earlier versions of the budgets, newest first, whose limits show what restricted.
 */
async function leftoverOverrides(
  store: Documents,
  active: { readonly budgets: KnownBudgets; readonly teams: ReadonlySet<string> },
  past: readonly KnownBudgets[],
  nowMs: number,
): Promise<StoredOverride[]> {
  const versions = Map.groupBy(
    [active.budgets, ...past].flatMap((budgets) => [...budgets.values()]),
    ({ name }) => name,
  );
  const found: StoredOverride[] = [];
  for (const [name, all] of versions) {
    const last = all[0] as Budget;
    if (!active.budgets.has(name)) found.push(...(await overridesOf(store, last, nowMs)));
    else if (last.per === 'team') {
      const teamLimits = new Map(all.toReversed().flatMap((one) => [...(one.teamLimits ?? [])]));
      const overrides = await overridesOf(store, { ...last, teamLimits }, nowMs);
      found.push(...overrides.filter(({ subject }) => !active.teams.has(subject)));
    }
  }
  // The overview has its own problem for the keys whose limits no budget enforces.
  return found.filter(({ restricts, followsKey }) => restricts && !followsKey);
}
