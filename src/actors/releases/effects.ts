/**
 * The side effects of experiments and rollouts: kills, pull requests and notifications. Each has
 * its own outbox, so that an outage of one delays no other. A rollback's kills are always attempted
 * before its pull request and its notification.
 *
 * An outbox is a stored queue of jobs that are retried until they are delivered. A rollback puts
 * its runs (the periods in which the candidate got traffic) on the kill list, so that gateways stop
 * serving the candidate even if their configuration is old.
 */

import { type Destination, type Job, Outbox } from '#delivery/outbox/outbox.js';
import type { DeliveryStatus } from '#delivery/outbox/status.js';
import { type WebhookDeliveryEnvironment, webhookDestination } from '#delivery/outbox/webhook.js';
import type { Queued } from '#delivery/pull-requests/proposal.js';
import { type ForgeEnvironment, forgeDestination } from '#delivery/pull-requests/pull-requests.js';
import type { Ask } from '#runtime/actors/contract.js';
import { fromJson } from '#runtime/json.js';
import type { ActiveTerm } from '#runtime/leases/thread-terms.js';
import type { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import { SERVER } from '#storage/writes/audit-event-kinds.js';
import { type Effect, EffectRegistry } from '#storage/writes/effect.js';
import { performFenced } from '#storage/writes/intents.js';
import { currentEdit } from './edit-file.js';
import {
  KILL_JOB_KIND,
  killRuns,
  NOTICE_KIND,
  type ReleaseJob,
  type RunsToKill,
  releaseProposals,
} from './jobs.js';
import { releasesFile } from './settings.js';

export interface EffectsEnvironment extends WebhookDeliveryEnvironment, ForgeEnvironment {
  readonly ask: Ask;
  readonly settings: AcceptedSettings;
}

const jobOf: Destination<ReleaseJob>['jobOf'] = ({ body }) => fromJson(body) as ReleaseJob;

/** One per thread; it outlives a crash of the actor. */
export class ReleaseEffects {
  /** The controller drains this outbox on each tick. */
  readonly kills: Outbox<ReleaseJob>;
  private readonly otherOutboxes: readonly Pick<
    Outbox,
    'begin' | 'end' | 'round' | 'refreshStatus' | 'status'
  >[];

  constructor(environment: EffectsEnvironment) {
    this.kills = new Outbox(environment, killDestination(environment));
    const afterKills = <Queued extends Job & { readonly isUrgent?: boolean }>(
      destination: Destination<Queued>,
    ): Outbox<Queued> =>
      new Outbox(environment, {
        ...destination,
        deliver: async (job, term) => {
          if (job.isUrgent) await this.kills.round(term);
          return destination.deliver(job, term);
        },
      });
    const queue = { name: 'release-webhook', kind: NOTICE_KIND, jobOf };
    this.otherOutboxes = [
      afterKills(forgeDestination(environment, releaseProposals, currentEdit)),
      afterKills(
        webhookDestination(environment, queue, () => environment.settings.of(releasesFile).webhook),
      ),
    ];
  }

  begin(): void {
    for (const outbox of this.otherOutboxes) outbox.begin();
  }

  async end(): Promise<void> {
    await Promise.all(this.otherOutboxes.map((outbox) => outbox.end()));
  }

  /** Runs the effects of a rollback that could not be stored. Rejects with `fenced`. */
  async performUnstored(jobs: readonly Queued[], term: ActiveTerm): Promise<void> {
    await this.kills.round(term, jobs);
    await Promise.all(this.otherOutboxes.map((outbox) => outbox.round(term, jobs)));
  }

  async refreshStatus(hasReleases: boolean): Promise<void> {
    if (hasReleases) await this.kills.refreshStatus();
    for (const outbox of this.otherOutboxes) await outbox.refreshStatus();
  }

  status(): DeliveryStatus[] {
    return [this.kills, ...this.otherOutboxes].flatMap((outbox) => outbox.status());
  }
}

function killDestination({ ask, store, log }: EffectsEnvironment): Destination<ReleaseJob> {
  const kill: Effect = {
    kind: 'kill',
    lookUp: async () => 'unknown',
    perform: (_key, payload) => killRuns({ ask, log }, fromJson(payload) as RunsToKill, SERVER),
  };
  const effects = new EffectRegistry([kill]);
  return {
    name: 'release-kills',
    kind: KILL_JOB_KIND,
    isConfigured: () => true,
    // Kills have no order, so a failing one blocks no other.
    jobOf: (document) => ({ ...jobOf(document), subject: document.id }),
    deliver: async (job, term) => {
      await performFenced({ store, effects }, term, { ...job, kind: kill.kind });
      return [];
    },
  };
}
