import type { RouteContext } from '#http/routes/route.js';

/** What the overview's checks may use. They also run for the metrics, outside any request. */
export type OverviewContext = Pick<
  RouteContext,
  | 'ask'
  | 'clock'
  | 'status'
  | 'readiness'
  | 'settings'
  | 'policyDir'
  | 'dailyBackups'
  | 'adminTokens'
>;
