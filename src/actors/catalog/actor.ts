/**
 * The catalog actor stores what gateways publish about themselves, for `halod setup` and the
 * console.
 *
 * Owns one document per gateway (its catalog), with its URL, models and MCP servers. Follows the
 * gateways, so that no client is sent to a removed one. Keeps nothing else in memory. It also owns:
 * - the last recorded configuration of gateways, policy and server (`config-changes.ts`);
 * - what gateways report of their prices and rejections (`status.ts`);
 * - their latest calls without a money budget (`unbudgeted.ts`).
 */

import type { ActorDefinition } from '#runtime/actors/actor.js';
import type { Followed } from '#runtime/streams/followed.js';
import type { StorageEnvironment } from '#storage/writes/actor-parts.js';
import { streamActor } from '#storage/writes/actors.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { rosterKey } from '../gateways/processes/roster.js';
import { GATEWAYS_STREAM, GatewaysState } from '../gateways/views/state.js';
import {
  type ConfigDraft,
  configKey,
  notePolicy,
  noteSettings,
  POLICY_KEY,
  type PolicyHistory,
  recordedPolicy,
} from './config-changes.js';
import { catalogs } from './contract.js';
import { listCatalogs } from './list.js';
import { KIND, publish } from './state.js';
import { listPrices, listRejected, noteStatus, statusKeys } from './status.js';
import { listUnbudgeted, noteUnbudgeted, unbudgetedKeys } from './unbudgeted.js';

export function catalogActor(
  environment: StorageEnvironment,
  history: PolicyHistory,
): ActorDefinition {
  return streamActor(catalogs, environment, () => ({
    follows: [GATEWAYS_STREAM],
    appendsTo: [],
    emptyState: () => new GatewaysState(),
    apply: (state, record) => state.follow(record),
    reads: {
      recordedPolicy: (_state, digest) => recordedPolicy(environment.store, history, digest),
      prices: (state, _input, context) => listPrices(environment.store, state, context.storeTimeMs),
      rejectedFeatures: (_state, _input, context) =>
        listRejected(environment.store, context.storeTimeMs),
      unbudgeted: (_state, _input, context) =>
        listUnbudgeted(environment.store, context.storeTimeMs),
      list: (state, _input, context) => listCatalogs(environment.store, state, context.storeTimeMs),
    },
    draft: (gateways: Followed<GatewaysState>, unit: OpenUnitOfWork): ConfigDraft => ({
      gateways,
      unit,
      recorder: environment.evidence,
    }),
    writes: {
      publish: {
        rows: ({ gateway }) => [{ kind: KIND, id: gateway }, rosterKey(gateway)],
        decide: ({ unit }, input) => publish(unit, input),
      },
      noteStatus: { rows: statusKeys, decide: ({ unit }, input) => noteStatus(unit, input) },
      noteUnbudgeted: {
        rows: unbudgetedKeys,
        decide: ({ unit }, input) => noteUnbudgeted(unit, input),
      },
      notePolicy: { rows: () => [POLICY_KEY], decide: notePolicy },
      noteSettings: {
        rows: ({ gateway = 'server' }) => [configKey(gateway)],
        decide: noteSettings,
      },
    },
  }));
}
