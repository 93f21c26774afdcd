/**
 * The kill-list actor keeps the emergency stops. A kill blocks a target, such as a user, an agent
 * or a model, everywhere until it is lifted; this actor stores each change and broadcasts it, so
 * that it is pushed to the gateways.
 *
 * Owns the `kill-list` stream: kills, lifts and expirations. An expiration is a lift that a replica
 * writes once the storage clock has passed it. Follows identity bindings, so that a kill covers all
 * of a user's names, and the directory's leavers, whose addresses it kills (`leavers.ts`). A kill
 * can thus have several causes (`causes.ts`). Calls: `contract.ts`. Logic: `decide.ts`.
 *
 * After a crash the view is replayed, and after a failover lost kills are repeated.
 * Bounds: `KILL_LIST_ENTRIES_MAX` entries, and the runtime's queues and batches.
 */

import { bindingsView } from '#identity/bindings/shared-views.js';
import type { ActorDefinition } from '#runtime/actors/actor.js';
import type { WriteOf } from '#runtime/actors/contract.js';
import type { ReadContext } from '#runtime/streams/stream-behavior.js';
import { lossKey } from '#storage/lost-writes.js';
import type { DocumentKey } from '#storage/store.js';
import { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import type { StorageEnvironment } from '#storage/writes/actor-parts.js';
import { streamActor } from '#storage/writes/actors.js';
import type { StorageTypes, Views } from '#storage/writes/storage-types.js';
import { listedEntry } from './causes.js';
import {
  type KillEntry,
  type KillListBroadcast,
  type KillListVersion,
  killList,
} from './contract.js';
import { decideKills, expiredKills, missingKills } from './decide.js';
import { KillListDraft } from './draft.js';
import { KilledMembers } from './killed-members.js';
import { dueLeavers, unkilledLeavers, unlistedLeavers } from './leavers.js';
import { KnownKills, liftNoteKeys } from './lost-kills.js';
import { causesOf, KILL_CAUSES_STREAM } from './views/kill-causes.js';
import { LEAVER_KILLS_STREAM } from './views/leaver-kills.js';
import { LEAVERS_STREAM } from './views/leavers.js';
import { KILL_LIST_STREAM, type KillListState, LinkedKillList } from './views/state.js';

/** The polling interval, which bounds how late another replica's change is seen without NOTIFY. */
const POLL_MS = 200;
const FOLLOW_RENAMES: WriteOf<typeof killList> = { kind: 'followRenames', payload: undefined };
const FOLLOW_TEAMS: WriteOf<typeof killList> = { kind: 'followTeams', payload: undefined };
const FOLLOW_LEAVERS: WriteOf<typeof killList> = { kind: 'followLeavers', payload: undefined };
const LIFT_EXPIRED: WriteOf<typeof killList> = { kind: 'liftExpired', payload: undefined };

export function killListActor(
  environment: StorageEnvironment & { readonly settings?: AcceptedSettings },
): ActorDefinition {
  const members = new KilledMembers(environment.settings ?? new AcceptedSettings());
  const known = new KnownKills();
  return streamActor(
    killList,
    environment,
    () => ({
      follows: [KILL_LIST_STREAM, LEAVERS_STREAM, LEAVER_KILLS_STREAM, KILL_CAUSES_STREAM],
      shares: [bindingsView],
      appendsTo: [KILL_LIST_STREAM, LEAVER_KILLS_STREAM, KILL_CAUSES_STREAM],
      emptyState: (views: Views) => new LinkedKillList(views.use(bindingsView)),
      apply: (state, record) => state.apply(record),
      reads: {
        version: (state, _, context) => versionOf(state, context),
        list: (state, _, context) => ({
          ...versionOf(state, context),
          entries: [...state.entries.values()].map((entry) => withCauses(state, entry)),
        }),
        unkilledLeavers,
        firstOf: (state, targets, { storeTimeMs }) => {
          const killed = targets.find(({ kind, id }) => state.isKilled(kind, id, storeTimeMs));
          return (killed && state.find(killed.kind, killed.id)) ?? null;
        },
      },
      draft: (state, unit) => new KillListDraft(state, unit, members, environment.store.isShared),
      writes: decideKills,
      needs: (batch) => ({ documents: batch.flatMap(documentsOf) }),
      committed: (draft) => {
        known.settle(draft.settled);
        members.markStored(draft.storedTeams);
      },
      broadcast: (state, context, routine) => {
        known.observe(state, context.position.epoch, context.storeTimeMs);
        return broadcastOf(state, context, routine);
      },
      due: (state, storeTimeMs) => {
        const lost = known.nextBatch();
        if (lost.length > 0) return [{ kind: 'repeatLost', payload: lost }];
        if (expiredKills(state, storeTimeMs).length > 0) return [LIFT_EXPIRED];
        if (dueLeavers(state).length + unlistedLeavers(state).length > 0) return [FOLLOW_LEAVERS];
        if (members.outdatedKills(state).length > 0) return [FOLLOW_TEAMS];
        return missingKills(state, storeTimeMs).length > 0 ? [FOLLOW_RENAMES] : [];
      },
      inspect: (state) => ({ version: state.version, entries: state.entries.size }),
    }),
    { backgroundPeriodMs: POLL_MS },
  );
}

function documentsOf({ kind, payload: kills }: WriteOf<typeof killList>): DocumentKey[] {
  if (kind !== 'repeatLost') return [];
  const epochs = new Set(kills.map(({ epoch }) => epoch));
  return [...kills.flatMap(({ entry }) => liftNoteKeys(entry)), ...[...epochs].map(lossKey)];
}

function withCauses(state: LinkedKillList, entry: KillEntry): KillEntry {
  return entry.kind === 'user' ? listedEntry(entry, causesOf(state, entry)) : entry;
}

function versionOf(state: KillListState, context: ReadContext<StorageTypes>): KillListVersion {
  return { epoch: context.position.epoch, version: state.version, asOfMs: context.storeTimeMs };
}

function broadcastOf(
  state: LinkedKillList,
  context: ReadContext<StorageTypes>,
  routine: boolean,
): KillListBroadcast | undefined {
  const changes = state.pendingBroadcast
    .splice(0)
    .map((one) => (one.type === 'kill' ? { ...one, entry: withCauses(state, one.entry) } : one));
  const [first] = changes;
  if (first) {
    // If a record was replaced before it was read, signal a gap so that mirrors reload the list.
    const isContiguous = changes.every(({ version }, index) => version === first.version + index);
    const from = (isContiguous ? first.version : state.version) - 1;
    return { type: 'changes', ...versionOf(state, context), from, changes };
  }
  return routine ? { type: 'unchanged', ...versionOf(state, context) } : undefined;
}
