/**
 * The classes in which failed authentication attempts are counted. Each has its own limit, so that
 * a script with an old device credential cannot lock out the administrator who is investigating it.
 */
export const FAILURE_CLASSES = [
  'device',
  'enrolment',
  'gateway',
  'admin',
  'login',
  'scim',
  'exchange',
  'delegation',
  'agent',
] as const;
export type FailureClass = (typeof FAILURE_CLASSES)[number];

/** A credential that was checked and is invalid. Missing credentials and 403s do not count. */
export interface FailedAttempt {
  readonly class: FailureClass;
  /** An IPv4 address, or the /64 of an IPv6 address, which one host usually controls. */
  readonly address: string;
}
