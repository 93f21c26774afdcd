/** The screen on which each of the overview's problems is fixed, or else is best examined. */

import type { Problem } from '#apps/server/overview/problem-codes.js';
import { path, splitId } from '../../api/client.js';
import type { Overview } from '../../api/types.js';
import { activityHref } from '../activity/feature.js';
import { keyHref } from '../api-keys/feature.js';
import { budgetHref } from '../budgets/feature.js';
import { deviceHref, FLEET_HOME } from '../devices/feature.js';
import { hrefOf as killHref } from '../kill-list/feature.js';
import { hrefOf as userHref } from '../people/feature.js';
import { POLICY_HOME } from '../policy/feature.js';
import { hrefOf as releaseHref } from '../releases/feature.js';
import { gatewayHref } from '../system/feature.js';

type Link = readonly [label: string, href: string];
/** Takes the ID and the kind of the problem's subject. Both are empty if it has none. */
type LinkOf = (id: string, kind: string) => Link;

const open = (screen: string) => (): Link => [
  `Open ${screen.replace('-', ' ')}`,
  `/console/${screen}`,
];
const system = open('system');
const models = open('models');
const budgets = open('budgets');
const policy = (): Link => ['Open policy', POLICY_HOME];
const fleet = (): Link => ['Open fleet', FLEET_HOME];
const budget: LinkOf = (name) => ['Open budget', budgetHref(name)];
const gateway: LinkOf = (id) => ['Open gateway', gatewayHref(id)];
const user: LinkOf = (name) => (name ? ['Open user', userHref(name)] : open('people')());
const team: LinkOf = (name) =>
  name ? ['Open team', path`/console/teams/${name}`] : open('teams')();
const key: LinkOf = (id) =>
  id ? ['Open API key', keyHref(id)] : ['Open API keys', '/console/api-keys?sort=expires'];

const unmatchedName: LinkOf = (id, kind) => {
  if (kind === 'kill') return ['Open kill', killHref(...splitId(id))];
  if (kind === 'limit') return ['Open limit', budgetHref(...splitId(id))];
  return kind === 'team' ? team(id, kind) : policy();
};

const missingHook: LinkOf = (id, kind) => {
  if (kind === 'workload') return open('agents')();
  return id ? ['Open device', deviceHref(id)] : open('devices')();
};

/** A code without a link is a compile error. */
const LINKS: Readonly<Record<Problem['code'], LinkOf>> = {
  amounts_unconverted: budget,
  api_key_awaits_sign_in: key,
  api_key_expired_in_use: key,
  api_key_expiring: key,
  api_key_limit_unenforced: budgets,
  audit_backlog: system,
  audit_broken: system,
  audit_retention_held_up: system,
  audit_sink_failing: system,
  audit_stopped: system,
  audit_verification_overdue: system,
  backup_failed: system,
  backup_missing: system,
  backup_overdue: system,
  budget_exhausted: budget,
  budget_nearly_exhausted: budget,
  check_failed: system,
  connections_retired: policy,
  connections_too_wide: policy,
  database_dns_failing: system,
  database_login_rejected: system,
  delivery_failing: system,
  devices_noncompliant: () => ['Open fleet', `${FLEET_HOME}?show=noncompliant`],
  disk_full: system,
  disk_nearly_full: system,
  disk_reserve_incomplete: system,
  experiment_waiting: (name) => ['Open experiment', releaseHref('experiment', name)],
  fallback_price: models,
  file_rejected: system,
  gateway_config_ignored: models,
  gateway_disconnected: gateway,
  gateway_lagging: gateway,
  halod_outdated: fleet,
  hook_missing: missingHook,
  leaver_not_killed: open('kill-list'),
  leaver_still_listed: user,
  limit_needs_amount: budget,
  model_alias_ignored: models,
  name_unmatched: unmatchedName,
  override_orphaned: (name, kind) => (name ? budget(name, kind) : budgets()),
  policy_differs: system,
  policy_mistake: policy,
  policy_rejected: system,
  policy_sync_failing: policy,
  policy_trial_invalid: policy,
  price_updates_failing: system,
  prices_estimated: system,
  prices_outdated: system,
  provider_failing: models,
  release_pointer_expiring: fleet,
  release_pointer_failing: fleet,
  release_pointer_invalid: fleet,
  replica_setting_missing: system,
  replica_unready: system,
  replica_vanished: system,
  replicas_differ: system,
  rollout_waiting: (name) => ['Open rollout', releaseHref('rollout', name)],
  rule_never_matches: policy,
  safety_stop: (requestId) =>
    requestId
      ? ['Open call', activityHref({ requestId })]
      : ['Show calls', activityHref({ outcome: 'safety_stop' })],
  secret_findings_open: open('findings'),
  spend_outside_teams: open('teams'),
  spend_unlimited: budgets,
  team_without_models: team,
  telemetry_discarded: policy,
  users_unknown_to_scim: user,
  vacuum_blocked: system,
  writes_lost: system,
};

/** During an upgrade, a newer replica can report a code that this console lacks. */
export function linkOf({ code, subject }: Overview['problems'][number]): Link {
  const link = (LINKS as Partial<Record<string, LinkOf>>)[code] ?? system;
  return link(subject?.id ?? '', subject?.kind ?? '');
}
