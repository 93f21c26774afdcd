/** Shared by the SCIM routes: the base path and the caller. */
import type { Party } from '../../../../../audit-format/event.js';
import type { Call, RouteCaller } from '../../../../../http/routes/route.js';
import type { Base } from '../serialize.js';

declare module '../../../../../http/routes/route.js' {
  interface RouteContext {
    /** Under which others reach this server; undefined: as they say. */
    readonly publicUrl: string | undefined;
  }
}

/** Every address of SCIM begins so. */
export const SCIM_PATH = '/scim/v2';

/** 20,000 members with addresses and names have 5 MB. */
export const GROUP_BYTES_MAX = 16 * 1024 * 1024;
/** A person with all that a directory knows of them. */
export const PERSON_BYTES_MAX = 256 * 1024;

/** A host as a request names it, with nothing that could be more than that. */
const HOST = /^[\w.:[\]-]+$/;

/** Where addresses in answers begin. */
export function baseOf(
  call: Pick<Call<unknown, unknown, unknown>, 'header'>,
  { publicUrl }: { readonly publicUrl: string | undefined },
): Base {
  const host = call.header('host') ?? '';
  const origin = publicUrl?.replace(/\/+$/, '') ?? (HOST.test(host) ? `http://${host}` : '');
  return `${origin}${SCIM_PATH}`;
}

/** A directory service, by the name of its token. */
export function directoryService(caller: RouteCaller): Party {
  return { type: 'directory-service', id: caller.kind === 'scim' ? caller.name : '' };
}
