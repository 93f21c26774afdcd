/**
 * The routes that show profiles, which are the settings that a company distributes to coding
 * agents: those of one user, and those across the fleet, with the cost per prompt of a rollout's
 * two arms.
 */
import { optional } from 'superstruct';
import { calls } from '#actors/calls/contract.js';
import { fleet } from '#actors/fleet/contract.js';
import { fleetProblems } from '#actors/fleet/problems.js';
import type { ArmUsers, FleetProfiles } from '#actors/fleet/profiles/contract.js';
import { fleetProfiles, userProfiles } from '#actors/fleet/profiles/schemas.js';
import { stagingOf } from '#actors/fleet/profiles/staging.js';
import { defineRoute, type RouteContext } from '#http/routes/route.js';
import { fields, name, userName } from '#http/schema/schema.js';
import { CodedError } from '#runtime/failure.js';
import { DAY_MS } from '#runtime/time/units.js';

type Stage = NonNullable<FleetProfiles['stage']>;

/** Bounds the report for a step that has waited for months. */
const COST_DAYS_MAX = 30;

/**
 * Adds each arm's cost per prompt. Spend is kept per user and day, so a step's first day includes
 * the prompts before it began.
 */
async function withCosts(stage: Stage, users: ArmUsers, context: RouteContext): Promise<Stage> {
  const { ask, clock, settings } = context;
  const dates = new Intl.DateTimeFormat('en-CA', { timeZone: settings.timeZone });
  const from = dates.format(Math.max(stage.sinceMs, clock.wallMs() - COST_DAYS_MAX * DAY_MS));
  const { items } = await ask(calls)
    .spend({ from, by: ['user'], filter: {}, withPrompts: true })
    .catch((error: unknown) => {
      // The stage matters more than its cost, as when the report would be too large.
      if (error instanceof CodedError) return { items: [] };
      throw error;
    });
  const armOf = (arm: keyof ArmUsers): Stage['stable'] => {
    const members = new Set(users[arm]);
    const own = items.filter(({ user = '' }) => members.has(user));
    const prompts = own.reduce((sum, item) => sum + (item.prompts ?? 0), 0);
    const microusd = own.reduce((sum, item) => sum + (item.promptMicrousd ?? 0), 0);
    if (prompts === 0) return stage[arm];
    return { ...stage[arm], prompts, microusdPerPrompt: Math.round(microusd / prompts) };
  };
  return { ...stage, stable: armOf('stable'), candidate: armOf('candidate') };
}

const getFleetProfiles = defineRoute({
  operationId: 'getFleetProfiles',
  summary: 'Count the reported profiles and client versions, and list the devices that differ',
  method: 'GET',
  path: '/api/v1/fleet/profiles',
  callers: ['viewer'],
  query: fields({
    version: optional(name('Evaluate this version’s bounds instead of the assigned ones.')),
  }),
  answers: [{ status: 200, description: 'Without revoked devices.', body: fleetProfiles }],
  problems: [fleetProblems.profile_version_unknown],
  caching: 'entity-tag',
  handle: async ({ query: { version } }, context) => {
    const staging = await stagingOf(context);
    const { users, ...summary } = await context.ask(fleet).fleetProfiles({ staging, version });
    const stage = summary.stage && (await withCosts(summary.stage, users, context));
    return { status: 200, info: { ...summary, stage } };
  },
});

const getUserProfile = defineRoute({
  operationId: 'getUserProfile',
  summary: 'Get a user’s merged settings for coding agents, with the source of each value',
  method: 'GET',
  path: '/api/v1/users/{user}/profile',
  callers: ['viewer'],
  pathParameters: fields({ user: userName() }),
  query: fields({ version: optional(name('Merge this version instead of the assigned ones.')) }),
  answers: [{ status: 200, description: 'One item per version.', body: userProfiles }],
  problems: [fleetProblems.profile_version_unknown],
  handle: async ({ path: { user }, query: { version } }, context) => {
    const staging = await stagingOf(context);
    return { status: 200, info: await context.ask(fleet).userProfiles({ user, staging, version }) };
  },
});

export const profileRoutes = [getFleetProfiles, getUserProfile];
