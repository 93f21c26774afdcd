/** The problems that the overview can report. The manual's list is generated from this one. */
import type { Info } from '#http/schema/info.js';
import type { overviewProblem } from './schemas.js';

/** When each is reported, in Markdown. Links are relative to `docs/reference`. */
export const PROBLEM_CODES = {
  amounts_unconverted:
    'Within the last week, a hand edit [changed a budget’s ' +
    'period](../guides/budgets.md#change-a-budgets-period) and left some amounts. It ' +
    'raises no alert',
  api_key_awaits_sign_in:
    'An API key that a user made for themselves stops within five days, unless that user signs in',
  api_key_expired_in_use:
    'A call used an expired secret, or one that a rotation ended, within the last 25 hours',
  api_key_expiring:
    'An API key that is in use [expires within 14 days](../guides/api-keys.md#rotate-a-key)',
  api_key_limit_unenforced:
    'API keys have limits, but no money budget with `per: key` covers every model',
  audit_backlog: 'More than 1,000 events are waiting to be appended to the audit log',
  audit_broken:
    'An audit record was changed or removed, so [verification ' +
    'fails](../guides/audit-log.md#when-verification-fails)',
  audit_retention_held_up:
    'Retention cannot archive or remove old audit records. The details give the obstacle',
  audit_sink_failing:
    'The last delivery to a sink failed, or Slack rejects a sink’s bot token. Requires `auditor`',
  audit_stopped: 'The audit log cannot be written',
  audit_verification_overdue: 'The audit log has not been verified for three days',
  backup_failed: 'The last daily backup failed',
  backup_missing:
    '`HALO_EXPECT_BACKUPS` is `true`, and a `halo up` service with the file backend has no ' +
    '[daily backup](../operations/backup.md#daily-backups) after two days',
  backup_overdue: 'The last complete daily backup is more than 29 hours old',
  budget_exhausted: 'A subject’s settled usage has reached its limit',
  budget_nearly_exhausted: 'A subject’s settled usage has reached the budget’s `alertAt`',
  check_failed: 'Part of the overview could not be read',
  connections_retired:
    'Users’ tokens are still stored for a server that was [removed from ' +
    '`connections.yaml`](../guides/tools-and-egress.md#see-and-end-connections)',
  connections_too_wide:
    'Connections have scopes [beyond the configured ' +
    'ones](../guides/tools-and-egress.md#see-and-end-connections)',
  database_dns_failing:
    'The database [cannot be found in DNS](../operations/postgresql.md#database-maintenance)',
  database_login_rejected:
    'The database [rejects new connections](../operations/postgresql.md#database-maintenance)',
  delivery_failing:
    'Events for a webhook or the forge are failing, or have waited for over a minute',
  devices_noncompliant: 'There is a `posture.yaml`, and some devices are noncompliant',
  disk_full: 'The file backend’s [disk is full](../operations/incident-response.md#a-full-disk)',
  disk_nearly_full:
    'A disk that Halos writes to is nearly full. Critical if less than two days of space ' +
    'remain',
  disk_reserve_incomplete:
    'Too little of the file backend’s disk is [reserved for ' +
    'kills](../operations/incident-response.md#a-full-disk)',
  experiment_waiting: 'An experiment is waiting for approval',
  fallback_price: 'Calls are charged at the fallback price',
  file_rejected:
    'A replica cannot reload a file with tokens, a secret, workload keys or the database ' +
    'URL. Its status lists them in `rejectedFiles`',
  gateway_config_ignored: 'A gateway’s latest configuration, price, key or token file is invalid',
  gateway_disconnected:
    'While something is killed, a gateway has no connection, or a disconnected process lacks ' +
    'the current kill list',
  gateway_lagging: 'A connected gateway has not acknowledged the current kill list',
  halod_outdated:
    'Some devices last reported a `halod` that is older than the server. The first ten are ' +
    'named',
  hook_missing:
    'A coding agent runs tools [without its ' +
    'hook](../guides/policies.md#notice-a-removed-hook)',
  leaver_not_killed:
    'The kill list is too full for the email address of a deactivated SCIM user. Critical',
  leaver_still_listed:
    'A deprovisioned user is still listed as an administrator, an approver or a lead. It ' +
    'raises no alert',
  limit_needs_amount:
    'An [override](../guides/budgets.md#override-a-limit-or-adjust-usage) was set for ' +
    'another period or unit than its budget has now, and cannot keep its rate',
  model_alias_ignored:
    'A permit names a [dated model](configuration-files.md#model-patterns) that never matches',
  name_unmatched:
    'A kill, a limit or a policy file has a [name that matches ' +
    'nothing](../guides/policies.md#names-that-match-nothing)',
  override_orphaned:
    'An override that restricts has no effect, because its [team or budget does not ' +
    'exist](budgets.md#rename-or-remove-a-team-or-a-budget). Critical',
  policy_differs: 'Two replicas have had no policy in common for five minutes',
  policy_mistake:
    'The loaded policy has a [mistake](policy-facts.md#mistakes), ' +
    'such as a restriction that can never match. Critical',
  policy_rejected: 'A replica rejected the current contents of the policy directory',
  policy_sync_failing:
    'The policy cannot be updated from Git, or was last fetched more than 30 minutes ago',
  policy_trial_invalid: 'The `*.cedar.trial` files are invalid, so no call is tried',
  price_updates_failing:
    'A gateway’s last three price downloads failed, and none has succeeded for two days',
  prices_estimated:
    'Models that still lack an exact price account for at least 10% and $5 of the last seven ' +
    'days’ spend',
  prices_outdated:
    'A gateway downloads prices, but none has [changed for six ' +
    'weeks](../guides/providers.md#update-prices)',
  provider_failing:
    'A gateway reports a [failing provider](model-gateway.md#provider-health). Critical if ' +
    'it is out of credit or rejects its credentials',
  release_pointer_expiring:
    'The [release pointer](../guides/device-posture.md#require-a-release) expires within a ' +
    'day',
  release_pointer_failing:
    'The [release pointer](../guides/device-posture.md#require-a-release) cannot be updated',
  release_pointer_invalid:
    'The [release pointer](../guides/device-posture.md#require-a-release) is missing or has ' +
    'expired',
  replica_setting_missing:
    'A replica lacks the token key for the agents in `workloads.yaml`, the connection key ' +
    'for `connections.yaml`, or a public URL for its links. A loopback URL does not count ' +
    'once replicas run on several machines',
  replica_unready: 'A replica is not ready',
  replica_vanished: 'A replica [vanished](#replicas) within the last hour',
  replicas_differ:
    'Replicas have different public URLs, or one signs or encrypts with a key that another ' +
    'lacks. No step of a [rotation](../operations/service.md#secrets-and-key-rotation) ' +
    'causes that',
  rollout_waiting: 'A rollout is waiting for approval',
  rule_never_matches:
    'A rule has a [`never_matches` or `never_true` warning](policy-facts.md#warnings). The first ' +
    'ten are named',
  safety_stop:
    'In the last day, a provider’s safety system [stopped a ' +
    'conversation](model-gateway.md#refusals). It requires `auditor`',
  secret_findings_open:
    'There are open [findings of ' +
    'secrets](../guides/providers.md#notice-secrets-in-tool-results). It is silent, and ' +
    'requires `admin`',
  spend_outside_teams:
    'There is a budget per team, and users without a ' +
    '[team](../guides/budgets.md#define-teams) have spent money today or yesterday. Checked ' +
    'every ten seconds',
  spend_unlimited:
    'In the last day, a paid model call was charged to [no money ' +
    'budget](../guides/budgets.md#find-spend-without-a-limit), and still would be',
  team_without_models: 'A team’s list allows none of the models that gateways serve',
  telemetry_discarded:
    'In the last day, a sign-in sent its ' +
    '[telemetry](../guides/claude-code-sign-in.md#keep-your-telemetry) to Halos',
  users_unknown_to_scim:
    'SCIM is in use, but [does not know](../guides/sso.md#users-whom-scim-does-not-know) some ' +
    'users who have devices, sessions or API keys',
  vacuum_blocked:
    'The database [cannot remove dead rows](../operations/postgresql.md#database-maintenance)',
  writes_lost:
    'A [failover or restore lost ' +
    'writes](../operations/postgresql.md#a-failover-that-loses-writes), and no operator has ' +
    'accepted that',
} as const;

/**
 * A check can raise only a listed code. The response's schema accepts any code, because `halo`
 * also reads newer servers.
 */
export type Problem = Info<typeof overviewProblem> & { readonly code: keyof typeof PROBLEM_CODES };
