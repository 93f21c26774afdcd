/**
 * Checks that commits and audit events match: each change has its event in the same unit of work,
 * and each event has its change. Expected events are derived from the stored data.
 */

import { generateKeyPairSync } from 'node:crypto';
import { AgentsState, applyAgentsRecord, REVOCATIONS_STREAM } from '#actors/agents/state.js';
import { applyRecord, DEVICES_STREAM, DevicesState } from '#actors/devices/views/state.js';
import {
  applyGatewaysRecord,
  GATEWAYS_STREAM,
  GatewaysState,
} from '#actors/gateways/views/state.js';
import { applyKillRecord, KILL_LIST_STREAM, KillListState } from '#actors/kill-list/views/state.js';
import { parseKeyring, signingKeyPem } from '#audit/format/keyring.js';
import { DEFAULT_MASKING } from '#audit/masking/default-masking.js';
import { MASKING_LABEL, prepareMasking } from '#audit/masking/masking.js';
import type { Random } from '#runtime/random.js';
import type { Clock } from '#runtime/time/clock.js';
import type { Append, Changes, KvChange, StoredRecord } from '#storage/store.js';
import { type EvidenceRecorder, evidenceRecorder } from '#storage/writes/audit-recorder.js';

/** Shared by all runs, because the key does not affect behavior. */
const KEYRING = parseKeyring(signingKeyPem(() => generateKeyPairSync('ed25519')));
const MASKING = prepareMasking(DEFAULT_MASKING, KEYRING.derive(MASKING_LABEL));

/** All replicas of a run record with the same key. */
export function simulatedRecorder(clock: Clock, random: Random): EvidenceRecorder {
  return evidenceRecorder({ keyring: KEYRING, masking: MASKING, clock, random });
}

/** The name of every agent in a run. */
export const SIMULATED_AGENT = 'agent';

interface Recorded {
  readonly kind: string;
  readonly by: { readonly id: string };
  readonly data: Readonly<Record<string, unknown>>;
}

/** Observes commits. `fault` is the first mismatch. */
export class EvidenceLog {
  fault: string | undefined;
  /** How many events have been committed. */
  events = 0;
  /** The newest credential of each device and gateway. */
  private readonly digests = new Map<string, string>();

  /** Checks the changes of one commit. */
  note({ appends = [], kv = [], documents = [], evidence = [] }: Changes): void {
    const changes = [...appends.map((append) => this.changeOf(append)), ...kv.map(mintedIn)];
    for (const row of documents) {
      if (row.op === 'put' && row.kind === 'token-replay')
        changes.push(`issued ${JSON.parse(row.body).jti}`);
    }
    const expected = changes.filter((change) => change !== undefined).sort();
    const events = evidence.map(({ text }) => JSON.parse(text) as Recorded);
    // A derived token changes nothing in storage.
    const found = events
      .filter(({ by }) => by.id !== SIMULATED_AGENT)
      .map(describe)
      .sort();
    this.events += evidence.length;
    if (expected.join('\n') === found.join('\n')) return;
    this.fault ??= `committed was ${expected.join(', ')}; recorded was ${found.join(', ')}`;
  }

  /** Rebuilds the state from the records after a restore. */
  restored(records: readonly StoredRecord[]): void {
    this.digests.clear();
    for (const record of records) this.changeOf(record);
  }

  /** Describes a record's change, or returns undefined if it needs no audit event. */
  private changeOf({ stream, key, body }: Append): string | undefined {
    const record = { stream, key, body, id: 1, batch: '' };
    if (stream === KILL_LIST_STREAM) {
      const change = applyKillRecord(new KillListState(), record);
      if (change.type === 'kill') return `killed ${change.version}`;
      return `${change.by === '' ? 'expired' : 'lifted'} ${change.version}`;
    }
    if (stream === GATEWAYS_STREAM) {
      const state = new GatewaysState();
      applyGatewaysRecord(state, record);
      for (const { id, digest } of state.byId.values()) return this.credentialChange(id, digest);
      return `removed ${key?.split('/')[1]}`;
    }
    if (stream === REVOCATIONS_STREAM) {
      const state = new AgentsState();
      applyAgentsRecord(state, record);
      return `revoked ${[...state.revocations.keys()]}`;
    }
    if (stream !== DEVICES_STREAM) return undefined;
    const state = new DevicesState();
    applyRecord(state, record);
    for (const { id, digest } of state.byId.values()) return this.credentialChange(id, digest);
    for (const { id, by } of state.revocations.values()) return `revoked ${id} by ${by}`;
    return `voided ${key?.slice('void/'.length)}`;
  }

  private credentialChange(id: string, digest: string): string | undefined {
    if (this.digests.get(id) === digest) return undefined;
    this.digests.set(id, digest);
    return `given ${id}`;
  }
}

/** Describes the enrollment token that this row creates, if any. */
function mintedIn(change: KvChange): string | undefined {
  if (change.op !== 'put' || !change.key.startsWith('enrollment-token/')) return undefined;
  const { user, spent } = JSON.parse(change.value) as { user: string; spent?: unknown };
  return spent === undefined ? `minted ${user}` : undefined;
}

function describe({ kind, by, data }: Recorded): string {
  const { device, gateway, user, version, jti } = data;
  switch (kind) {
    case 'enrollment-token.minted':
    case 'enrollment-token.reissued':
      return `minted ${user}`;
    case 'enrollment-tokens.voided':
      return `voided ${user}`;
    case 'device.revoked':
      return `revoked ${device} by ${by.id}`;
    case 'agent-token.issued':
      return `issued ${jti}`;
    case 'agent-token.revoked':
      return `revoked ${jti}`;
    case 'gateway.removed':
      return `removed ${gateway}`;
    case 'kill-list.killed':
    case 'kill-list.lifted':
    case 'kill-list.expired':
      return `${kind.slice('kill-list.'.length)} ${version}`;
    default:
      return `given ${device ?? gateway}`;
  }
}
