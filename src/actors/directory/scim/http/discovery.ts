/** SCIM discovery documents (RFC 7643 §5 to §7). */
import {
  type Attribute,
  CORE_GROUP,
  CORE_USER,
  ENTERPRISE_ATTRIBUTES,
  ENTERPRISE_USER,
  PERSON_ATTRIBUTES,
} from '../attributes.js';
import type { Base } from '../serialize.js';
import { PAGE_MAX } from './query.js';

type ScimDocument = Readonly<Record<string, unknown>> & { readonly id?: string };

const OWN_ATTRIBUTES: readonly Attribute[] = [
  {
    name: 'userName',
    type: 'string',
    description: 'The unique user name, compared case-insensitively.',
    isRequired: true,
    isUnique: true,
  },
  { name: 'active', type: 'boolean', description: 'Whether the user is allowed access.' },
];

const REFERENCE: readonly Attribute[] = [
  { name: 'value', type: 'string', description: 'The Halos ID of the resource.' },
  { name: 'display', type: 'string', description: 'The name of the resource.', isFixed: true },
];

const GROUPS: Attribute = {
  name: 'groups',
  type: 'complex',
  description: 'The user’s groups. Change membership on the group.',
  isMany: true,
  isFixed: true,
  parts: REFERENCE,
};

const GROUP_ATTRIBUTES: readonly Attribute[] = [
  {
    name: 'displayName',
    type: 'string',
    description: 'The group name, which role assignments refer to.',
    isRequired: true,
    isUnique: true,
  },
  {
    name: 'members',
    type: 'complex',
    description: 'The group’s members.',
    isMany: true,
    parts: REFERENCE,
  },
];

function attributeDefinition(attribute: Attribute): ScimDocument {
  const { name, type, description, isMany, isRequired, isUnique, isFixed, parts } = attribute;
  return {
    name,
    type,
    multiValued: isMany === true,
    description,
    required: isRequired === true,
    caseExact: false,
    mutability: isFixed === true ? 'readOnly' : 'readWrite',
    returned: 'default',
    uniqueness: isUnique === true ? 'server' : 'none',
    ...(parts === undefined ? {} : { subAttributes: parts.map(attributeDefinition) }),
  };
}

function schema(
  base: Base,
  id: string,
  name: string,
  description: string,
  attributes: readonly Attribute[],
): ScimDocument {
  return {
    schemas: ['urn:ietf:params:scim:schemas:core:2.0:Schema'],
    id,
    name,
    description,
    attributes: attributes.map(attributeDefinition),
    meta: { resourceType: 'Schema', location: `${base}/Schemas/${id}` },
  };
}

export function schemas(base: Base): readonly ScimDocument[] {
  const person = [...OWN_ATTRIBUTES, ...PERSON_ATTRIBUTES, GROUPS];
  return [
    schema(base, CORE_USER, 'User', 'A user.', person),
    schema(base, ENTERPRISE_USER, 'EnterpriseUser', 'An enterprise user.', ENTERPRISE_ATTRIBUTES),
    schema(base, CORE_GROUP, 'Group', 'A group.', GROUP_ATTRIBUTES),
  ];
}

export function resourceTypes(base: Base): readonly ScimDocument[] {
  const type = (
    id: string,
    description: string,
    urn: string,
    extensions: object,
  ): ScimDocument => ({
    schemas: ['urn:ietf:params:scim:schemas:core:2.0:ResourceType'],
    id,
    name: id,
    endpoint: `/${id}s`,
    description,
    schema: urn,
    ...extensions,
    meta: { resourceType: 'ResourceType', location: `${base}/ResourceTypes/${id}` },
  });
  const schemaExtensions = [{ schema: ENTERPRISE_USER, required: false }];
  return [
    type('User', 'Users', CORE_USER, { schemaExtensions }),
    type('Group', 'Groups', CORE_GROUP, {}),
  ];
}

export function serviceProviderConfig(base: Base): ScimDocument {
  const no = { supported: false };
  return {
    schemas: ['urn:ietf:params:scim:schemas:core:2.0:ServiceProviderConfig'],
    patch: { supported: true },
    bulk: { ...no, maxOperations: 0, maxPayloadSize: 0 },
    filter: { supported: true, maxResults: PAGE_MAX },
    changePassword: no,
    sort: no,
    etag: no,
    authenticationSchemes: [
      {
        type: 'oauthbearertoken',
        name: 'Bearer token',
        description: 'A token from the --scim-token-file.',
        specUri: 'https://www.rfc-editor.org/rfc/rfc6750',
        primary: true,
      },
    ],
    meta: { resourceType: 'ServiceProviderConfig', location: `${base}/ServiceProviderConfig` },
  };
}
