/** The SCIM routes under `/Groups`, through which an identity provider manages groups. */

import { defineRoute, type Route } from '#http/routes/route.js';
import { fields, jsonObject } from '#http/schema/schema.js';
import { uuidV7 } from '#runtime/random.js';
import { directory } from '../../contract.js';
import { CORE_GROUP } from '../attributes.js';
import type { GroupInfo } from '../calls.js';
import { scimProblems } from '../problems.js';
import {
  type AttributeSelection,
  type Base,
  locationOf,
  selectAttributes,
  serializeGroup,
  serializePage,
} from '../serialize.js';
import { baseOf, GROUP_BYTES_MAX, SCIM_PATH, scimClient } from './context.js';
import { type GroupChange, parseGroup, parseGroupPatch } from './parse-group.js';
import { parseAttributeSelection, parseListQuery, wantedQuery, wantsMembers } from './query.js';
import { applyOrRemove, groupRemovalsIn } from './removals.js';
import { LIST, ONE, PATCH_PROBLEMS } from './resource-routes.js';

const PATH = `${SCIM_PATH}/Groups`;

const WHOLE_GROUP = {
  struct: jsonObject('A SCIM group.'),
  example: { schemas: [CORE_GROUP], displayName: 'Operations', members: [] },
  bytesMax: GROUP_BYTES_MAX,
};

const WRITE_PROBLEMS = [scimProblems.group_name_taken, scimProblems.directory_value_invalid];

function groupResponse(base: Base, group: GroupInfo, wanted: AttributeSelection) {
  return { status: 200, body: selectAttributes(serializeGroup(base, group), wanted) } as const;
}

const listGroups = defineRoute({
  ...LIST,
  operationId: 'listDirectoryGroups',
  summary: 'List or search SCIM groups',
  path: PATH,
  handle: async (call, context) => {
    const wanted = parseAttributeSelection(call.query);
    const request = { ...parseListQuery(call.query), withMembers: wantsMembers(wanted) };
    const found = await context.ask(directory).findGroups(request);
    const base = baseOf(call, context);
    const show = (one: GroupInfo) => selectAttributes(serializeGroup(base, one), wanted);
    return { status: 200, body: serializePage(found, request.skip, show) };
  },
});

const getGroup = defineRoute({
  ...ONE,
  operationId: 'getDirectoryGroup',
  summary: 'Get a SCIM group',
  method: 'GET',
  path: `${PATH}/{id}`,
  answers: [{ status: 200, description: 'The group.' }],
  handle: async (call, context) => {
    const wanted = parseAttributeSelection(call.query);
    const request = { ...call.path, withMembers: wantsMembers(wanted) };
    const group = await context.ask(directory).getGroup(request);
    return groupResponse(baseOf(call, context), group, wanted);
  },
});

const createGroup = defineRoute({
  operationId: 'createDirectoryGroup',
  summary: 'Create a SCIM group',
  method: 'POST',
  path: PATH,
  callers: ['scim'],
  fencing: 'grant',
  worksWithoutPolicy: true,
  query: fields(wantedQuery),
  ignoresUnknown: true,
  body: WHOLE_GROUP,
  answers: [{ status: 201, description: 'The group.' }],
  problems: WRITE_PROBLEMS,
  handle: async (call, context) => {
    const wanted = parseAttributeSelection(call.query);
    const created = await context.ask(directory).createGroup({
      id: uuidV7(context.random, context.clock.wallMs()),
      group: parseGroup(call.body),
      withMembers: wantsMembers(wanted),
      by: scimClient(call.caller),
    });
    const base = baseOf(call, context);
    const headers = { location: locationOf(base, 'Group', created.id) };
    return { status: 201, headers, body: selectAttributes(serializeGroup(base, created), wanted) };
  },
});

const replaceGroup = defineRoute({
  ...ONE,
  operationId: 'replaceDirectoryGroup',
  summary: 'Replace a group’s name and members',
  method: 'PUT',
  path: `${PATH}/{id}`,
  fencing: 'mixed',
  body: WHOLE_GROUP,
  answers: [{ status: 200, description: 'The updated group.' }],
  problems: [...ONE.problems, ...WRITE_PROBLEMS],
  handle: async (call, context) => {
    const wanted = parseAttributeSelection(call.query);
    const by = scimClient(call.caller);
    const target = { ...call.path, withMembers: wantsMembers(wanted), by };
    const group = await applyOrRemove(
      (change: GroupChange) => context.ask(directory).changeGroup({ ...target, change }),
      () => parseGroup(call.body),
      () => groupRemovalsIn('PUT', call.body),
    );
    return groupResponse(baseOf(call, context), group, wanted);
  },
});

const changeGroup = defineRoute({
  ...ONE,
  operationId: 'changeDirectoryGroup',
  summary: 'Rename a group, or add and remove members',
  method: 'PATCH',
  path: `${PATH}/{id}`,
  fencing: 'mixed',
  body: {
    struct: jsonObject('SCIM PATCH operations.'),
    example: { Operations: [{ op: 'replace', path: 'displayName', value: 'Operations' }] },
    bytesMax: GROUP_BYTES_MAX,
  },
  // No body by default, because a group can have 20,000 members.
  answers: [
    { status: 204, description: 'The group was changed.' },
    { status: 200, description: 'With `attributes`: those attributes of the changed group.' },
  ],
  problems: [...ONE.problems, ...PATCH_PROBLEMS, ...WRITE_PROBLEMS],
  handle: async (call, context) => {
    const wanted = parseAttributeSelection(call.query);
    const hasBody = wanted.only !== undefined;
    const by = scimClient(call.caller);
    const target = { ...call.path, withMembers: hasBody && wantsMembers(wanted), by };
    const group = await applyOrRemove(
      (change: GroupChange) => context.ask(directory).changeGroup({ ...target, change }),
      () => parseGroupPatch(call.body),
      () => groupRemovalsIn('PATCH', call.body),
    );
    if (!hasBody) return { status: 204 };
    return groupResponse(baseOf(call, context), group, wanted);
  },
});

const deleteGroup = defineRoute({
  ...ONE,
  operationId: 'deleteDirectoryGroup',
  summary: 'Delete a SCIM group',
  method: 'DELETE',
  path: `${PATH}/{id}`,
  fencing: 'removal',
  answers: [{ status: 204, description: 'The group and its memberships were deleted.' }],
  handle: async (call, { ask }) => {
    await ask(directory).deleteGroup({ ...call.path, by: scimClient(call.caller) });
    return { status: 204 };
  },
});

export const groupRoutes: readonly Route[] = [
  listGroups,
  getGroup,
  createGroup,
  replaceGroup,
  changeGroup,
  deleteGroup,
];
