/** Tells a client which of its fields a server does not know, usually because it is older. */
import { isRecord } from '../../runtime/json.js';

/** The `code` of such an entry in the `errors` of `validation_failed`. */
export const UNKNOWN_FIELD_CODE = 'unknown_field';

/** Releases up to 1.6 have no code, only these words. Release 0.1 has the second. */
const OLDER_DETAIL = /unknown field|no such field/;

/**
 * The last part of each such entry's pointer. Empty if the request has any other fault, because
 * leaving out a field must not hide it.
 */
export function unknownFieldsOf({ errors }: Readonly<Record<string, unknown>>): string[] {
  const entries = Array.isArray(errors) ? errors.filter(isRecord) : [];
  const areUnknown = entries.every(({ code, detail }) =>
    code === undefined ? OLDER_DETAIL.test(String(detail)) : code === UNKNOWN_FIELD_CODE,
  );
  return areUnknown ? entries.map(({ pointer }) => String(pointer).split('/').at(-1) ?? '') : [];
}
