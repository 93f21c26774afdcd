/** Generates the OpenAPI 3.1 document from the route table and its errors. */

import type { Struct } from 'superstruct';
import { ATTEMPT_HEADER, ATTEMPT_PARAMETER } from '#client/repeats/route-repeats.js';
import { SEEN_PARAMETER, versionedWrite } from '#client/repeats/versioned-writes.js';
import type { Problem } from '#runtime/problem.js';
import { type CallerKind, isRole } from '../callers/caller-kinds.js';
import { SESSION_COOKIE, SESSION_COOKIE_ON_LOOPBACK } from '../callers/user-callers.js';
import { catalogOf } from '../problems/catalog.js';
import { PROBLEM_MEDIA_TYPE, problemDetails } from '../problems/problem-details.js';
import { ATTEMPT_MAX, IDEMPOTENCY_KEY_LENGTH_MAX } from '../request/idempotency-key.js';
import { isOptional, jsonSchemaOf } from '../schema/json-schema.js';
import { AUDIT_REF_HEADER, reportsAuditRef } from './audit-ref.js';
import { acceptsBackground } from './background.js';
import { checksVersion } from './call-problems.js';
import type { Dialect } from './dialect.js';
import type { AuthenticationRoute, Route } from './route.js';
import { problemsOf } from './route-problems.js';

type Json = { readonly [key: string]: unknown };

export interface Interface {
  readonly routes: readonly Route[];
  readonly authentications: readonly AuthenticationRoute[];
}

export function openApiDocument({ routes, authentications }: Interface, version: string): Json {
  const paths: Record<string, Record<string, Json>> = {};
  for (const route of routes) {
    const item = paths[route.path] ?? {};
    item[route.method.toLowerCase()] = operation(route);
    paths[route.path] = item;
  }
  for (const route of authentications) {
    paths[route.path] = authentication(route, '');
    paths[`${route.path}/{path}`] = authentication(route, 'Below');
  }
  return {
    openapi: '3.1.0',
    info: {
      title: 'Halos',
      version,
      description: 'A control plane for fleets of AI agents.',
      license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
    },
    // The URL is relative, so that it is right behind any proxy.
    servers: [{ url: '/', description: 'The server that returned this document.' }],
    paths,
    components: {
      schemas: {
        Problem: problemSchema([...catalogOf([...routes, ...authentications]).keys()].sort()),
      },
      securitySchemes: {
        admin: { type: 'http', scheme: 'bearer', description: 'An admin token.' },
        agent: { type: 'http', scheme: 'bearer', description: 'An agent access token.' },
        device: { type: 'http', scheme: 'bearer', description: 'A device credential.' },
        gateway: { type: 'http', scheme: 'bearer', description: 'A gateway token.' },
        hook: { type: 'http', scheme: 'bearer', description: 'The hook secret of a sign-in.' },
        usage: { type: 'http', scheme: 'bearer', description: 'A device’s usage token.' },
        session: {
          type: 'apiKey',
          in: 'cookie',
          name: SESSION_COOKIE,
          description:
            'A user session. It authorizes changes only from pages of the same origin. Without ' +
            `TLS, on loopback, the cookie is \`${SESSION_COOKIE_ON_LOOPBACK}\`; sibling ` +
            'hosts receive `__Secure-halo_access`.',
        },
      },
    },
  };
}

function operation(route: Route): Json {
  const parameters = [
    ...parametersOf('path', route.pathParameters),
    ...parametersOf('query', route.query),
    ...(acceptsBackground(route) ? [BACKGROUND] : []),
    ...(route.method === 'GET' ? [] : [IDEMPOTENCY_KEY]),
    ...(route.repeat === 'numbered' ? [ATTEMPT] : []),
    ...(checksVersion(route) ? [seenParameter(route)] : []),
  ];
  const audited = reportsAuditRef(route) ? AUDIT_REF : undefined;
  const numbered = route.repeat === 'numbered' ? STORED_ATTEMPT : undefined;
  const answers = route.answers.map(({ status, body, ...answer }): [string, Json] => [
    String(status),
    {
      description: answer.description,
      ...(answer.headers === undefined && audited === undefined && numbered === undefined
        ? {}
        : { headers: headersOf({ ...answer.headers, ...audited, ...numbered }) }),
      ...(body === undefined
        ? {}
        : {
            content: { [answer.mediaType ?? 'application/json']: { schema: jsonSchemaOf(body) } },
          }),
    },
  ]);
  return {
    operationId: route.operationId,
    summary: route.summary,
    security: route.callers.flatMap(securityOf),
    'x-halo-repeat': route.repeat,
    ...(parameters.length === 0 ? {} : { parameters }),
    ...(route.body === undefined
      ? {}
      : {
          requestBody: {
            required: route.body.optional !== true,
            content: {
              [route.body.isForm === true ? FORM : 'application/json']: {
                schema: jsonSchemaOf(route.body.struct),
                example: route.body.example,
              },
            },
          },
        }),
    responses: {
      ...Object.fromEntries(answers),
      ...(route.callers.includes('websocket-gateway')
        ? { 101: { description: 'Upgraded to a WebSocket connection.' } }
        : {}),
      ...(route.caching !== undefined
        ? { 304: { description: 'Not modified: `If-None-Match` matches.' } }
        : {}),
      ...problemResponses(problemsOf(route), route.dialect),
    },
  };
}

const FORM = 'application/x-www-form-urlencoded';

function headersOf(headers: Readonly<Record<string, string>>): Json {
  return Object.fromEntries(
    Object.entries(headers).map(([name, description]) => [
      name,
      { description, schema: { type: 'string' } },
    ]),
  );
}

