/** Error codes for SCIM clients. `http/dialect.ts` maps them to SCIM error types. */
import { problems } from '#runtime/problem.js';

export const scimProblems = problems({
  user_name_taken: {
    status: 409,
    title: 'User name already exists',
    detail: 'Another user has this userName.',
    meaning: 'A SCIM client created or renamed a user with a `userName` that another user has.',
    usualCause: 'Two SCIM clients, or two runs of one client, create the same user.',
  },
  group_name_taken: {
    status: 409,
    title: 'Group name already exists',
    detail: 'Another group has this displayName.',
    meaning:
      'A SCIM client created or renamed a group with a `displayName` that another group has.',
    usualCause: 'Two groups at the identity provider have the same name.',
  },
  directory_entry_not_found: {
    status: 404,
    title: 'User or group not found',
    detail: 'No resource has this ID.',
    meaning: 'No SCIM user or group has this ID.',
    usualCause: 'The resource was deleted, or the ID comes from another installation.',
  },
  directory_filter_invalid: {
    status: 400,
    title: 'Unsupported SCIM filter',
    meaning: 'Filters may use only `eq`, `pr` and `and`, on indexed attributes.',
    usualCause:
      'The client matches on an attribute that Halos cannot look up. Match on `userName`.',
  },
  directory_path_invalid: {
    status: 400,
    title: 'Invalid PATCH path',
    meaning: 'The `path` of a PATCH is not a SCIM path, or does not suit the operation.',
    usualCause: 'A typo in the attribute name of a mapping.',
  },
  directory_target_missing: {
    status: 400,
    title: 'The PATCH operation has no target',
    detail: 'The filter in the path matches no value; use add to create one.',
    meaning:
      'A `remove` has no `path`, or the filter in the `path` of a `replace` matches no value.',
    usualCause: 'A SCIM client whose copy of the user is out of date.',
  },
  directory_value_invalid: {
    status: 400,
    title: 'Invalid SCIM value',
    meaning: 'A value from a SCIM client is missing, too long or of the wrong type.',
    usualCause: 'A mapping to the wrong attribute, or a member that does not exist in Halos.',
  },
  directory_attribute_fixed: {
    status: 400,
    title: 'Attribute cannot be modified',
    detail: 'Only the server sets this attribute.',
    meaning:
      'A PATCH targets `id`, `meta`, `schemas` or the `groups` of a user, or removes `userName`, ' +
      '`active` or the `displayName` of a group.',
    usualCause: 'A mapping to a server-managed attribute.',
  },
});
