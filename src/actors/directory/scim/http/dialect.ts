/** The SCIM wire format: URLs, media type and errors (RFC 7644 §3.12). */

import { httpProblems } from '#http/problems/problems.js';
import type { Dialect } from '#http/routes/dialect.js';
import { scimProblems } from '../problems.js';

/** The `scimType` by error code. Other errors have none. */
const SCIM_TYPES: Readonly<Record<string, string>> = {
  [scimProblems.user_name_taken.code]: 'uniqueness',
  [scimProblems.group_name_taken.code]: 'uniqueness',
  [scimProblems.directory_filter_invalid.code]: 'invalidFilter',
  [scimProblems.directory_path_invalid.code]: 'invalidPath',
  [scimProblems.directory_target_missing.code]: 'noTarget',
  [scimProblems.directory_value_invalid.code]: 'invalidValue',
  [scimProblems.directory_attribute_fixed.code]: 'mutability',
  [httpProblems.body_invalid_json.code]: 'invalidSyntax',
  [httpProblems.validation_failed.code]: 'invalidSyntax',
};

export const scimDialect: Dialect = {
  // A base URL with a trailing slash makes clients request /scim/v2//Users.
  pathOf: (sent) => sent.replace(/\/{2,}/g, '/').replace(/\/$/, ''),
  // Some clients encode spaces but not the plus in an address like ann+test@example.com.
  queryOf: (sent) => (sent.includes('%20') ? sent.replaceAll('+', '%2B') : sent),
  mediaType: 'application/scim+json',
  problem: ({ code, title, detail = title, status }) => {
    const scimType = SCIM_TYPES[code];
    // SCIM does not use 422.
    const known = code === httpProblems.validation_failed.code ? 400 : status;
    return {
      status: known,
      body: {
        schemas: ['urn:ietf:params:scim:api:messages:2.0:Error'],
        status: String(known),
        ...(scimType === undefined ? {} : { scimType }),
        detail,
      },
    };
  },
};
