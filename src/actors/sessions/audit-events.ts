/**
 * Declares the audit events of sign-ins and sessions.
 *
 * Restoring a backup loses the newest changes, so each event also says what `halo audit redo` does
 * about it: `repeated` makes the change again, `reported` tells the operator, and `harmless` needs
 * nothing. A change that `grants` access is repeated only if it was the latest decision.
 */
import { operation } from '#client/api/operations.js';
import type { AuditEventTable } from '#storage/writes/audit-event-kinds.js';
import { ONLY_GRANTS, type RedoEvent, type Report } from '#storage/writes/redo.js';

const SESSION = 'session ID';

/** A sign-in link lasts long enough to copy it to a browser. */
export const LINK_MS = 10 * 60_000;

const endAgain: RedoEvent = ({ text }) => {
  const sessionId = text('session');
  const calls = [operation('POST /api/v1/sessions/revoke', { body: { sessionId } })];
  return [{ target: sessionId, what: `end ${sessionId} of ${text('user')}`, calls }];
};

/**
 * Repeats a lost extension of sign-ins. It may have shortened an earlier one, which is back now.
 */
const extendAgain: RedoEvent = ({ text }) => {
  const body = (nowMs: number) => ({
    seconds: Math.max(0, Math.floor((Date.parse(text('until')) - nowMs) / 1_000)),
    reason: text('reason'),
  });
  const calls = [
    (nowMs: number) => operation('POST /api/v1/sessions/extend', { body: body(nowMs) }),
  ];
  const what = `extend the sign-ins until ${text('until')}`;
  return [{ target: 'sign-ins', what, calls, grants: true }];
};

const reportUsedLink: RedoEvent<Report> = ({ text, ageMs, isLost }) => {
  if (ageMs > LINK_MS || isLost(text('link'))) return [];
  const what = `a used sign-in link of ${text('user')}`;
  const advice = 'works once more, until it expires';
  return [{ target: text('link'), what, advice, needsAcceptance: true }];
};

/**
 * Reports a lost sign-in, without failing the redo. Nearly every restore loses one, so operators
 * would otherwise always pass `--accept-lost-changes`, which accepts every other loss too.
 */
const reportSignIn: RedoEvent<Report> = ({ text }) => {
  const what = `the sign-in of ${text('user')}`;
  const advice = 'is lost, and the groups of the one before it apply until the next';
  return [{ target: what, what, advice, grants: true, needsAcceptance: false }];
};

export const sessionAuditEvents = {
  'login-link.created': {
    when: 'A sign-in link was created.',
    by: ['admin', 'user'],
    data: {
      user: 'user that it signs in',
      groups: 'groups that it grants',
      expiresAt: 'expiration time',
    },
    sentence: '{by} created a sign-in link for {user}',
    restore: { harmless: ONLY_GRANTS },
  },
  'login-link.used': {
    when: 'A user signed in with a link.',
    by: ['user'],
    data: { link: 'ref of its `login-link.created` event', session: SESSION, user: 'user name' },
    sentence: '{user} used a sign-in link',
    restore: { reported: reportUsedLink },
  },
  'session.started': {
    when: 'A user signed in.',
    by: ['user'],
    data: {
      session: SESSION,
      user: 'user name',
      provider: 'issuer of the identity provider, or null',
    },
    sentence: '{user} signed in',
    restore: { reported: reportSignIn },
  },
  'sign-ins.extended': {
    when: 'All devices were allowed to work without a new sign-in for a time.',
    by: ['admin', 'user', 'server'],
    data: { until: 'expiration time', reason: 'stated reason' },
    sentence: '{by} extended the sign-ins of all users',
    restore: { repeated: extendAgain },
  },
  'session.ended': {
    when: 'A session was ended before it expired.',
    by: ['user', 'admin', 'identity-provider', 'server'],
    data: {
      session: SESSION,
      user: 'user name',
      how: '`signed-out`, `revoked`, `at-the-provider`, or `too-many` (oldest session evicted)',
    },
    sentence: '{by} ended a session of {user}',
    restore: { repeated: endAgain },
  },
} as const satisfies AuditEventTable;

declare module '#storage/writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof sessionAuditEvents> {}
}
