/**
 * Turns the audit records that a restore lost into the changes to reapply. Pure. For several events
 * on one target, the last one wins.
 */

import { textOf } from '../../../command-line/api.js';
import { isRecord } from '../../../runtime/json.js';
import { SERVER } from '../../../writes/audit-event-kinds.js';
import type { Fields } from './source.js';

export interface RedoCall {
  readonly method: 'post' | 'put' | 'delete';
  readonly path: string;
  readonly body: Readonly<Record<string, unknown>>;
}

export interface Redo {
  readonly what: string;
  /** Absent if only the target's owner can repair it. */
  readonly call?: RedoCall;
  /** What the owner must do. */
  readonly advice?: string;
}

type Data = Readonly<Record<string, unknown>>;
/** `name` identifies the target, so that a later event replaces an earlier one. */
type TargetedRedo = Redo & { readonly name: string };

const idOf = (data: Data, field: string): string => textOf(data[field]) ?? '';
const pathOf = (...segments: readonly string[]): string =>
  `/api/v1/${segments.map(encodeURIComponent).join('/')}`;

const KINDS: Readonly<Record<string, (data: Data, nowMs: number) => TargetedRedo>> = {
  'kill-list.killed': (data, nowMs) => {
    const { target, reason, expiresAt } = data;
    const { name, path } = targetOf(target);
    const until = textOf(expiresAt);
    if (until !== undefined && Date.parse(until) <= nowMs) return { name, what: '' };
    const body = { reason, ...(until === undefined ? {} : { expiresAt: until }) };
    return { name, what: `kill ${name}`, call: { method: 'put', path, body } };
  },
  'kill-list.lifted': lifted,
  'kill-list.expired': lifted,
  'device.revoked': (data) => withReason('devices', idOf(data, 'device'), 'revoke', data),
  'device.enrolled': enrollAgain,
  'device.rotated': enrollAgain,
  'device.reissued': enrollAgain,
  'user.deprovisioned': (data) => userRedo('deprovision', data),
  'user.reinstated': (data) => userRedo('reinstate', data),
  'user.signed-out': (data) => {
    const user = idOf(data, 'user');
    const call = { method: 'post', path: pathOf('sessions', 'revoke'), body: { user } } as const;
    return { name: `sessions of ${user}`, what: `end the sessions of ${user}`, call };
  },
  'access-request.ended': (data) => {
    const id = idOf(data, 'request');
    const path = pathOf('requests', id, 'end');
    const call = { method: 'post', path, body: { reason: idOf(data, 'reason') } } as const;
    const item = `${idOf(data, 'kind')} ${idOf(data, 'item')}`;
    return { name: id, what: `revoke ${item} from ${idOf(data, 'user')}`, call };
  },
  'session.ended': (data) => {
    const sessionId = idOf(data, 'session');
    const call = {
      method: 'post',
      path: pathOf('sessions', 'revoke'),
      body: { sessionId },
    } as const;
    return { name: sessionId, what: `end ${sessionId} of ${idOf(data, 'user')}`, call };
  },
  'agent-token.revoked': (data) => {
    const name = `agent token ${idOf(data, 'jti')}`;
    const path = pathOf('revocations', idOf(data, 'jti'));
    const call = { method: 'put', path, body: { reason: idOf(data, 'reason') } } as const;
    return { name, what: `revoke ${name}`, call };
  },
  'mandate.revoked': (data) => withReason('mandates', idOf(data, 'mandate'), 'revoke', data),
  'decision.withdrawn': (data) => withReason('decisions', idOf(data, 'decision'), 'withdraw', data),
  'user.relinked': (data) => {
    const name = `the sign-in of ${idOf(data, 'user')}`;
    return { name, what: name, advice: 'must be relinked again: halo user relink' };
  },
  'directory-group.members-changed': pushAgain,
  'directory-group.renamed': pushAgain,
  'directory-group.deleted': pushAgain,
  'api-key.revoked': (data) => {
    const id = idOf(data, 'key');
    const call = { method: 'delete', path: pathOf('api-keys', id), body: {} } as const;
    return { name: id, what: `revoke ${id}`, call };
  },
  'api-key.created': (data) => {
    const id = idOf(data, 'key');
    return { name: id, what: `${id} of ${idOf(data, 'user')}`, advice: 'must be created again' };
  },
  'gateway.removed': (data) => {
    const id = idOf(data, 'gateway');
    const call = { method: 'delete', path: pathOf('gateways', id), body: {} } as const;
    return { name: id, what: `remove gateway ${id}`, call };
  },
  'gateway.created': newToken,
  'gateway.rotated': newToken,
  'gateway.reissued': newToken,
  'enrollment-tokens.voided': (data) => {
    const user = idOf(data, 'user');
    const path = pathOf('enrollment-tokens', 'void');
    const call = { method: 'post', path, body: { user } } as const;
    return { name: `tokens of ${user}`, what: `void the enrollment tokens of ${user}`, call };
  },
};

function targetOf(target: unknown): { readonly name: string; readonly path: string } {
  const { kind, id } = isRecord(target) ? target : {};
  const words = [textOf(kind) ?? '', textOf(id) ?? ''] as const;
  return { name: words.join('/'), path: pathOf('kill-list', ...words) };
}

function lifted({ target }: Data): TargetedRedo {
  const { name, path } = targetOf(target);
  return { name, what: `lift ${name}`, call: { method: 'delete', path, body: {} } };
}

function userRedo(word: 'deprovision' | 'reinstate', data: Data): TargetedRedo {
  const user = idOf(data, 'user');
  const body = { reason: idOf(data, 'reason') };
  const path = pathOf('users', user, word);
  return { name: `user/${user}`, what: `${word} ${user}`, call: { method: 'post', path, body } };
}

function withReason(collection: string, id: string, verb: string, data: Data): TargetedRedo {
  const path = pathOf(collection, id, verb);
  const body = { reason: idOf(data, 'reason') };
  return { name: id, what: `${verb} ${id}`, call: { method: 'post', path, body } };
}

function pushAgain(data: Data): TargetedRedo {
  const advice = 'must be provisioned again by the identity provider';
  return { name: `group/${idOf(data, 'id')}`, what: `group ${idOf(data, 'group')}`, advice };
}

function enrollAgain(data: Data): TargetedRedo {
  const id = idOf(data, 'device');
  return { name: id, what: `${id} of ${idOf(data, 'user')}`, advice: 'must enroll again' };
}

function newToken(data: Data): TargetedRedo {
  const id = idOf(data, 'gateway');
  return { name: id, what: `gateway ${id}`, advice: 'needs a new token: halo gateway rotate' };
}

export function isRedoable({ kind, by }: Fields): boolean {
  // Skip a session or access request that the server ended: it applies the same limits again.
  const isByServer = isRecord(by) && by['type'] === SERVER.type;
  if ((kind === 'access-request.ended' || kind === 'session.ended') && isByServer) return false;
  return typeof kind === 'string' && Object.hasOwn(KINDS, kind);
}

/** The changes to reapply, in event order. `records` are those that the restore lost. */
export function redosOf(records: readonly Fields[], nowMs: number): readonly Redo[] {
  const last = new Map<string, Redo>();
  for (const { kind, data } of records) {
    const act = KINDS[String(kind)]?.(isRecord(data) ? data : {}, nowMs);
    if (act === undefined) continue;
    const { name, ...redo } = act;
    last.delete(name);
    if (redo.what !== '') last.set(name, redo);
  }
  return [...last.values()];
}
