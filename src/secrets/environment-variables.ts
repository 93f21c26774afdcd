/**
 * Recognizes a secret's variable as `.env` and `printenv` show it. A hook that guards files only by
 * their names protects such files, so a gateway can hide these values for every guarded agent.
 */
import { isPlainlyRandom } from './secret-values.js';
import type { WrittenValue } from './written-values.js';

const VARIABLE = /[A-Z\d_]*(?:PASSWORD|PASSWD|_PASS|_PWD|SECRET|TOKEN|_KEY(?:_BASE)?|APIKEY)$/;
/** Many other keys name something, as a cache key or a partition key does. */
const SECRET_KEY =
  /(?:ACCESS|ADMIN|API|APP|AUTH|ENCRYPTION|JWT|MASTER|PRIVATE|ROLE|SECRET|SERVICE|SIGNING)_KEY/;
const PUBLIC =
  /(?:^|_)(?:ANON|EXAMPLE|FAKE|FIREBASE_API|MAPS|MOCK|PUBLIC|PUBLISHABLE|REACT_APP|TEST|VITE)_/;
const TRANSIENT =
  /(?:^|_)(?:ACTIVATION|CONTINUATION|CSRF|IDEMPOTENCY|IPC_AUTH|MESSAGING|NEXT|PAGE|XSRF)_TOKEN$/;
/** Spaces around `=` occur in programs, in which only a quoted value is not an expression. */
const SEPARATOR = /^(?:(?:=|: +|\\*["']: ?)(?:\\*["'])?| = \\*["'])$/;
const BARE_VALUE = /^(?:base64:)?[\w.+/=~!@#%^*$?&-]+[,;)\]]*$/;

/** `separator` is all that stands between the name and the value, including an opening quote. */
export function isEnvironmentVariable(
  name: string,
  separator: string,
  { value, isQuoted }: WrittenValue,
): boolean {
  if (!SEPARATOR.test(separator) || !(isQuoted || BARE_VALUE.test(value))) return false;
  const [variable] = VARIABLE.exec(name) ?? [];
  if (variable === undefined || PUBLIC.test(variable) || TRANSIENT.test(variable)) return false;
  return (!variable.endsWith('_KEY') || SECRET_KEY.test(variable)) && isPlainlyRandom(value);
}
