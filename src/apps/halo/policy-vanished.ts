/**
 * The part of `halo policy check` that finds what a running server would reject: a team or a budget
 * that the directory no longer has, while a restriction names it.
 */
import { overriddenNames } from '#apps/server/names/schemas.js';
import { budgetsIn, overrideIssues, ruleIssues } from '#apps/server/policy/vanished-names.js';
import { type Api, ApiError } from '#command-line/api/api.js';
import { readAs } from '#command-line/api/read-response.js';
import type { ReadyPolicy } from '#policy/validation/check-policy.js';
import { fileIssue, type PolicyIssue } from '#policy/validation/issue.js';

/** Compares a policy with the server's active one. If the server cannot tell, it warns. */
export async function vanishedNameIssues(policy: ReadyPolicy, api: Api): Promise<PolicyIssue[]> {
  try {
    const { teams, budgets, overrides } = await fetchOverrides(api);
    const kept = budgetsIn(policy.settings);
    const all = overrides.filter(({ budget }) => kept.has(budget));
    for (const budget of budgets.filter((name) => !kept.has(name))) {
      all.push(...(await fetchOverrides(api, budget)).overrides);
    }
    const stored = all.map(({ until, followsKey = false, ...one }) => ({
      ...one,
      followsKey,
      ...(until !== undefined && { untilMs: Date.parse(until) }),
    }));
    return [
      ...ruleIssues(() => ({ listed: teams.map(({ name }) => name), declared: [] }), policy),
      ...overrideIssues(teams, policy.settings, stored),
    ];
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    const message = `removed teams and budgets were not checked for overrides: ${error.message}`;
    return [{ ...fileIssue('.', message), severity: 'warning', code: 'name_vanished' }];
  }
}

async function fetchOverrides(api: Api, budget?: string) {
  const query = { budget };
  return readAs(overriddenNames, await api.call('GET /api/v1/names/overrides', { query }));
}
