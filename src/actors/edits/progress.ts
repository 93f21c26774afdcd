/**
 * Takes a requested edit to its outcome, applied or abandoned. How depends on the edit's method:
 *
 * - `write`: `complete` replaces the file, and waits until the server has loaded it.
 * - `pull-request`: the periodic `review` waits until the change is deployed or closed.
 * - `manual`: `review` waits up to a week for an administrator to make the change.
 *
 * `review` also settles interrupted writes, and ends the budget overrides that would hide a change
 * once it is loaded.
 *
 * An edit is an administrator’s change to a policy file. An "override" is a limit that was set for
 * one user or team at runtime, and takes precedence over `budgets.yaml`.
 */

import type { PullRequestInfo } from '#delivery/pull-requests/proposal.js';
import type { CheckedPolicy } from '#policy/validation/check-policy.js';
import type { Ask } from '#runtime/actors/contract.js';
import { fromJson } from '#runtime/json.js';
import { type Clock, delay } from '#runtime/time/clock.js';
import { DAY_MS, MINUTE_MS } from '#runtime/time/units.js';
import type { SettingsEnvironment } from '#storage/writes/actor-parts.js';
import { budgets } from '../budgets/contract.js';
import { decisions } from '../decisions/contract.js';
import {
  type CheckedChange,
  EDIT_DEADLINE_MS,
  type EditPlan,
  edits,
  type PolicyChange,
  type PolicyEdit,
} from './contract.js';
import { hasChange } from './file-edits.js';
import {
  allOf,
  ENDING,
  type EndingOverrides,
  findEdit,
  PENDING,
  PROPOSALS,
  type StoredEdit,
} from './state.js';

/** The server's policy directory. */
export interface EditablePolicy {
  plan(change: PolicyChange, activeTeams: readonly string[]): Promise<EditPlan>;
  /** The validation of the policy with this change, unless another plan has replaced it. */
  validationOf(change: CheckedChange): CheckedPolicy | undefined;
  /** Returns why the server cannot replace the file, or undefined if it can. */
  whyUnwritable(file: string): Promise<string | undefined>;
  /**
   * Replaces the file. Rejects, with a message for users, if any file has changed or the write
   * fails.
   */
  write(change: CheckedChange): Promise<void>;
  /** Removes what an interrupted write has left, and returns the file's text. */
  recover(file: string): Promise<string>;
}

export interface ProgressEnvironment extends SettingsEnvironment {
  readonly ask: Ask;
  readonly clock: Clock;
  readonly editablePolicy: EditablePolicy | undefined;
}

const POLL_MS = 20;
/**
 * When a pending write counts as interrupted. A route completes an edit immediately after
 * requesting it.
 */
const INTERRUPTED_AFTER_MS = 10_000;
/**
 * How long a merged change may take to be deployed. A newer policy that lacks it after that has had
 * it reworked or reverted.
 */
const DEPLOYED_WITHIN_MS = 15 * MINUTE_MS;
/** How long to wait for a hand edit. It may need a review, but after a week it is given up. */
const EDITED_BY_HAND_WITHIN_MS = 7 * DAY_MS;

export class EditProgress {
  /** The last write or recovery. The next one waits for it, because tasks can run concurrently. */
  private lastWrite: Promise<unknown> = Promise.resolve();
  /** When this actor first saw each edit waiting, on the monotonic clock. */
  private readonly waitingSinceMs = new Map<string, number>();
  /** The policy that was last found to lack each edit. */
  private readonly missingFrom = new Map<string, string | undefined>();

  constructor(private readonly environment: ProgressEnvironment) {}

  async complete(id: string): Promise<PolicyEdit & { inEffect: boolean }> {
    const { store, clock } = this.environment;
    const endMs = clock.monotonicMs() + EDIT_DEADLINE_MS / 2;
    await this.settleWrite(id, (policy, edit) => policy.write(edit));
    const edit = (await findEdit(store, id)) as StoredEdit;
    if (edit.state === 'applied') await this.load(edit);
    let inEffect = false;
    while (edit.state === 'applied' && !inEffect && clock.monotonicMs() < endMs) {
      inEffect = await this.isInLoadedPolicy(edit);
      if (!inEffect) await delay(clock, POLL_MS);
    }
    const ending = inEffect ? (await ENDING.read(store, [id])).get(id) : undefined;
    if (ending !== undefined) await this.endOverrides(ending);
    const [info = edit] = await this.withPullRequests([edit]);
    return { inEffect, ...info };
  }

  /**
   * Ends the edits whose outcome has become clear, and returns whether any was pending. Any replica
   * may do so.
   */
  async review(): Promise<boolean> {
    const pending = await this.withPullRequests(await allOf(this.environment.store, PENDING));
    const ids = new Set(pending.map(({ id }) => id));
    for (const known of [this.waitingSinceMs, this.missingFrom]) {
      for (const id of known.keys()) if (!ids.has(id)) known.delete(id);
    }
    for (const edit of pending) {
      if (edit.method === 'pull-request') await this.followPullRequest(edit, edit.pullRequest);
      else if (edit.method === 'manual') await this.followHandEdit(edit);
      else if (this.hasWaited(edit, INTERRUPTED_AFTER_MS)) {
        const interrupted = new Error('the server was interrupted before it wrote the file');
        await this.settleWrite(edit.id, () => Promise.reject(interrupted));
      }
    }
    for (const ending of await allOf(this.environment.store, ENDING)) {
      await this.endOverrides(ending);
    }
    return pending.length > 0;
  }

