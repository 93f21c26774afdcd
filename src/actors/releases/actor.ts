/**
 * The releases actor changes a value, such as a model or a prompt, gradually. A release in
 * `releases.yaml` has a stable value, and can try a candidate on a share of traffic in a trial: an
 * experiment at a fixed share, or a rollout in growing steps. Each period of measurement is a run.
 * Gateways report outcomes (`../reports`), and a candidate that is worse is rolled back.
 *
 * Owns the `releases` stream, and each release's verdict and history documents. Follows the kill
 * list and the gateways, so that an evaluation needs no other actor. The leader's `Controller`
 * changes the state through fenced writes; operators' commands commit on any replica.
 *
 * After a crash the view is replayed and the controller starts again. Bounds: `RELEASES_MAX`.
 */

import type { ActorDefinition } from '#runtime/actors/actor.js';
import type { StorageEnvironment, StreamParts } from '#storage/writes/actor-parts.js';
import { streamActor } from '#storage/writes/actors.js';
import { CONTROLLER_LEASE } from '#storage/writes/lease-names.js';
import { GATEWAYS_STREAM } from '../gateways/views/state.js';
import { KILL_LIST_STREAM } from '../kill-list/views/state.js';
import { releases } from './contract.js';
import { Controller, type ControllerEnvironment, receiversOf } from './controller.js';
import { decideReleases, ReleasesDraft } from './decide.js';
import { ReleaseEffects } from './effects.js';
import type { ReleaseFacts } from './metrics.js';
import { evaluate, getTrial, listTrials, sortedReleases, stagingOf } from './reading.js';
import { releasesFile } from './settings.js';
import { applyRecord, RELEASES_STREAM, ReleasesState } from './views/state.js';

export interface ReleasesEnvironment extends StorageEnvironment, ControllerEnvironment {}

export function releasesActor(environment: ReleasesEnvironment): ActorDefinition {
  const { store, random, terms, settings } = environment;
  const effects = new ReleaseEffects(environment);
  const ticks = { ticks: 0, tickSeconds: 0 };
  let unfollow: (() => Promise<void>) | undefined;
  const parts = (): StreamParts<typeof releases, ReleasesState, ReleasesDraft> => {
    effects.begin();
    unfollow ??= terms.follow(CONTROLLER_LEASE, (term) =>
      new Controller(environment, effects, term).run((durationMs) => {
        ticks.ticks += 1;
        ticks.tickSeconds += durationMs / 1_000;
      }),
    );
    return {
      follows: [RELEASES_STREAM, KILL_LIST_STREAM, GATEWAYS_STREAM],
      appendsTo: [RELEASES_STREAM],
      emptyState: () => new ReleasesState(),
      apply: applyRecord,
      reads: {
        configs: (state, _none, { storeTimeMs }) =>
          sortedReleases(state).map((release) => state.configOf(release, storeTimeMs)),
        evaluate: (state, input, { storeTimeMs }) => evaluate(state, input, storeTimeMs),
        staging: (state, id, { storeTimeMs }) => stagingOf(state, id, storeTimeMs),
        list: (state, kind) => listTrials(store, state, kind),
        get: (state, name) => getTrial(store, state, name),
        snapshot: (state, _none, { storeTimeMs: nowMs }) => ({
          nowMs,
          releases: sortedReleases(state),
          killed: [...state.byActiveRun.values()]
            .filter((trial) => state.isKilled(trial, nowMs))
            .map(({ run }) => run),
        }),
      },
      draft: (state, unit) => new ReleasesDraft(state, unit, receiversOf(environment), random),
      writes: decideReleases,
      background: (state) => effects.refreshStatus(state.byId.size > 0),
      close: async () => {
        const stop = unfollow;
        unfollow = undefined;
        await Promise.all([stop?.(), effects.end()]);
      },
      inspect: (state) => {
        const count = Math.max(state.byId.size, settings.of(releasesFile).releases.length);
        const facts: ReleaseFacts = {
          releases: count,
          activeRuns: state.byActiveRun.size,
          ticks: ticks.ticks,
          tickSeconds: Number(ticks.tickSeconds.toFixed(6)),
        };
        return { ...facts, deliveries: effects.status() };
      },
    };
  };
  return streamActor(releases, environment, parts, { backgroundPeriodMs: 2_000 });
}
