/** Demo sample: teams that list their users by name, with a real company's sizes and long names. */

import { inBatches, type Sample } from './demo.js';
import { provision, USERS } from './people.js';

const SURNAMES = [
  'abernathy-villanueva',
  'kowalczyk',
  'nakamura',
  'oyelaran',
  'van.der.westhuizen',
];
const GIVEN_NAMES = USERS.slice(0, 30).map((user) => user.replace(/\..*/, ''));
const DOMAINS = ['vendor.example', 'consulting-partners.example'];

/** 300 users, of whom the last two have yet to be provisioned. */
export const CONTRACTORS = DOMAINS.flatMap((domain) =>
  SURNAMES.flatMap((surname) => GIVEN_NAMES.map((name) => `${name}.${surname}@${domain}`)),
);
const PROVISIONED = CONTRACTORS.slice(0, -2);

const TEAMS = [
  // The last user has left, and is still listed as a lead.
  { name: 'security-incident-response', users: USERS.slice(1, 4), leads: USERS.slice(-1) },
  { name: 'platform', users: USERS.slice(5, 35), leads: USERS.slice(5, 8) },
  {
    name: 'external-contractors-and-implementation-partners',
    users: CONTRACTORS,
    leads: USERS.slice(9, 10),
    models: ['claude-sonnet*', 'claude-haiku*', 'demo-chat'],
  },
];

function entryOf({ name, ...lists }: (typeof TEAMS)[number]): string {
  const lines = Object.entries(lists).flatMap(([key, names]) => [
    `    ${key}:`,
    ...names.map((one) => `      - ${one}`),
  ]);
  return [`  - name: ${name}`, ...lines, ''].join('\n');
}

/** Must follow `userSample`, whose teams come first in the file, and so pay for their members. */
export const teamSample: Sample = {
  policy: { 'teams.yaml': TEAMS.map(entryOf).join('') },
  seed: (demo) => inBatches(PROVISIONED, (userName) => provision(demo, 'User', { userName })),
};
