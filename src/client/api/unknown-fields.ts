/**
 * Finds the request fields that a server rejected as unknown, usually because it is older, so that
 * a client can repeat the request without them.
 */
import { isRecord } from '../../runtime/json.js';

/** The `code` of an unknown field's entry in the `errors` of `validation_failed`. */
export const UNKNOWN_FIELD_CODE = 'unknown_field';

/** Releases up to 1.6 have no code, only these words. Release 0.1 has the second. */
const OLDER_DETAIL = /unknown field|no such field/;

/**
 * Returns the names of the unknown fields in an error response. Returns none if the request has any
 * other fault, because leaving out a field must not hide it.
 */
export function unknownFieldsOf({ errors }: Readonly<Record<string, unknown>>): string[] {
  const entries = Array.isArray(errors) ? errors.filter(isRecord) : [];
  const areUnknown = entries.every(({ code, detail }) =>
    code === undefined ? OLDER_DETAIL.test(String(detail)) : code === UNKNOWN_FIELD_CODE,
  );
  return areUnknown ? entries.map(({ pointer }) => String(pointer).split('/').at(-1) ?? '') : [];
}
