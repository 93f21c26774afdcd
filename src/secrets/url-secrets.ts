/** Finds the passwords and tokens in a URL that have no name, or a name that only URLs have. */
import { matchAt } from './context.js';
import type { LocatedCredential } from './credential.js';
import { percentDecoded } from './encodings.js';
import { changesClassOften, isPlaceholder, looksRandom } from './randomness.js';
import { originOf } from './secret-values.js';

/** Matches from the `://` of a URL. Variables and templates have other characters. */
const WITH_PASSWORD = /:\/\/([\w.%+~@-]{0,128}):([\w.%+~!&=^*$-]{8,256})@([\w.-]{1,253})/y;
/** Many clients accept a password whose symbols are not percent-encoded, or only a token. */
const WITH_ANY_SECRET =
  /:\/\/(?:([\w.%+~@-]{0,128}):([\w.%+~!&=^*$#?()@-]{8,256})|([\w-]{32,256}))@\w/y;
/** Includes a name without a dot, such as that of a service in a Compose file. */
const LOCAL_HOST = /^[^.]*$|^(?:127|0)\.|\.(?:localhost|local|test|invalid|docker\.internal)$/i;
const PASSWORD_PLACEHOLDER = /^[$%*]|^__.*__$|p(?:a|%40|4)ss|pwd|secret|token|changeme|user_?name/i;
/** Passwords are shorter than tokens, and people choose some of them. */
const PASSWORD_CHANGES_MIN = 3;
/** The key in a Sentry DSN is public. */
const SENTRY_HOST = /@[\w.-]{0,128}sentry/y;
/** The signature of a shared access signature in Azure, which can be valid for years. */
const WITH_SIGNATURE = /:\/\/[^\s:"']{1,1024}?[?&]sig=([\w%+/=]{40,128})/y;
/** Go's MySQL driver takes `user:password@tcp(host)`, which has no scheme. */
const BEFORE_PROTOCOL = /(?<=[\s"'`=][\w.-]{1,64}:([^\s"'`:]{8,128}))@/y;
const PROTOCOL = '@tcp(';
const KIND = 'URL password';

export function urlSecretsIn(text: string): LocatedCredential[] {
  const found: LocatedCredential[] = [];
  for (let at = text.indexOf('://'); at >= 0; at = text.indexOf('://', at + 1)) {
    const remote = remotePasswordAt(text, at);
    const other = otherSecretAt(text, at);
    if (remote !== undefined) found.push(remote);
    if (other !== undefined && other.end > (remote?.end ?? 0)) found.push(other);
    const signature = signatureAt(text, at);
    if (signature !== undefined) found.push(signature);
  }
  for (let at = text.indexOf(PROTOCOL); at >= 0; at = text.indexOf(PROTOCOL, at + 1)) {
    const value = matchAt(text, at, BEFORE_PROTOCOL)?.[1] ?? '';
    const origin = originOf(value);
    if (origin === undefined) continue;
    const flags = { needsContext: origin === 'random', needsContentGuard: true };
    found.push({ kind: KIND, value, start: at - value.length, end: at, ...flags });
  }
  return found;
}

function signatureAt(text: string, at: number): LocatedCredential | undefined {
  const [whole, written] = matchAt(text, at, WITH_SIGNATURE) ?? [];
  if (whole === undefined || written === undefined || !looksRandom(written)) return undefined;
  const end = at + whole.length;
  const value = percentDecoded(written);
  const start = end - written.length;
  return { kind: 'URL signature', value, start, end, needsContext: true, needsContentGuard: true };
}

/** The password of a remote host counts even if it is weak. */
function remotePasswordAt(text: string, at: number): LocatedCredential | undefined {
  const [, user = '', written, host = ''] = matchAt(text, at, WITH_PASSWORD) ?? [];
  if (written === undefined || written === user || LOCAL_HOST.test(host)) return undefined;
  if (isPlaceholder(written) || PASSWORD_PLACEHOLDER.test(written)) return undefined;
  if (!changesClassOften(written, PASSWORD_CHANGES_MIN)) return undefined;
  const start = at + `://${user}:`.length;
  const value = percentDecoded(written);
  const needsContext = looksRandom(value) && originOf(value) !== 'chosen';
  return { kind: KIND, value, start, end: start + written.length, needsContext };
}

function otherSecretAt(text: string, at: number): LocatedCredential | undefined {
  const [whole, user, password, token] = matchAt(text, at, WITH_ANY_SECRET) ?? [];
  const written = password ?? token;
  if (whole === undefined || written === undefined || written === user) return undefined;
  const end = at + whole.lastIndexOf('@');
  if (token !== undefined && matchAt(text, end, SENTRY_HOST) !== null) return undefined;
  const value = percentDecoded(written);
  const origin = originOf(value);
  if (origin === undefined) return undefined;
  const start = end - written.length;
  const needsContext = origin === 'random';
  return { kind: KIND, value, start, end, needsContext, needsContentGuard: true };
}
