/**
 * The writes that are ordered by their object's version. A hung replica can apply a request long
 * after its caller gave up, and that must not undo a later decision. So each of these writes gives
 * its object a new version, and a client sends the version that it saw just before.
 *
 * The server and the clients share this code, so that they agree on each object's name.
 */
import { findRoute, segmentsOf } from './route-repeats.js';
import { VERSIONED_ROUTES } from './route-table.js';

/** The query parameter with the version that the caller saw. */
export const SEEN_PARAMETER = 'seen';

/**
 * What keeps a write from undoing a later one. A write is out of order if its `seen` is outdated,
 * or if it has none and is late (`http/routes/late-writes.ts`).
 * - `grant`: it gives access, replaces a secret or ends a safeguard. Out of order, it is rejected.
 * - `mixed`: it can give access or take it away. If it gives, its actor calls `requireInOrder`.
 * - `removal`: it only takes access away, so it always applies.
 * - `none`: it undoes no decision, as with a report. Hooks, admissions and token exchanges count
 *   too, because they only use the access that exists when they run.
 */
export type Fencing = 'grant' | 'mixed' | 'removal' | 'none';

export interface VersionedWrite {
  readonly object: string;
  readonly fencing: Fencing;
}

/** A route's parameters (`*`) identify its object. */
const ROUTES = VERSIONED_ROUTES.map(([route, kind, fencing]) => ({
  segments: route.split('/'),
  kind,
  fencing,
}));

/** Names an object. Spellings that the server treats as one get the same name. */
export function objectName(kind: string, ...ids: readonly string[]): string {
  return [kind, ...ids.map((id) => id.trim().normalize().toLowerCase().normalize())].join('/');
}

/** Describes a request, if it is such a write. `url` is a path, with or without a query. */
export function versionedWrite(
  method: string,
  url: string,
  body?: unknown,
): VersionedWrite | undefined {
  const sent = segmentsOf(method, url);
  const route = findRoute(ROUTES, sent);
  if (route === undefined) return undefined;
  const { segments, kind, fencing } = route;
  const ids = sent.filter((_, at) => segments[at] === '*').map(decodeURIComponent);
  const { user = '', rule = '' } = (body ?? {}) as { user?: string; rule?: string };
  return { object: objectName(kind, ...(kind === 'exception' ? [user, rule] : ids)), fencing };
}

/**
 * Returns a write's URL with the version of its object, if the server checks one. `read` resolves
 * with undefined if the server has no version for this caller.
 */
export async function withSeenVersion(
  { method, url, body }: { readonly method: string; readonly url: string; readonly body?: unknown },
  read: (object: string) => Promise<string | undefined>,
): Promise<string> {
  const write = versionedWrite(method, url, body);
  const seen =
    write === undefined || write.fencing === 'removal' ? undefined : await read(write.object);
  if (seen === undefined) return url;
  return `${url}${url.includes('?') ? '&' : '?'}${SEEN_PARAMETER}=${encodeURIComponent(seen)}`;
}
