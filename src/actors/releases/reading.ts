/**
 * The releases actor's reads: the value that a unit (a session or a device) gets, and the trials
 * with their verdicts, histories and pull requests.
 *
 * A trial is an experiment or a rollout of a candidate value. Its verdict is the latest evaluation
 * of its current run, the period that is being measured.
 */

import { assign, type Variant } from '#client/releases/assignment.js';
import type { PullRequestInfo } from '#delivery/pull-requests/proposal.js';
import { fromJson } from '#runtime/json.js';
import { problemError } from '#runtime/problem.js';
import { documentName, type Store } from '#storage/store.js';
import { requireLiveGateway } from '../gateways/views/state.js';
import type {
  Evaluate,
  HistoryEntry,
  Release,
  Staging,
  Trial,
  TrialDetails,
  TrialKind,
  TrialName,
  Verdict,
} from './contract.js';
import { verdictKey } from './decide.js';
import { historyKey } from './history.js';
import { proposalKeyOf, releaseProposals } from './jobs.js';
import { releaseProblems } from './problems.js';
import { activeTrial, type ReleasesState } from './views/state.js';

/** Returns the releases sorted by ID, so that every replica returns the same ETag. */
export function sortedReleases(state: ReleasesState): Release[] {
  return [...state.byId.values()].sort((one, other) => (one.spec.id < other.spec.id ? -1 : 1));
}

export function evaluate(state: ReleasesState, input: Evaluate, nowMs: number): Variant[] {
  const { gateway, gatewayToken, release: id, unit } = input;
  if (gatewayToken !== undefined) requireLiveGateway(state.gateways, gateway, gatewayToken, nowMs);
  const wanted = id === undefined ? sortedReleases(state) : [state.byId.get(id)];
  return wanted.flatMap((release) => (release ? assign(state.configOf(release, nowMs), unit) : []));
}

/** Returns a release’s configuration and its current step, for staged rollouts of profiles. */
export function stagingOf(state: ReleasesState, id: string, nowMs: number): Staging | null {
  const release = state.byId.get(id);
  if (release === undefined) return null;
  const { kind, step = 0, timerFromMs: sinceMs = 0 } = activeTrial(release) ?? {};
  const steps = kind === 'rollout' ? Math.max(step, release.spec.steps.length) : step;
  return { config: state.configOf(release, nowMs), step, steps, sinceMs };
}

export function listTrials(
  store: Store,
  state: ReleasesState,
  kind: TrialKind,
): Promise<TrialDetails[]> {
  return infosOf(store, [...state.byId.values()], kind, false);
}

export async function getTrial(
  store: Store,
  state: ReleasesState,
  { kind, name }: TrialName,
): Promise<TrialDetails> {
  const named = [...state.byId.values()].filter((release) => release[kind]?.name === name);
  const [found] = await infosOf(store, named, kind, true);
  if (found === undefined) throw problemError(releaseProblems.trial_unknown);
  return found;
}

/** Describes each release’s trial of this kind, with its documents loaded in one read. */
async function infosOf(
  store: Store,
  all: readonly Release[],
  kind: TrialKind,
  hasHistory: boolean,
): Promise<TrialDetails[]> {
  const found = all.flatMap(({ spec, [kind]: trial }) => (trial ? { spec, trial } : []));
  const proposalOf = (trial: Trial) => releaseProposals.keyOf(proposalKeyOf(trial));
  const keys = found.flatMap(({ spec, trial }) => [
    verdictKey(kind, spec.id),
    ...(hasHistory ? [historyKey(kind, spec.id)] : []),
    ...(trial.hasProposal ? [proposalOf(trial)] : []),
  ]);
  const documents = keys.length === 0 ? [] : await store.documents(keys);
  const bodies = new Map(
    documents.map((one) => [documentName(one), fromJson(one.body) as unknown]),
  );
  const infos = found.map(({ spec, trial }): TrialDetails => {
    const { name, run, state, current, candidate, share, step, sinceMs, reason } = trial;
    const stored = bodies.get(documentName(verdictKey(kind, spec.id))) as
      | (Verdict & { run: string })
      | undefined;
    const verdict = stored?.run === run ? stored : undefined;
    const history = (bodies.get(documentName(historyKey(kind, spec.id))) ?? []) as HistoryEntry[];
    const pullRequest = bodies.get(documentName(proposalOf(trial))) as PullRequestInfo | undefined;
    return {
      name,
      kind,
      release: spec.id,
      run,
      state,
      current,
      candidate,
      share,
      step,
      sinceMs,
      steps: kind === 'rollout' ? Math.max(step, spec.steps.length) : 1,
      ...(reason && { reason }),
      ...(verdict && { verdict }),
      ...(pullRequest && { pullRequest }),
      intervals: verdict?.intervals ?? [],
      history: history.filter((entry) => entry.name === name),
    };
  });
  return infos.sort((one, other) => (one.name < other.name ? -1 : 1));
}
