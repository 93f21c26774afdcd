/** Names a Git repository by the URL of its remote. */

/** The API's limit for a name. */
const NAME_LENGTH_MAX = 256;
/** The short form of an SSH URL, such as `git@example.com:shop/web.git`. */
const SHORT_URL = /^(?:[^/]*@)?([^:/@]{2,}):(.+)$/;
const NAME = /^[\w.-]+(?:\/[\w.~%+-]+)+$/;

/**
 * Returns a name such as `github.com/acme/shop`, without the URL's user, password, port or query.
 */
export function remoteName(url: string): string | undefined {
  // A long URL is long because of a token, which is rarely above 2 KB.
  if (url.length > 16 * NAME_LENGTH_MAX) return undefined;
  const full = url.includes('://') ? url : url.replace(SHORT_URL, 'ssh://$1/$2');
  if (!URL.canParse(full)) return undefined;
  const { hostname, pathname } = new URL(full);
  const path = pathname.split('/').filter(Boolean).join('/');
  const name = `${hostname.toLowerCase()}/${path.replace(/\.git$/, '')}`;
  return name.length <= NAME_LENGTH_MAX && NAME.test(name) ? name : undefined;
}

/** As `remoteName`, but also accepts a name, and ignores letter case, as forges do. */
export function reportedName(text: string): string | undefined {
  return remoteName(text.includes(':') ? text : `https://${text}`)?.toLowerCase();
}
