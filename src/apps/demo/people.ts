/**
 * Demo samples of users: their teams and roles, their devices, and their access requests. The other
 * samples refer to a user by the index in `USERS`.
 */

import { operation } from '#client/api/operations.js';
import type { Demo, Sample } from './demo.js';

const NAMES = `maya.chen omar.haddad priya.nair lucas.silva emma.larsen noah.okafor sofia.rossi
  kenji.tanaka amara.diallo liam.murphy ines.moreau arjun.mehta hana.novak diego.ramos zoe.adler
  tariq.aziz freya.berg mateo.cruz lina.farah ethan.brooks yuna.park felix.weber nadia.petrov
  samuel.osei clara.dubois ivan.horvat leila.karimi oscar.lind mei.wong jonas.keller aisha.bello
  tomas.vega ruby.walsh emre.kaya nora.jensen kofi.mensah elena.costa ravi.iyer grace.kim
  victor.hale`;

/** Forty users. The last one has left and is deprovisioned. */
export const USERS = NAMES.split(/\s+/).map((name) => `${name}@example.com`);
const TEAMS = ['engineering', 'data-science', 'support', 'finance'];
const DEVICES = [
  ['macbook', 'macos'],
  ['devbox', 'linux'],
  ['desktop', 'windows'],
] as const;
const ROLES = ['admin', 'approver', 'auditor', 'viewer'];

/** The index of the user without a role who gets a sign-in link, and leads their team. */
export const EMPLOYEE = ROLES.length;

export const userAt = (index: number): string => USERS.at(index) ?? '';

export function teamOf(userIndex: number): string {
  return TEAMS[userIndex % TEAMS.length] ?? '';
}

/** The credential of a user's first device. Only for the users before the lost device's. */
export function laptopOf(demo: Demo, userIndex: number): string {
  return demo.deviceCredentials[userIndex * DEVICES.length] ?? '';
}

/** The users for whom the demo prints sign-in links. */
export const SIGN_INS = [...ROLES, 'employee'].map((role, index) => ({
  role,
  user: userAt(index),
  groups: ['employees', ...(ROLES.includes(role) ? [`halos-${role}s`] : [])],
}));

/** Returns a URL that signs the user in once. */
export async function signInLink(
  demo: Demo,
  user: string,
  groups: readonly string[],
): Promise<string> {
  return (await demo.call(operation('POST /api/v1/login-links', { body: { user, groups } }))).url;
}

export function provision(
  demo: Demo,
  type: 'User' | 'Group',
  body: object,
): Promise<{ id: string }> {
  const schemas = [`urn:ietf:params:scim:schemas:core:2.0:${type}`];
  return demo.call(
    { method: 'POST', url: `/scim/v2/${type}s`, body: { schemas, ...body } },
    demo.tokens.scim,
  );
}

function teamEntry(name: string, at: number): string {
  return `  - name: ${name}\n    groups: [${name}]\n    leads: [${userAt(EMPLOYEE + at)}]\n`;
}

/** Provisions the users and their teams through SCIM. */
export const userSample: Sample = {
  policy: {
    'roles.yaml': ROLES.map(
      (role, index) => `${role}:\n  groups: [halos-${role}s]\n  users: [${userAt(index)}]\n`,
    ).join(''),
    'repositories.yaml': 'organizations: [github.com/acme]',
    'teams.yaml': `teams:\n${TEAMS.map(teamEntry).join('')}`,
  },
  async seed(demo) {
    const users = await Promise.all(USERS.map((userName) => provision(demo, 'User', { userName })));
    for (const [team, displayName] of TEAMS.entries()) {
      const members = users.filter((_, index) => index % TEAMS.length === team);
      await provision(demo, 'Group', {
        displayName,
        members: members.map(({ id }) => ({ value: id })),
      });
    }
  },
};

interface Enrolled {
  readonly device: { readonly id: string };
  readonly credential: string;
}

export async function enroll(
  demo: Demo,
  user: string,
  [model, platform]: readonly [string, string],
): Promise<Enrolled> {
  const { token } = await demo.call(
    operation('POST /api/v1/enrollment-tokens', {
      body: {
        user,
      },
    }),
  );
  const enrolled = await demo.call(
    operation('POST /api/v1/enroll', {
      body: {
        token,
        name: `${user.split('.')[0]}-${model}`,
        platform,
      },
    }),
  );
  demo.platforms.set(enrolled.credential, platform);
  return enrolled;
}

/** Three devices per user. One was lost, and most others authenticate now and then. */
export const deviceSample: Sample = {
  policy: {
    'portal.yaml': `enrollment:\n  groups: [employees, ${TEAMS.join(', ')}]\n  maxDevices: 5\n`,
  },
  async seed(demo) {
    const all: Enrolled[] = [];
    for (const user of USERS)
      all.push(...(await Promise.all(DEVICES.map((one) => enroll(demo, user, one)))));
    const [lost] = all.splice(50, 1);
    await demo.call(
      operation('POST /api/v1/devices/{id}/revoke', {
        path: { id: lost?.device.id ?? '' },
        body: {
          reason: 'Lost at the airport.',
        },
      }),
    );
    await demo.call(
      operation('POST /api/v1/users/{user}/deprovision', {
        path: { user: userAt(-1) },
        body: {
          reason: 'Left the company.',
        },
      }),
    );
    const unrevoked = all.slice(0, -DEVICES.length).map(({ credential }) => credential);
    demo.deviceCredentials.push(...unrevoked.slice(0, 100));
    demo.idleCredentials.push(...unrevoked.slice(100));
    const authenticate = (credential: string): Promise<unknown> =>
      demo.call({ method: 'GET', url: '/api/v1/auth/device' }, credential);
    for (const credential of demo.deviceCredentials) await authenticate(credential);
    demo.every(500, () => authenticate(demo.pick(demo.deviceCredentials)));
  },
};

const REQUESTS = [
  [6, 'role', 'auditor', 'Quarterly access review.', 'approve'],
  [9, 'role', 'admin', 'I would like to try a new gateway.', 'deny'],
  [7, 'role', 'admin', 'On call tonight for the payments incident.', undefined],
  [12, 'model', 'frontier-large', 'Evaluating it for contract summaries.', undefined],
] as const;

/** Access requests: one approved, one denied and two pending. */
export const accessSample: Sample = {
  policy: {
    'requests.yaml': `requests:
  - { kind: role, item: viewer, seconds: 28800 }
  - { kind: role, item: auditor, seconds: 28800 }
  - { kind: role, item: admin, seconds: 3600 }
  - { kind: model, item: frontier-large, seconds: 604800 }
`,
  },
  async seed(demo) {
    for (const [index, kind, item, reason, verdict] of REQUESTS) {
      // Sent from the user's device, because the admin token cannot decide its own request.
      const credential = laptopOf(demo, index);
      const { id } = await demo.call(
        operation('POST /api/v1/requests', { body: { kind, item, reason } }),
        credential,
      );
      if (verdict === undefined) continue;
      const why =
        verdict === 'approve'
          ? 'Confirmed with the security team.'
          : 'Use the staging installation.';
      await demo.call(
        operation(`POST /api/v1/requests/{id}/${verdict}`, { path: { id }, body: { reason: why } }),
      );
    }
  },
};
