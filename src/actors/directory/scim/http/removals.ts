/**
 * The one exception to atomic SCIM requests: a rejected PUT or PATCH still deactivates its user or
 * removes its group members. A SCIM client retries an invalid request unchanged, so the user would
 * otherwise keep access until the client is fixed. A late request may never be sent again.
 */

import { CodedError } from '#runtime/failure.js';
import { isRecord } from '#runtime/json.js';
import { idempotencyProblems } from '#storage/writes/idempotency-problems.js';
import { CORE_GROUP, CORE_USER } from '../attributes.js';
import { scimProblems } from '../problems.js';
import { memberOf, type Operation, operationsIn, simpleValue } from './operations.js';
import { type GroupChange, idOf, type MembersEdit, membersEdit } from './parse-group.js';
import type { PersonChange } from './parse-user.js';
import { nameIn } from './paths.js';
import { flag, type Received } from './values.js';

type Method = 'PUT' | 'PATCH';

/** The errors that a request's removals alone would not get. After any other, they fail too. */
const GRANT_ERRORS: ReadonlySet<string> = new Set([
  ...Object.keys(scimProblems).filter(
    (code) => code !== scimProblems.directory_entry_not_found.code,
  ),
  idempotencyProblems.late_request.code,
]);
/** Gives up after this many invalid operations: each throws, and a body can hold millions. */
const INVALID_MAX = 1_000;

/** Applies the whole change. If it is invalid or late, applies its removals and then throws. */
export async function applyOrRemove<Change, Result>(
  apply: (change: Change) => Promise<Result>,
  whole: () => Change,
  removals: () => Change | undefined,
): Promise<Result> {
  try {
    return await apply(whole());
  } catch (error) {
    if (!(error instanceof CodedError) || !GRANT_ERRORS.has(error.code)) throw error;
    const change = removals();
    if (change === undefined) throw error;
    await apply(change);
    const detail = `${error.message} Only the removals in this request were applied.`;
    throw new CodedError(error.code, detail);
  }
}

/** The deactivation in a request, unless a later operation reverses it. */
export function userRemovalIn(method: Method, body: Received): PersonChange | undefined {
  const values = readable(method, body, (operation) =>
    nameIn(CORE_USER, operation.path) === 'active'
      ? flag('active', simpleValue(operation, true))
      : undefined,
  );
  return values.at(-1) === false ? { active: false } : undefined;
}

/** The net removals of members in a request. */
export function groupRemovalsIn(method: Method, body: Received): GroupChange | undefined {
  const edits = readable(method, body, (operation) =>
    nameIn(CORE_GROUP, operation.path) === 'members' ? readableMembers(operation) : undefined,
  );
  const removed = new Set<string>();
  let retained: Set<string> | undefined;
  for (const { op, ids } of edits) {
    if (op === 'replace') retained = new Set();
    for (const id of ids) {
      if (op === 'remove') removed.add(id);
      else {
        removed.delete(id);
        retained?.add(id);
      }
    }
  }
  if (retained === undefined && removed.size === 0) return undefined;
  const members: MembersEdit[] = [{ op: 'remove', ids: [...removed] }];
  if (retained !== undefined) members.push({ op: 'retain', ids: [...retained] });
  return { members };
}

/** Skips malformed members. A list with no valid member is ignored, not treated as empty. */
function readableMembers(operation: Operation): MembersEdit | undefined {
  const { value, path } = operation;
  if (value === undefined && path.where === undefined && operation.op !== 'remove')
    return undefined;
  if (!Array.isArray(value) || value.length === 0) return membersEdit(operation);
  const ids = value.flatMap((member) => idOf(member) ?? []);
  return ids.length === 0 ? undefined : membersEdit({ ...operation, value: ids });
}

/** Applies `read` to each operation of a request, and skips the invalid ones. */
function readable<Result>(
  method: Method,
  body: Received,
  read: (operation: Operation) => Result | undefined,
): readonly Result[] {
  const sent = method === 'PUT' ? [{ op: 'replace', value: body }] : memberOf(body, 'Operations');
  const found: Result[] = [];
  let invalid = 0;
  for (const one of Array.isArray(sent) ? sent.flatMap(perAttribute) : []) {
    try {
      for (const operation of operationsIn(one)) {
        const result = read(operation);
        if (result !== undefined) found.push(result);
      }
    } catch (error) {
      if (!(error instanceof CodedError)) throw error;
      invalid += 1;
      if (invalid > INVALID_MAX) return [];
    }
  }
  return found;
}

/** Splits an operation without a path, so that one invalid attribute does not hide the others. */
function perAttribute(operation: unknown): readonly unknown[] {
  if (!isRecord(operation) || memberOf(operation, 'path')) return [operation];
  const op = memberOf(operation, 'op');
  const value = memberOf(operation, 'value');
  if (!isRecord(value)) return [operation];
  return Object.entries(value).map(([name, one]) => ({ op, value: { [name]: one } }));
}