  /** Has a written edit loaded now. If that fails, it is loaded like a hand edit. */
  private async load(edit: StoredEdit): Promise<void> {
    const { ask, editablePolicy } = this.environment;
    const checked = editablePolicy?.validationOf(edit);
    if (checked === undefined) return;
    await ask(decisions)
      .adoptPolicy({ before: edit.policy, checked })
      .catch(() => undefined);
  }

  /** Ends an edit's overrides, but only once it is loaded: its pull request may be rejected. */
  private async endOverrides({ id, subjects, by, atMs }: EndingOverrides): Promise<void> {
    const { store, ask } = this.environment;
    const edit = await findEdit(store, id);
    if (edit !== undefined && edit.state !== 'abandoned') {
      if (!(await this.isInLoadedPolicy(edit))) return;
      for (const subject of subjects) {
        await ask(budgets).removeLimit({ by, setUntilMs: atMs, ...subject });
      }
    }
    await ask(edits).forgetOverrides(id);
  }

  async withPullRequests(all: readonly StoredEdit[]): Promise<(StoredEdit & PolicyEdit)[]> {
    const keys = all
      .filter(({ method }) => method === 'pull-request')
      .map(({ id }) => PROPOSALS.keyOf(id));
    const found = keys.length === 0 ? [] : await this.environment.store.documents(keys);
    const byId = new Map(found.map(({ id, body }) => [id, fromJson(body) as PullRequestInfo]));
    return all.map((edit) => {
      const pullRequest = byId.get(edit.id);
      return pullRequest === undefined ? edit : { pullRequest, ...edit };
    });
  }

  /**
   * Runs `write` for a pending edit, and records the outcome. After an error, the file’s text
   * decides the outcome, because the file may already have been replaced.
   */
  private settleWrite(
    id: string,
    write: (policy: EditablePolicy, edit: StoredEdit) => Promise<void>,
  ): Promise<void> {
    const { store, ask, editablePolicy: policy } = this.environment;
    const settled = this.lastWrite.then(async () => {
      const edit = await findEdit(store, id);
      if (policy === undefined || edit?.state !== 'pending' || edit.method !== 'write') return;
      const failure = await write(policy, edit).then(
        () => undefined,
        async ({ message }: Error) =>
          (await hasChange(await policy.recover(edit.file), edit.change)) ? undefined : message,
      );
      await ask(edits).end({ id, failure });
    });
    this.lastWrite = settled.catch(() => undefined);
    return settled;
  }

  private async followPullRequest(
    edit: StoredEdit,
    status: PullRequestInfo | undefined,
  ): Promise<void> {
    const end = (failure?: string) => this.environment.ask(edits).end({ id: edit.id, failure });
    if (status?.state === 'pending') return;
    if (await this.isInLoadedPolicy(edit)) return end();
    if (status === undefined) return end('its pull request was not deployed in 90 days');
    if (status.state === 'closed') return end('its pull request was closed');
    if (status.state === 'failed') return end(status.error ?? 'no pull request could be opened');
    if (status.state === 'open' || !this.hasWaited(edit, DEPLOYED_WITHIN_MS)) return;
    // The pull request is merged. Give up only if a newer policy was loaded and still lacks the
    // change.
    if ((this.missingFrom.get(edit.id) ?? edit.policy) !== edit.policy) {
      await end('its pull request was merged, but the deployed file differs from it');
    }
  }

  private async followHandEdit(edit: StoredEdit): Promise<void> {
    const { ask, clock } = this.environment;
    const { id, atMs } = edit;
    if (await this.isInLoadedPolicy(edit)) await ask(edits).end({ id, failure: undefined });
    else if (clock.wallMs() - atMs > EDITED_BY_HAND_WITHIN_MS) {
      await ask(edits).end({ id, failure: 'the file did not get this change within a week' });
    }
  }

  /** A policy counts as loaded once all threads have it, because any of them may serve next. */
  private async isInLoadedPolicy(edit: StoredEdit): Promise<boolean> {
    const { ask, settings } = this.environment;
    const digest = settings.digestInAllThreads;
    if (digest === undefined || this.missingFrom.get(edit.id) === digest) return false;
    const files = await ask(decisions).policy(digest);
    if (files === null) return false;
    const text = files.find(({ name }) => name === edit.file)?.text ?? '';
    if (await hasChange(text, edit.change)) return true;
    this.missingFrom.set(edit.id, digest);
    return false;
  }

  private hasWaited({ id }: StoredEdit, forMs: number): boolean {
    const nowMs = this.environment.clock.monotonicMs();
    const sinceMs = this.waitingSinceMs.getOrInsert(id, nowMs);
    return nowMs - sinceMs >= forMs;
  }
}
