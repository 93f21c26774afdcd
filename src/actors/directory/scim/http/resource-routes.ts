/** What the routes for users and for groups share. */
import { fields, opaque } from '#http/schema/schema.js';
import { scimProblems } from '../problems.js';
import { listQuery, wantedQuery } from './query.js';

export const LIST = {
  method: 'GET',
  callers: ['scim'],
  worksWithoutPolicy: true,
  query: listQuery,
  ignoresUnknown: true,
  answers: [{ status: 200, description: 'One page.' }],
  problems: [scimProblems.directory_filter_invalid],
} as const;

/** A route for a single user or group. Those that take a body list more problems. */
export const ONE = {
  callers: ['scim'],
  worksWithoutPolicy: true,
  pathParameters: fields({
    id: opaque(256, 'The resource ID that Halos returned to the SCIM client.'),
  }),
  query: fields(wantedQuery),
  ignoresUnknown: true,
  problems: [scimProblems.directory_entry_not_found],
} as const;

export const PATCH_PROBLEMS = [
  scimProblems.directory_filter_invalid,
  scimProblems.directory_path_invalid,
  scimProblems.directory_target_missing,
  scimProblems.directory_attribute_fixed,
] as const;
