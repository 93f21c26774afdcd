/**
 * Writes an audit record when the configuration of the policy, a gateway or the server changes. One
 * document per source holds what was last recorded, so a change is recorded once however many
 * processes report it, and also if none ran when it was made.
 */

import type { Party } from '#audit/format/event.js';
import { type Difference, differenceOf, fileOf } from '#policy/changes/difference.js';
import type { SettingChange } from '#policy/changes/setting-changes.js';
import type { Setting } from '#policy/changes/settings.js';
import { fromJson } from '#runtime/json.js';
import type { Followed } from '#runtime/streams/followed.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { DocumentKey, Store } from '#storage/store.js';
import { SERVER } from '#storage/writes/audit-event-kinds.js';
import type { EvidenceRecorder } from '#storage/writes/audit-recorder.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import type { GatewaysState } from '../gateways/views/state.js';
import type { NotePolicy, NoteSettings, RecordedPolicy } from './contract.js';

export interface ConfigDraft {
  readonly unit: OpenUnitOfWork;
  readonly gateways: Followed<GatewaysState>;
  readonly recorder: EvidenceRecorder;
}

/**
 * Reads earlier policies. It is injected, because the module that stores them depends on this one.
 */
export interface PolicyHistory {
  packedPolicy(store: Store, digest: string): Promise<string | undefined>;
  replacedPolicy(store: Store, digest: string): Promise<string | undefined>;
}

export const configKey = (id: string): DocumentKey => ({ kind: 'recorded-config', id });
export const POLICY_KEY = configKey('policy');

const HMAC_LABEL = 'halos/setting/v1';
/**
 * A gateway's document expires, so that a removed one's goes. A later report is recorded as new.
 */
const GATEWAY_KEPT_MS = 800 * DAY_MS;
/** These limits keep a record far below the audit log's size limit, and that of any sink. */
const VALUE_CHARACTERS_MAX = 2_000;
const CHANGES_BYTES_MAX = 48 * 1024;
const SUMMARY_FILES_MAX = 4;
/** The sources of settings whose changes a gateway's Git commit does not explain. */
const NOT_COMMITTED = ['keys', 'price catalog'];

/**
 * Compares a gateway’s or the server’s settings with the stored ones, and audits any difference. A
 * secret setting is reported as a `fingerprint`, and only its HMAC is stored.
 */
export function noteSettings(draft: ConfigDraft, note: NoteSettings): null {
  const { gateway, host, settings } = note;
  const { unit, gateways, recorder } = draft;
  const key = configKey(gateway ?? 'server');
  const body = unit.document(key);
  // A plain digest of a password could be guessed from a copy of the database.
  const stored = settings.map(({ name, value, fingerprint }) => {
    return { name, value, fingerprint: fingerprint && recorder.hmac(HMAC_LABEL, fingerprint) };
  });
  const text = JSON.stringify(stored);
  if (text === body) return null;
  unit.putDocument(key, text, gateway === undefined ? null : unit.nowMs + GATEWAY_KEPT_MS);
  if (body === undefined && gateway === undefined) return null;
  const before = fromJson(body ?? '[]') as Setting[];
  const difference = differenceOf(before, settings, (old, now) =>
    compareHidden(recorder, old, now),
  );
  if (difference.total === 0) return null;
  if (gateway === undefined) {
    const summary = `The server’s settings changed: ${filesIn(difference)}`;
    return record(draft, SERVER, difference, { source: 'server', name: host ?? '', summary });
  }
  const name = gateways.byId.get(gateway)?.name ?? gateway;
  const summary =
    body === undefined
      ? `Gateway ${name} reported its settings for the first time`
      : `The settings of gateway ${name} changed: ${filesIn(difference)}`;
  const by = { type: 'gateway', id: gateway };
  const isFromFiles = difference.changes.some((change) => !NOT_COMMITTED.includes(fileOf(change)));
  const commit = isFromFiles ? (note.commit ?? null) : null;
  return record(draft, by, difference, { source: 'gateway', name, summary, commit });
}

/** Says whether a hidden value has changed, from its stored HMAC. Undefined means unchanged. */
function compareHidden(recorder: EvidenceRecorder, hmac: string, now: string): string | undefined {
  if (hmac === now || recorder.isHmac(HMAC_LABEL, now, hmac)) return undefined;
  const [keyId = ''] = recorder.hmac(HMAC_LABEL, '').split('.');
  const isCertain = hmac === '' || hmac.startsWith(keyId);
  return isCertain ? 'changed' : 'may have changed; the signing key was rotated';
}

/**
 * Returns the policy to compare this one with. After an upgrade nothing is recorded yet, so the
 * policy's own history supplies the last one.
 */
export async function recordedPolicy(
  store: Store,
  { packedPolicy, replacedPolicy }: PolicyHistory,
  digest: string,
): Promise<RecordedPolicy> {
  const [document] = await store.documents([POLICY_KEY]);
  const recorded = document && (fromJson(document.body) as string);
  const last = recorded ?? (await replacedPolicy(store, digest));
  if (last === undefined || last === digest) return { recorded };
  const after = await packedPolicy(store, digest);
  if (after === undefined) return { recorded };
  return { recorded, versions: { before: await packedPolicy(store, last), after } };
}

/**
 * Audits a policy change, which the caller has compared with the version `note.recorded`. Returns
 * false if another replica has recorded a different version since, so the comparison is outdated.
 */
export function notePolicy(draft: ConfigDraft, note: NotePolicy): boolean {
  const { digest, commit, host: name, difference } = note;
  const body = draft.unit.document(POLICY_KEY);
  const recorded = body && (fromJson(body) as string);
  if (recorded === digest) return true;
  if (recorded !== note.recorded) return false;
  draft.unit.putDocument(POLICY_KEY, JSON.stringify(digest), null);
  if (difference === undefined) return true;
  const summary = `The policy changed: ${filesIn(difference) || 'only comments or layout'}`;
  record(draft, SERVER, difference, { source: 'policy', name, summary, digest, commit });
  return true;
}

function filesIn({ changes }: Difference): string {
  const files = [...new Set(changes.map(fileOf))];
  const more = files.length > SUMMARY_FILES_MAX ? ' and more' : '';
  return files.slice(0, SUMMARY_FILES_MAX).join(', ') + more;
}

interface ChangeOrigin {
  readonly source: string;
  readonly name: string;
  readonly summary: string;
  readonly digest?: string;
  readonly commit?: string | null;
}

function record(
  { unit, recorder }: ConfigDraft,
  by: Party,
  difference: Difference,
  origin: ChangeOrigin,
): null {
  // Masked first, because a secret that is cut in two may no longer be recognized.
  const shown = (text: string): string => {
    const masked = recorder.mask('value', text);
    const isLong = masked.length > VALUE_CHARACTERS_MAX;
    return isLong ? `${masked.slice(0, VALUE_CHARACTERS_MAX)}…` : masked;
  };
  const changes: SettingChange[] = [];
  let bytes = 0;
  for (const { setting, before, after } of difference.changes) {
    const change = {
      setting: shown(setting),
      before: before && shown(before),
      after: after && shown(after),
    };
    bytes += Buffer.byteLength(JSON.stringify(change));
    if (bytes > CHANGES_BYTES_MAX) break;
    changes.push(change);
  }
  changes.sort((one, other) => (one.setting < other.setting ? -1 : 1));
  const omitted = difference.total - changes.length;
  const data = { digest: null, commit: null, ...origin, changes, omitted };
  unit.evidence.record({ kind: 'config.changed', by, data });
  return null;
}
