/**
 * Opens and closes pull requests on the forge (GitHub, Gitea or Forgejo), and keeps their stored
 * status current. It is a destination of the outbox, which calls `deliver` for each queued job
 * until it succeeds, and calls `refresh` periodically. A job with a `proposal` opens a pull
 * request, and one without closes it. The job’s `subject` is the proposal’s key, which also names
 * its branch.
 */

import type { OutboundClient } from '#http/outbound/client.js';
import { CodedError } from '#runtime/failure.js';
import { fromJson } from '#runtime/json.js';
import type { ActiveTerm } from '#runtime/leases/thread-terms.js';
import type { DocumentChange } from '#storage/store.js';
import { type Effect, EffectRegistry } from '#storage/writes/effect.js';
import { performFenced } from '#storage/writes/intents.js';
import { type FileEdit, ObsoleteChange } from '../file-edit.js';
import { Forge, type ForgeSettings, type PullRequest } from '../forge/forge.js';
import { branchOf, propose } from '../forge/propose.js';
import type { Destination, OutboxEnvironment } from '../outbox/outbox.js';
import { readForgeToken } from './forge-file.js';
import type { ProposalJob, ProposalQueue, PullRequestInfo } from './proposal.js';

export interface ForgeEnvironment extends OutboxEnvironment {
  readonly outbound: OutboundClient;
  /** Undefined without `--forge-file`. */
  readonly forge?: ForgeSettings | undefined;
}

/**
 * How often open pull requests are polled, and how many. This stays far below GitHub's limit of
 * 5,000 requests an hour.
 */
const REFRESH_EVERY_MS = 60_000;
const REFRESH_BATCH_MAX = 20;

export function forgeDestination<Change>(
  environment: ForgeEnvironment,
  queue: ProposalQueue<Change>,
  editOf: (change: Change) => FileEdit,
): Destination<ProposalJob<Change>> {
  const requests = new PullRequests(environment, queue, editOf);
  return {
    name: `${queue.owner}-forge`,
    kind: queue.jobKind,
    isConfigured: () => environment.forge !== undefined,
    jobOf: ({ body }) => fromJson(body) as ProposalJob<Change>,
    deliver: (job, term) => requests.deliver(job, term),
    failed: (job, error) => requests.failed(job, error),
    maintain: (term) => requests.refresh(term),
  };
}

class PullRequests<Change> {
  private refreshAtMs = 0;
  private refreshedUpTo = '';

  constructor(
    private readonly environment: ForgeEnvironment,
    private readonly queue: ProposalQueue<Change>,
    private readonly editOf: (change: Change) => FileEdit,
  ) {}

  /** Opens or closes the pull request, and returns its new status for the outbox to commit. */
  async deliver(job: ProposalJob<Change>, term: ActiveTerm): Promise<DocumentChange[]> {
    const { subject, proposal } = job;
    const { store } = this.environment;
    const change = proposal?.summary ?? (await this.statusOf(subject))?.change;
    if (change === undefined) return [];
    // Skip a non-urgent proposal that is already withdrawn, instead of opening it just to close it.
    const isWithdrawn =
      proposal &&
      !job.isUrgent &&
      (await store.documents([this.queue.closeKeyOf(subject)])).length > 0;
    if (isWithdrawn) return [];
    const forge = await this.connect(term);
    let result: PullRequest | undefined;
    const effect: Effect = {
      kind: 'pull-request',
      // `perform` always looks for an existing pull request first.
      lookUp: async () => 'unknown',
      perform: async () => {
        result = proposal
          ? await propose(forge, proposal, this.editOf(proposal.change))
          : await close(forge, subject);
      },
    };
    const intent = {
      key: job.key,
      kind: effect.kind,
      payload: '',
      isUrgent: job.isUrgent === true,
    };
    try {
      const outcome = await performFenced(
        { store, effects: new EffectRegistry([effect]) },
        term,
        intent,
      );
      // An earlier attempt already did this, so `perform` did not run and the result must be looked
      // up.
      if (outcome === 'known') result = await forge.findPullRequest(branchOf(subject));
    } catch (error) {
      if (!(error instanceof ObsoleteChange)) throw error;
      return this.put(subject, { state: 'failed', change, error: error.message });
    }
    if (result !== undefined)
      return this.put(subject, { state: result.state, change, url: result.url });
    return this.put(subject, { state: proposal ? 'unnecessary' : 'closed', change });
  }

  async failed({ subject }: ProposalJob<Change>, error: string): Promise<DocumentChange[]> {
    const status = await this.statusOf(subject);
    return status === undefined ? [] : this.put(subject, { ...status, error });
  }

  /** Notices pull requests that were merged or closed on the forge, a few at a time. */
  async refresh(term: ActiveTerm): Promise<DocumentChange[]> {
    const { store, clock } = this.environment;
    if (clock.monotonicMs() < this.refreshAtMs) return [];
    this.refreshAtMs = clock.monotonicMs() + REFRESH_EVERY_MS;
    const page = await store.listDocuments(this.queue.statusKind, this.refreshedUpTo, 1_000);
    const open = page
      .map(({ id, body }) => ({ id, status: fromJson(body) as PullRequestInfo }))
      .filter(({ status }) => status.state === 'open');
    const due = open.slice(0, REFRESH_BATCH_MAX);
    const last = open.length > due.length ? due.at(-1) : page[999];
    this.refreshedUpTo = last?.id ?? '';
    const changes: DocumentChange[] = [];
    for (const { id, status } of due) {
      const found = await (await this.connect(term)).findPullRequest(branchOf(id));
      if (found !== undefined && found.state !== 'open')
        changes.push(...this.put(id, { ...status, state: found.state }));
    }
    return changes;
  }

  /** Returns a client. The token is read each time, so that a renewed one applies immediately. */
  private async connect(term: ActiveTerm): Promise<Forge> {
    const { forge, outbound, clock } = this.environment;
    if (forge === undefined) throw new CodedError('forge_refused', 'no forge is configured');
    const token = await readForgeToken(forge.tokenFile);
    return new Forge(forge, {
      token,
      outbound,
      clock,
      signal: term.signal,
      isTrusted: () => term.isTrusted(),
    });
  }

  private async statusOf(key: string): Promise<PullRequestInfo | undefined> {
    const [document] = await this.environment.store.documents([this.queue.keyOf(key)]);
    return document && (fromJson(document.body) as PullRequestInfo);
  }

  private put(key: string, info: PullRequestInfo): DocumentChange[] {
    return [{ op: 'put', ...this.queue.status(key, info, this.environment.clock.wallMs()) }];
  }
}

async function close(forge: Forge, key: string): Promise<PullRequest | undefined> {
  const found = await forge.findPullRequest(branchOf(key));
  return found?.state === 'open' ? forge.closePullRequest(found) : found;
}
