/** Forward-auth query options: required groups, or a redirect to the sign-in page. */

export interface AuthQuery {
  /** The user must be in at least one group of each list. */
  readonly groups: ReadonlyArray<readonly string[]>;
  /** Whether to redirect unauthenticated page navigations to the sign-in. */
  readonly redirects: boolean;
  /** Whether there is any other parameter, which may be a mistyped restriction. */
  readonly hasUnknown: boolean;
}

const EMPTY_QUERY: AuthQuery = { groups: [], redirects: false, hasUnknown: false };

/**
 * Parses `group=a,b` and `login=redirect`. Stops at `path=`, where Envoy appends the protected
 * page's URL with its own query. Repeated `group` parameters must all match, so adding one can
 * never widen access.
 */
export function parseAuthQuery(query: string): AuthQuery {
  if (query === '') return EMPTY_QUERY;
  const groups: string[][] = [];
  let redirects = false;
  let hasUnknown = false;
  for (const field of query.split('&')) {
    if (field.startsWith('path=')) break;
    if (field === 'login=redirect') redirects = true;
    else if (field.startsWith('group=')) groups.push(field.slice(6).split(',').flatMap(decoded));
    else if (field !== '') hasUnknown = true;
  }
  return { groups, redirects, hasUnknown };
}

/** Decodes a group as `x-halo-groups` encodes it. A name that cannot be decoded matches no user. */
function decoded(group: string): string[] {
  try {
    return [decodeURIComponent(group)];
  } catch {
    return [];
  }
}
