/** What the SCIM routes share: their base URL, body limits and the identity of the caller. */

import type { Party } from '#audit/format/event.js';
import type { RouteCaller, RouteInput } from '#http/routes/route.js';
import type { Base } from '../serialize.js';

declare module '#http/routes/route.js' {
  interface RouteContext {
    /** The server's external URL. If undefined, the request's `Host` is used. */
    readonly publicUrl: string | undefined;
  }
}

export const SCIM_PATH = '/scim/v2';

/** The largest body of a group. 20,000 members with addresses and names take 5 MB. */
export const GROUP_BYTES_MAX = 16 * 1024 * 1024;
/** The largest body of a user, which fits every attribute that a SCIM client may send. */
export const PERSON_BYTES_MAX = 256 * 1024;

/** Accepts only a host and port, so that the header cannot inject anything into URLs. */
const HOST = /^[\w.:[\]-]+$/;

export function baseOf(
  call: Pick<RouteInput<unknown, unknown, unknown>, 'header'>,
  { publicUrl }: { readonly publicUrl: string | undefined },
): Base {
  const host = call.header('host') ?? '';
  const origin = publicUrl?.replace(/\/+$/, '') ?? (HOST.test(host) ? `http://${host}` : '');
  return `${origin}${SCIM_PATH}`;
}

/** The SCIM client, identified by the name of its token. */
export function scimClient(caller: RouteCaller): Party {
  return { type: 'directory-service', id: caller.kind === 'scim' ? caller.name : '' };
}
