/** Seeds a server's SCIM directory, and provides a SCIM client that calls it. */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BINDINGS_STREAM, bindingRecord } from '../../src/actors/identity/bindings/record.js';
import {
  type KnownPerson,
  SCIM_STREAM,
  scimRecord,
} from '../../src/actors/identity/directory/scim/records.js';
import { DIRECTORY_STREAM, userIn, userRecord } from '../../src/actors/identity/directory/state.js';
import { systemClock } from '../../src/runtime/time/clock.js';
import type { Format } from '../../src/storage/envelope.js';
import type { HaloStorage } from '../servers/halo-servers.js';
import { withStore } from '../servers/halo-store.js';

/** Records in one unit of work: well within the time that it may take. */
const PEOPLE_PER_UNIT = 1_000;
/** The binding of a user who has never signed in. */
const UNBOUND = { issuer: '', subject: '', externalId: '', isOpen: false, barred: '' };

/** How a group is known, and who is in it from the start: so many of the first people. */
export interface SeededGroup {
  readonly id: string;
  readonly members: number;
}

export function userNameOf(ordinal: number): string {
  return `person-${ordinal}@example.com`;
}

export function personIdOf(ordinal: number): string {
  return `person-${ordinal}`;
}

/** Writes the records of so many people, and of the groups: there is no server yet. */
export function seedDirectory(
  storage: HaloStorage,
  people: number,
  groups: readonly SeededGroup[] = [],
): Promise<void> {
  const streams = [DIRECTORY_STREAM, SCIM_STREAM, BINDINGS_STREAM];
  return withStore(storage, async (store) => {
    let position = await store.replay(streams, () => undefined);
    for (let first = 0; first < people; first += PEOPLE_PER_UNIT) {
      const ordinals = Array.from(
        { length: Math.min(PEOPLE_PER_UNIT, people - first) },
        (_, index) => first + index,
      );
      const committed = await store.commit({ streams, position }, ({ writeFormat }) => {
        const format = writeFormat as Format;
        const ofPeople = ordinals.flatMap((ordinal) => {
          const data = seededPerson(ordinal);
          const user = { ...userIn(new Map(), data.name), isProvisioned: true };
          const binding = { ...UNBOUND, ordinal, names: [data.name], scimId: data.id };
          return [
            scimRecord({ type: 'person', data }, format),
            userRecord(user, format),
            bindingRecord(binding, format),
          ];
        });
        const memberships = groups.flatMap(({ members }, group) =>
          ordinals
            .filter((person) => person < members)
            .map((person) => ({ type: 'member', data: { group, person, isIn: true } }) as const),
        );
        return { appends: [...ofPeople, ...memberships.map((one) => scimRecord(one, format))] };
      });
      position = committed.position;
    }
    await store.commit({ streams, position }, ({ writeFormat }) => ({
      appends: groups.map(({ id }, ordinal) =>
        scimRecord({ type: 'group', data: { ordinal, ...named(id, id) } }, writeFormat as Format),
      ),
    }));
  });
}

function seededPerson(ordinal: number): KnownPerson {
  const userName = userNameOf(ordinal);
  return {
    ordinal,
    ...named(personIdOf(ordinal), userName),
    attributes: attributesOf(userName),
    removedAtMs: null,
  };
}

function named(
  id: string,
  name: string,
): Omit<KnownPerson, 'ordinal' | 'attributes' | 'removedAtMs'> {
  const nowMs = systemClock.wallMs();
  return { id, name, writtenName: name, externalId: null, createdAtMs: nowMs, changedAtMs: nowMs };
}

function attributesOf(userName: string): string {
  return JSON.stringify({
    displayName: userName,
    name: { givenName: 'Given', familyName: userName },
    emails: [{ value: userName, type: 'work', primary: true }],
  });
}

/** A token of a directory service, and the options with which a server knows it. */
export function serviceToken(directory: string): {
  readonly token: string;
  readonly args: readonly string[];
} {
  const token = randomBytes(32).toString('hex');
  const file = join(directory, 'scim-tokens');
  writeFileSync(file, `load:${token}\n`, { mode: 0o600 });
  return { token, args: ['--scim-token-file', file] };
}

/** One request of a directory service; throws for any answer that is no success. */
export async function callService(
  url: string,
  token: string,
  method: string,
  path: string,
  body?: unknown,
): Promise<unknown> {
  const response = await fetch(`${url}/scim/v2${path}`, {
    method,
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/scim+json' },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} ${path} returned ${response.status} ${text}`);
  return text === '' ? undefined : JSON.parse(text);
}

/** As a provider tells of somebody new. */
export function newPerson(userName: string): object {
  return {
    schemas: ['urn:ietf:params:scim:schemas:core:2.0:User'],
    userName,
    active: true,
    ...(JSON.parse(attributesOf(userName)) as object),
  };
}
