/** The SCIM routes under `/Users`, through which an identity provider provisions users. */

import { killList } from '#actors/kill-list/contract.js';
import { defineRoute, type Route } from '#http/routes/route.js';
import { jsonObject } from '#http/schema/schema.js';
import type { Ask } from '#runtime/actors/contract.js';
import { uuidV7 } from '#runtime/random.js';
import { directory } from '../../contract.js';
import { CORE_USER } from '../attributes.js';
import type { PersonInfo } from '../calls.js';
import { scimProblems } from '../problems.js';
import {
  type Base,
  locationOf,
  selectAttributes,
  serializePage,
  serializeUser,
} from '../serialize.js';
import { baseOf, PERSON_BYTES_MAX, SCIM_PATH, scimClient } from './context.js';
import { type PersonChange, parseUser, parseUserPatch } from './parse-user.js';
import { parseAttributeSelection, parseListQuery, type WantedQuery } from './query.js';
import { applyOrRemove, userRemovalIn } from './removals.js';
import { LIST, ONE, PATCH_PROBLEMS } from './resource-routes.js';

const PATH = `${SCIM_PATH}/Users`;

const EXAMPLE = { schemas: [CORE_USER], userName: 'ann@example.com', active: true };

/**
 * Copies the identity's kills to its new name, and kills or frees its address. Await it before
 * responding, so that the response means that no such name is allowed any longer.
 */
async function updateKills(
  { hasOtherNames, hasLeaverChange }: PersonInfo,
  ask: Ask,
): Promise<void> {
  if (hasLeaverChange) await ask(killList).followLeavers();
  if (hasOtherNames) await ask(killList).followRenames();
}

const WRITE_PROBLEMS = [scimProblems.user_name_taken, scimProblems.directory_value_invalid];

function userResponse(base: Base, person: PersonInfo, query: WantedQuery) {
  const body = selectAttributes(serializeUser(base, person), parseAttributeSelection(query));
  return { status: 200, body } as const;
}

const listPeople = defineRoute({
  ...LIST,
  operationId: 'listDirectoryUsers',
  summary: 'List or search SCIM users',
  path: PATH,
  handle: async (call, context) => {
    const request = parseListQuery(call.query);
    const found = await context.ask(directory).findPeople(request);
    const base = baseOf(call, context);
    const wanted = parseAttributeSelection(call.query);
    const show = (one: PersonInfo) => selectAttributes(serializeUser(base, one), wanted);
    return { status: 200, body: serializePage(found, request.skip, show) };
  },
});

const getPerson = defineRoute({
  ...ONE,
  operationId: 'getDirectoryUser',
  summary: 'Get a SCIM user',
  method: 'GET',
  path: `${PATH}/{id}`,
  answers: [{ status: 200, description: 'The user.' }],
  handle: async (call, context) => {
    const person = await context.ask(directory).getPerson(call.path.id);
    return userResponse(baseOf(call, context), person, call.query);
  },
});

const createPerson = defineRoute({
  operationId: 'createDirectoryUser',
  summary: 'Provision a user, or reactivate a deactivated one',
  method: 'POST',
  path: PATH,
  callers: ['scim'],
  fencing: 'mixed',
  worksWithoutPolicy: true,
  body: {
    struct: jsonObject('A SCIM user.'),
    example: EXAMPLE,
    bytesMax: PERSON_BYTES_MAX,
  },
  answers: [{ status: 201, description: 'The user.' }],
  problems: WRITE_PROBLEMS,
  handle: async (call, context) => {
    const person = parseUser(call.body);
    const id = uuidV7(context.random, context.clock.wallMs());
    const input = { id, person, by: scimClient(call.caller) };
    const request = context.ask(directory);
    const create = person.active === false ? request.createInactivePerson : request.createPerson;
    const created = await create(input);
    await updateKills(created, context.ask);
    const base = baseOf(call, context);
    const headers = { location: locationOf(base, 'User', created.id) };
    return { status: 201, headers, body: serializeUser(base, created) };
  },
});

function changePerson(method: 'PUT' | 'PATCH'): Route {
  const isWhole = method === 'PUT';
  return defineRoute({
    ...ONE,
    operationId: isWhole ? 'replaceDirectoryUser' : 'changeDirectoryUser',
    summary: 'Update a user; `active` deprovisions or reinstates them',
    method,
    path: `${PATH}/{id}`,
    fencing: 'mixed',
    body: {
      struct: jsonObject(isWhole ? 'A SCIM user.' : 'SCIM PATCH operations.'),
      example: isWhole
        ? EXAMPLE
        : { Operations: [{ op: 'replace', path: 'active', value: false }] },
      bytesMax: PERSON_BYTES_MAX,
    },
    answers: [{ status: 200, description: 'The user.' }],
    problems: [...ONE.problems, ...WRITE_PROBLEMS, ...PATCH_PROBLEMS],
    handle: async (call, context) => {
      const target = { id: call.path.id, by: scimClient(call.caller) };
      const person = await applyOrRemove(
        (change: PersonChange) => context.ask(directory).changePerson({ ...target, change }),
        () => (isWhole ? parseUser(call.body) : parseUserPatch(call.body)),
        () => userRemovalIn(method, call.body),
      );
      await updateKills(person, context.ask);
      return userResponse(baseOf(call, context), person, call.query);
    },
  });
}

const deletePerson = defineRoute({
  ...ONE,
  operationId: 'deleteDirectoryUser',
  summary: 'Delete and deprovision a user',
  method: 'DELETE',
  path: `${PATH}/{id}`,
  fencing: 'removal',
  answers: [{ status: 204, description: 'The user was deleted and deprovisioned.' }],
  handle: async (call, { ask }) => {
    await ask(directory).deletePerson({ ...call.path, by: scimClient(call.caller) });
    await ask(killList).followLeavers();
    return { status: 204 };
  },
});

export const peopleRoutes: readonly Route[] = [
  listPeople,
  getPerson,
  createPerson,
  changePerson('PUT'),
  changePerson('PATCH'),
  deletePerson,
];
