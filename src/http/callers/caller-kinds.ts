/** The vocabulary in which a route states who may call it (`Route.callers`), and the role check. */
import { mayActAs, ROLES, type Role } from '#identity/roles.js';
import { HttpProblem } from '../problems/problem-details.js';
import { httpProblems } from '../problems/problems.js';

/** Callers with a bearer credential of their own; each kind has a `BearerAuthenticator`. */
export type BearerKind = 'agent' | 'device' | 'gateway' | 'hook' | 'scim' | 'usage';

/**
 * A route accepts a request that matches any kind in its list:
 * - a role: an admin token or a session with that role (at most one per route);
 * - `session`: any signed-in user, whatever their roles;
 * - a `BearerKind`;
 * - `anyone`: no credential, and exempt from load shedding;
 * - `token-in-body`, `websocket-gateway`: the handler or the WebSocket upgrade authenticates.
 */
export type CallerKind =
  Role | 'session' | BearerKind | 'anyone' | 'token-in-body' | 'websocket-gateway';

export function isRole(kind: CallerKind): kind is Role {
  return (ROLES as readonly string[]).includes(kind);
}

/** Whether the pipeline authenticates the caller before it calls the handler. */
export function needsCredential(callers: readonly CallerKind[]): boolean {
  const [first] = callers;
  return first !== 'anyone' && first !== 'token-in-body' && first !== 'websocket-gateway';
}

export function acceptsSessions(callers: readonly CallerKind[]): boolean {
  return callers.includes('session') || callers.some(isRole);
}

export function requireRole(roles: readonly Role[], role: Role | undefined): void {
  if (role !== undefined && !mayActAs(roles, role)) throw roleMissing(role);
}

export function roleMissing(role: Role): HttpProblem {
  return new HttpProblem(httpProblems.role_missing, {
    detail: `This operation requires the role ${role}.`,
  });
}
