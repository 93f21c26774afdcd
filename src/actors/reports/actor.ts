/**
 * The reports actor counts how experiments and rollouts are doing. Such a trial sends some traffic
 * to a candidate, such as a new model, and each period of measurement is a "run". Gateways report a
 * run’s metrics (`put`), and for which users the candidate worked or failed (`observe`). The
 * releases actor reads these counts to decide whether to continue or roll back.
 *
 * Owns the counts, as documents (`../releases/report-rows.ts`). It is separate from the releases
 * actor so that frequent reports never take the lock of the `releases` stream. Follows that stream,
 * to know which runs are active, and the gateways. Logic: `state.ts`.
 *
 * Keeps nothing else in memory, so a crash loses nothing. Bounds: `ROWS_MAX` rows per run, beyond
 * which gateway processes share documents (`shared-rows.ts`).
 */

import type { ActorDefinition } from '#runtime/actors/actor.js';
import type { StorageEnvironment } from '#storage/writes/actor-parts.js';
import { streamActor } from '#storage/writes/actors.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { GATEWAYS_STREAM } from '../gateways/views/state.js';
import { observedKey } from '../releases/report-rows.js';
import { applyRecord, RELEASES_STREAM, ReleasesState } from '../releases/views/state.js';
import { type Observe, type Report, reports } from './contract.js';
import { ReportsDraft, rowsOf } from './state.js';

/** Bounds the locks of one commit: each report locks four rows. */
const BOUNDS = { writeBatchMax: 256 };

export function reportsActor(environment: StorageEnvironment): ActorDefinition {
  return streamActor(
    reports,
    environment,
    () => ({
      follows: [RELEASES_STREAM, GATEWAYS_STREAM],
      appendsTo: [],
      emptyState: () => new ReleasesState(),
      apply: applyRecord,
      reads: {},
      draft: (state: ReleasesState, unit: OpenUnitOfWork) => new ReportsDraft(state, unit),
      writes: {
        put: { rows: rowsOf, decide: (draft: ReportsDraft, report: Report) => draft.put(report) },
        observe: {
          rows: ({ run }: Observe) => [observedKey(run)],
          decide: (draft: ReportsDraft, input: Observe) => draft.observe(input),
        },
      },
      decided: (draft: ReportsDraft) => draft.finish(),
    }),
    BOUNDS,
  );
}
