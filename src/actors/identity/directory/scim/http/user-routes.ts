import { defineRoute, type Route } from '../../../../../http/routes/route.js';
import { fields, jsonObject, opaque } from '../../../../../http/schema/schema.js';
import type { Ask } from '../../../../../runtime/actors/contract.js';
import { uuidV7 } from '../../../../../runtime/random.js';
import { killList } from '../../../../control/kill-list/contract.js';
import { directory } from '../../contract.js';
import { CORE_USER } from '../attributes.js';
import type { PersonView } from '../calls.js';
import { scimProblems } from '../problems.js';
import { locationOf, selectAttributes, serializePage, serializeUser } from '../serialize.js';
import { baseOf, PERSON_BYTES_MAX, SCIM_PATH, scimClient } from './context.js';
import { type PersonChange, parseUser, parseUserPatch } from './parse-user.js';
import { listQuery, parseAttributeSelection, parseListQuery, wantedQuery } from './query.js';
import { applyOrRemove, userRemovalIn } from './removals.js';

const PATH = `${SCIM_PATH}/Users`;

/** Shared by the routes for a single user or group. */
export const ONE = {
  pathParameters: fields({
    id: opaque(256, 'The resource ID that Halos returned to the SCIM client.'),
  }),
  query: fields(wantedQuery),
  ignoresUnknown: true,
} as const;

const WRITTEN = {
  ...ONE,
  callers: ['scim'],
  answers: [{ status: 200, description: 'The user.' }],
  problems: [
    scimProblems.directory_entry_not_found,
    scimProblems.user_name_taken,
    scimProblems.directory_value_invalid,
  ],
} as const;

const EXAMPLE = { schemas: [CORE_USER], userName: 'ann@example.com', active: true };

/**
 * Copies the identity's kills to its new name. Await it before responding, so that a killed user is
 * not allowed under that name.
 */
async function copyKills({ hasOtherNames }: PersonView, ask: Ask): Promise<void> {
  if (hasOtherNames) await ask(killList).followRenames();
}

const listPeople = defineRoute({
  operationId: 'listDirectoryUsers',
  summary: 'List or search SCIM users',
  method: 'GET',
  path: PATH,
  callers: ['scim'],
  query: listQuery,
  ignoresUnknown: true,
  answers: [{ status: 200, description: 'One page.' }],
  problems: [scimProblems.directory_filter_invalid],
  handle: async (call, context) => {
    const request = parseListQuery(call.query);
    const found = await context.ask(directory).findPeople(request);
    const base = baseOf(call, context);
    const wanted = parseAttributeSelection(call.query);
    const show = (one: (typeof found.items)[number]) =>
      selectAttributes(serializeUser(base, one), wanted);
    return { status: 200, body: serializePage(found, request.skip, show) };
  },
});

const getPerson = defineRoute({
  ...ONE,
  operationId: 'getDirectoryUser',
  summary: 'Get a SCIM user',
  method: 'GET',
  path: `${PATH}/{id}`,
  callers: ['scim'],
  answers: WRITTEN.answers,
  problems: [scimProblems.directory_entry_not_found],
  handle: async (call, context) => {
    const person = await context.ask(directory).getPerson(call.path.id);
    const body = selectAttributes(
      serializeUser(baseOf(call, context), person),
      parseAttributeSelection(call.query),
    );
    return { status: 200, body };
  },
});

const createPerson = defineRoute({
  operationId: 'createDirectoryUser',
  summary: 'Provision a user, or reactivate a deactivated one',
  method: 'POST',
  path: PATH,
  callers: ['scim'],
  body: {
    struct: jsonObject('A SCIM user.'),
    example: EXAMPLE,
    bytesMax: PERSON_BYTES_MAX,
  },
  answers: [{ status: 201, description: 'The user.' }],
  problems: [scimProblems.user_name_taken, scimProblems.directory_value_invalid],
  handle: async (call, context) => {
    const person = parseUser(call.body);
    const id = uuidV7(context.random, context.clock.wallMs());
    const input = { id, person, by: scimClient(call.caller) };
    const request = context.ask(directory);
    const create = person.active === false ? request.createInactivePerson : request.createPerson;
    const created = await create(input);
    await copyKills(created, context.ask);
    const base = baseOf(call, context);
    const headers = { location: locationOf(base, 'User', created.id) };
    return { status: 201, headers, body: serializeUser(base, created) };
  },
});

function changePerson(method: 'PUT' | 'PATCH'): Route {
  const isWhole = method === 'PUT';
  return defineRoute({
    ...WRITTEN,
    operationId: isWhole ? 'replaceDirectoryUser' : 'changeDirectoryUser',
    summary: 'Update a user; `active` deprovisions or reinstates them',
    method,
    path: `${PATH}/{id}`,
    body: {
      struct: jsonObject(isWhole ? 'A SCIM user.' : 'SCIM PATCH operations.'),
      example: isWhole
        ? EXAMPLE
        : { Operations: [{ op: 'replace', path: 'active', value: false }] },
      bytesMax: PERSON_BYTES_MAX,
    },
    problems: [
      ...WRITTEN.problems,
      scimProblems.directory_filter_invalid,
      scimProblems.directory_path_invalid,
      scimProblems.directory_target_missing,
      scimProblems.directory_attribute_fixed,
    ],
    handle: async (call, context) => {
      const target = { id: call.path.id, by: scimClient(call.caller) };
      const person = await applyOrRemove(
        (change: PersonChange) => context.ask(directory).changePerson({ ...target, change }),
        () => (isWhole ? parseUser(call.body) : parseUserPatch(call.body)),
        () => userRemovalIn(method, call.body),
      );
      await copyKills(person, context.ask);
      const body = selectAttributes(
        serializeUser(baseOf(call, context), person),
        parseAttributeSelection(call.query),
      );
      return { status: 200, body };
    },
  });
}

const deletePerson = defineRoute({
  ...ONE,
  operationId: 'deleteDirectoryUser',
  summary: 'Delete and deprovision a user',
  method: 'DELETE',
  path: `${PATH}/{id}`,
  callers: ['scim'],
  answers: [{ status: 204, description: 'The user was deleted and deprovisioned.' }],
  problems: [scimProblems.directory_entry_not_found],
  handle: async (call, { ask }) => {
    await ask(directory).deletePerson({ ...call.path, by: scimClient(call.caller) });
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