/** The security requirements that a caller kind can meet. A role takes the place of a scope. */
function securityOf(kind: CallerKind): readonly Json[] {
  if (isRole(kind)) return [{ admin: [kind] }, { session: [kind] }];
  if (kind === 'anyone' || kind === 'token-in-body') return [];
  return [{ [kind === 'websocket-gateway' ? 'gateway' : kind]: [] }];
}

const AUDIT_REF = { [AUDIT_REF_HEADER]: 'The ref of the audit event, if one was recorded.' };

const STORED_ATTEMPT = {
  [ATTEMPT_HEADER]: 'The number in `attempt`, if the server has stored it.',
};

function seenParameter({ method, path }: Route): Json {
  const { object } = versionedWrite(method, path, { user: '{user}', rule: '{rule}' }) ?? {};
  return {
    name: SEEN_PARAMETER,
    in: 'query',
    required: false,
    description:
      `The version of \`${object}\` that the caller saw (\`GET /api/v1/versions\`). A write that ` +
      'gives access or replaces a secret fails if there is a newer one.',
    schema: { type: 'string' },
  };
}

const ATTEMPT: Json = {
  name: ATTEMPT_PARAMETER,
  in: 'query',
  required: false,
  description:
    'Numbers the attempts that share an `Idempotency-Key`, so that a late one cannot replace the ' +
    'secret of a later one.',
  schema: { type: 'integer', minimum: 1, maximum: ATTEMPT_MAX },
};

const BACKGROUND: Json = {
  name: 'background',
  in: 'query',
  required: false,
  description: 'Marks a poll, which does not extend the session’s idle timeout.',
  schema: { type: 'string', enum: ['1'] },
};

const IDEMPOTENCY_KEY: Json = {
  name: 'Idempotency-Key',
  in: 'header',
  required: false,
  description: 'Makes retries safe: the same key returns the same response for 24 hours.',
  schema: {
    type: 'string',
    minLength: 1,
    maxLength: IDEMPOTENCY_KEY_LENGTH_MAX,
    pattern: '^[!-~]+$',
  },
};

function parametersOf(
  place: 'path' | 'query',
  struct: Struct<unknown, unknown> | undefined,
): Json[] {
  if (struct === undefined) return [];
  const shape = struct.schema as Readonly<Record<string, Struct<unknown, unknown>>>;
  return Object.entries(shape).map(([name, field]) => ({
    name,
    in: place,
    required: !isOptional(field),
    schema: jsonSchemaOf(field),
  }));
}

function problemResponses(problems: readonly Problem[], dialect?: Dialect): Record<string, Json> {
  const content = dialect
    ? { [dialect.mediaType]: { schema: { type: 'object' } } }
    : { [PROBLEM_MEDIA_TYPE]: { schema: { $ref: '#/components/schemas/Problem' } } };
  const byStatus = Map.groupBy(
    problems,
    (problem) => (dialect?.problem(problemDetails(problem, '')) ?? problem).status,
  );
  return Object.fromEntries(
    [...byStatus].map(([status, together]) => [
      String(status),
      {
        description: together.map(({ code, title }) => `\`${code}\`: ${title}.`).join(' '),
        'x-halo-codes': together.map(({ code }) => code),
        content,
      },
    ]),
  );
}

function problemSchema(codes: readonly string[]): Json {
  const text = { type: 'string' };
  return {
    type: 'object',
    description: 'Problem details (RFC 9457).',
    properties: {
      type: { type: 'string', format: 'uri-reference' },
      title: text,
      status: { type: 'integer' },
      detail: text,
      code: { type: 'string', enum: codes },
      requestId: text,
      retryable: { type: 'boolean', description: 'Whether the same request can succeed later.' },
      retryAfterSeconds: { type: 'number' },
      errors: {
        type: 'array',
        items: {
          type: 'object',
          properties: {
            in: { type: 'string', enum: ['body', 'path', 'query', 'header'] },
            pointer: { type: 'string', description: 'JSON pointer (RFC 6901).' },
            detail: text,
            code: {
              type: 'string',
              description: '`unknown_field` if the server does not know it.',
            },
          },
          required: ['in', 'pointer', 'detail'],
        },
      },
      reasons: { type: 'array', items: text },
      condition: text,
    },
    required: ['type', 'title', 'status', 'code', 'requestId', 'retryable'],
  };
}

const ANY_METHOD = ['get', 'head', 'post', 'put', 'patch', 'delete', 'options'] as const;

const BELOW: Json = {
  name: 'path',
  in: 'path',
  required: true,
  description: 'The path of the original request. It may contain slashes and is ignored.',
  schema: { type: 'string' },
};

function authentication(route: AuthenticationRoute, suffix: '' | 'Below'): Record<string, Json> {
  const { operationId, summary, credential, answer, headers, redirect, problems } = route;
  const parameters = [
    ...(suffix === 'Below' ? [BELOW] : []),
    ...parametersOf('query', route.query),
  ];
  return Object.fromEntries(
    ANY_METHOD.map((method) => [
      method,
      {
        operationId: `${operationId}${suffix}By${method[0]?.toUpperCase()}${method.slice(1)}`,
        summary,
        security: [{ [credential]: [] }],
        ...(parameters.length === 0 ? {} : { parameters }),
        responses: {
          [String(answer.status)]: {
            description: answer.description,
            headers: headersOf(headers),
            content: { 'application/json': { schema: jsonSchemaOf(answer.body) } },
          },
          ...(redirect === undefined
            ? {}
            : {
                302: {
                  description: redirect,
                  headers: headersOf({ location: 'The redirect target.' }),
                },
              }),
          ...problemResponses(problems),
        },
      },
    ]),
  );
}
