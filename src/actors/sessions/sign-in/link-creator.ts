/** The credential that created a sign-in link. The link works only while that credential could. */

import { bearerCredential } from '#http/callers/authorization.js';
import type { RouteContext, RouteInput } from '#http/routes/route.js';
import { mayActAs } from '#identity/roles.js';
import { digestOf } from '#identity/secrets.js';
import { type CookieScope, sessionCookie } from './cookies.js';

declare module '#http/routes/route.js' {
  interface RouteContext {
    /** Whether a token with this digest currently has the admin role. */
    readonly isAdminToken: (digest: string) => Promise<boolean>;
  }
}

export interface LinkCreator {
  readonly kind: 'token' | 'session';
  readonly digest: string;
}

export function creatorOf(
  call: RouteInput<unknown, unknown, unknown>,
  scope: CookieScope,
): LinkCreator {
  if (call.caller.kind === 'person') {
    return { kind: 'session', digest: digestOf(call.cookies().get(sessionCookie(scope)) ?? '') };
  }
  const token = bearerCredential(call.header('authorization') ?? '') ?? '';
  return { kind: 'token', digest: digestOf(token) };
}

export async function isStillAdmin(
  { kind, digest }: LinkCreator,
  { isAdminToken, signIn, ask }: RouteContext,
): Promise<boolean> {
  if (kind === 'token') return isAdminToken(digest);
  const person = await signIn.userOfSession(digest, ask);
  if (person === undefined || person.temporary?.adminUntilMs !== undefined) return false;
  return mayActAs(person.roles, 'admin');
}
