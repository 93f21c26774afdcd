/**
 * The routes from which a SCIM client learns the supported schemas, resource types and features.
 */

import { defineRoute, type Route } from '#http/routes/route.js';
import { fields, opaque } from '#http/schema/schema.js';
import { problemError } from '#runtime/problem.js';
import { scimProblems } from '../problems.js';
import { type Base, serializePage } from '../serialize.js';
import { baseOf, SCIM_PATH } from './context.js';
import { resourceTypes, schemas, serviceProviderConfig } from './discovery.js';

type Entries = ReturnType<typeof schemas>;

const READ = {
  method: 'GET',
  callers: ['scim'],
  worksWithoutPolicy: true,
  ignoresUnknown: true,
  query: fields({}),
} as const;

function entries(name: string, entriesOf: (base: Base) => Entries): readonly Route[] {
  const path = `${SCIM_PATH}/${name}`;
  const all = defineRoute({
    ...READ,
    operationId: `list${name}`,
    summary: `List SCIM ${name}`,
    path,
    answers: [{ status: 200, description: 'The complete list.' }],
    handle: (call, context) => {
      const items = entriesOf(baseOf(call, context));
      return { status: 200, body: serializePage({ total: items.length, items }, 0, (one) => one) };
    },
  });
  const one = defineRoute({
    ...READ,
    operationId: `get${name}`,
    summary: `Get one of the SCIM ${name}`,
    path: `${path}/{id}`,
    pathParameters: fields({ id: opaque(256, 'The resource ID.') }),
    answers: [{ status: 200, description: 'The requested resource.' }],
    problems: [scimProblems.directory_entry_not_found],
    handle: (call, context) => {
      const body = entriesOf(baseOf(call, context)).find(({ id }) => id === call.path.id);
      if (body === undefined) throw problemError(scimProblems.directory_entry_not_found);
      return { status: 200, body };
    },
  });
  return [all, one];
}

const config = defineRoute({
  ...READ,
  operationId: 'getServiceProviderConfig',
  summary: 'Get the SCIM features that this server supports',
  path: `${SCIM_PATH}/ServiceProviderConfig`,
  answers: [{ status: 200, description: 'The supported features.' }],
  handle: (call, context) => ({
    status: 200,
    body: serviceProviderConfig(baseOf(call, context)),
  }),
});

export const discoveryRoutes: readonly Route[] = [
  ...entries('Schemas', schemas),
  ...entries('ResourceTypes', resourceTypes),
  config,
];
