/**
 * Gives each budget what it needs to find a subject’s limit: the team that pays for a user, for
 * `teamLimits`, and the API keys. The actor finds the team itself, so that reports, and gateways
 * that know no teams, use the same limit as admissions.
 */
import { teamsFile } from '#policy/files/teams-file.js';
import type { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import {
  confirmedTeamsOf,
  type TeamViews,
  teamsLedBy,
  teamsOf,
  unconfirmedTeamsOf,
} from '../directory/teams.js';
import { type KeySource, withKeys } from './key-subjects.js';
import { budgetsFile, type PayingTeam } from './settings.js';
import type { KnownBudgets } from './subjects.js';

export class TeamBudgets {
  private views: TeamViews | undefined;
  private readonly connected = new WeakMap<KnownBudgets, KnownBudgets>();

  constructor(
    private readonly settings: AcceptedSettings,
    private readonly keys?: KeySource,
  ) {}

  use(views: TeamViews): void {
    this.views = views;
  }

  /** Whether `lead` leads that team, and the user is a confirmed member of it. */
  leads(lead: string, team: string, user: string, nowMs: number): boolean {
    const teams = this.settings.of(teamsFile);
    if (this.views === undefined || !teamsLedBy(teams, this.views, lead).includes(team))
      return false;
    return confirmedTeamsOf(teams, this.views, user, nowMs).includes(team);
  }

  get known(): KnownBudgets {
    const written = this.settings.of(budgetsFile);
    let known = this.connected.get(written);
    if (known === undefined) {
      const teams = this.settings.of(teamsFile);
      const payingTeamOf = (user: string, nowMs: number): PayingTeam | undefined => {
        const { views } = this;
        const name = views && teamsOf(teams, views, user)[0];
        if (views === undefined || name === undefined) return undefined;
        return {
          name,
          isUnconfirmed: unconfirmedTeamsOf(teams, views, user, nowMs).includes(name),
        };
      };
      known = new Map([...written].map(([name, budget]) => [name, { ...budget, payingTeamOf }]));
      if (this.keys !== undefined) known = withKeys(known, this.keys);
      this.connected.set(written, known);
    }
    return known;
  }
}
