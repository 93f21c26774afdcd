/** The OpenAPI document is complete and matches the routes and their responses. */

import { Struct } from 'superstruct';
import t from 'tap';
import { deviceAuthentication } from '#actors/devices/authentication-route.js';
import { scimRoutes } from '#actors/directory/scim/http/routes.js';
import { sessionAuthentication } from '#actors/sessions/authentication-route.js';
import { AUTHENTICATIONS, allProblems, ROUTES } from '#apps/server/routes.js';
import { problemDetails } from '#http/problems/problem-details.js';
import { httpProblems } from '#http/problems/problems.js';
import { openApiDocument } from '#http/routes/openapi.js';
import type { Route } from '#http/routes/route.js';
import { problemsOf } from '#http/routes/route-problems.js';
import { jsonSchemaOf } from '#http/schema/json-schema.js';
import type { Problem } from '#runtime/problem.js';
import { call } from '../fixtures/http/http-client.js';
import { ADMIN_TOKEN, CREDENTIAL, startFront } from '../fixtures/http/http-front.js';
import { credentialFor, isServedByMocks } from '../fixtures/http/route-credentials.js';
import { matches } from '../fixtures/match.js';
import { ScriptedSessions } from '../fixtures/mocks/sessions.js';
import { goodBody, isDeclared, pathOf } from './fixtures/http-bodies.js';

/** Untyped, because the tests navigate the document by known keys. */
type Json = any;

const SCHEMA_KEYWORDS = new Set([
  '$ref',
  'type',
  'properties',
  'required',
  'additionalProperties',
  'items',
  'enum',
  'pattern',
  'minLength',
  'maxLength',
  'minimum',
  'maximum',
  'default',
  'format',
  'description',
]);

const SCHEMA_TYPES = /^(null|object|array|string|integer|number|boolean)$/;

/** Lists violations of the JSON Schema subset that this document uses. */
function schemaFaults(schema: Json, where: string): string[] {
  const faults = Object.keys(schema)
    .filter((keyword) => !SCHEMA_KEYWORDS.has(keyword))
    .map((keyword) => `${where}: unknown keyword ${keyword}`);
  if (schema.$ref !== undefined) {
    if (schema.$ref !== '#/components/schemas/Problem') faults.push(`${where}: ${schema.$ref}`);
    return faults;
  }
  for (const type of [schema.type].flat())
    if (!SCHEMA_TYPES.test(type)) faults.push(`${where}: unknown type ${type}`);
  for (const key of schema.required ?? [])
    if (!(key in schema.properties)) faults.push(`${where}: ${key} is required but not declared`);
  for (const [key, property] of Object.entries(schema.properties ?? {}))
    faults.push(...schemaFaults(property, `${where}/${key}`));
  if (schema.type === 'array') faults.push(...schemaFaults(schema.items, `${where}/items`));
  // An invalid pattern throws, which fails the test.
  if (schema.pattern !== undefined) RegExp(schema.pattern, 'u');
  return faults;
}

/** Whether a value fits a schema, as far as the document's keywords go. */
function fits(schema: Json, value: Json): boolean {
  if (Array.isArray(schema.type)) {
    return schema.type.some((type: string) => fits({ ...schema, type }, value));
  }
  switch (schema.type) {
    case 'null':
      return value === null;
    case 'object': {
      if (typeof value !== 'object' || value === null || Array.isArray(value)) return false;
      const known = schema.properties ?? {};
      return (
        (schema.required ?? []).every((key: string) => key in value) &&
        Object.entries(value).every(([key, held]) =>
          key in known ? fits(known[key], held) : schema.additionalProperties !== false,
        )
      );
    }
    case 'array':
      return Array.isArray(value) && value.every((item) => fits(schema.items, item));
    case 'string':
      return (
        typeof value === 'string' &&
        (schema.enum === undefined || schema.enum.includes(value)) &&
        [...value].length >= (schema.minLength ?? 0) &&
        [...value].length <= (schema.maxLength ?? Number.POSITIVE_INFINITY) &&
        (schema.format !== 'date-time' || !Number.isNaN(Date.parse(value)))
      );
    case 'integer':
      return Number.isInteger(value);
    case 'number':
      return typeof value === 'number';
    case 'boolean':
      return typeof value === 'boolean';
    default:
      return false;
  }
}

const document = openApiDocument(
  { routes: ROUTES, authentications: AUTHENTICATIONS },
  '1.2.3',
) as Json;

t.test('the document has the structure of OpenAPI 3.1', (t) => {
  t.match(document.openapi, /^3\.1\.\d+$/);
  matches(t, document.servers, [{ url: '/' }]);
  matches(t, document.info, { title: String, version: '1.2.3', license: { name: 'Apache-2.0' } });
  // Collected, because thousands of assertions would take seconds.
  const faults: string[] = [];
  const operationIds = new Set<string>();
  for (const [path, item] of Object.entries<Json>(document.paths)) {
    t.match(path, /^\/[\w{}/.-]*$/, 'a path begins with a slash');
    for (const [method, operation] of Object.entries<Json>(item)) {
      t.match(method, /^(get|put|post|delete|options|head|patch)$/);
      t.notOk(operationIds.has(operation.operationId), `${operation.operationId} is unique`);
      operationIds.add(operation.operationId);
      t.type(operation.summary, 'string');
      const named = [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => name);
      const parameters: Json[] = operation.parameters ?? [];
      const inPath = parameters.filter((parameter) => parameter.in === 'path');
      t.strictSame(
        inPath.map(({ name }) => name),
        named,
        `${path} declares its parameters`,
      );
      for (const parameter of parameters) {
        t.match(parameter.in, /^(path|query|header)$/);
        if (parameter.in === 'path') t.equal(parameter.required, true);
        faults.push(...schemaFaults(parameter.schema, `${path} ${parameter.name}`));
      }
      for (const [status, response] of Object.entries<Json>(operation.responses)) {
        if (!/^(?:101|[2-5]\d\d)$/.test(status)) faults.push(`${path}: status ${status}`);
        if (typeof response.description !== 'string') faults.push(`${path}: no description`);
        for (const media of Object.values<Json>(response.content ?? {})) {
          faults.push(...schemaFaults(media.schema, `${path} ${status}`));
        }
      }
      for (const security of operation.security.flatMap(Object.keys)) {
        t.ok(security in document.components.securitySchemes, security);
      }
    }
  }
  t.strictSame(faults, []);
  t.end();
});

t.test('every route and each of its error codes is documented', (t) => {
  for (const route of ROUTES) {
    const operation = document.paths[route.path]?.[route.method.toLowerCase()];
    t.equal(operation?.operationId, route.operationId);
    const codes = Object.values<Json>(operation.responses)
      .flatMap((response) => response['x-halo-codes'] ?? [])
      .sort();
    const documented = problemsOf(route);
    t.strictSame(
      codes,
      documented.map(({ code }) => code),
      route.operationId,
    );
    for (const { status } of route.answers) t.ok(operation.responses[status], `${status}`);
    for (const [status, response] of Object.entries<Json>(operation.responses)) {
      for (const code of response['x-halo-codes'] ?? []) {
        const problem = documented.find((one) => one.code === code)!;
        const sent = route.dialect?.problem(problemDetails(problem, '')) ?? problem;
        if (sent.status !== Number(status)) t.fail(`${code} is not sent as ${status}`);
      }
    }
    t.equal(operation.requestBody !== undefined, route.body !== undefined);
  }
  matches(t, document.paths['/api/v1/kill-list/stream'].get, {
    security: [{ gateway: [] }],
    parameters: [{ name: 'since', in: 'query', required: false }],
    responses: { 101: { description: String }, 426: { 'x-halo-codes': ['upgrade_required'] } },
  });
  for (const { path: base, problems, credential } of AUTHENTICATIONS) {
    for (const path of [base, `${base}/{path}`]) {
      for (const method of ['get', 'head', 'post', 'put', 'patch', 'delete', 'options']) {
        const { responses, security } = document.paths[path][method];
        const codes = Object.values<Json>(responses).flatMap((one) => one['x-halo-codes'] ?? []);
        const documented = problems.map(({ code }) => code);
        t.strictSame([...codes].sort(), documented.sort(), `${method} ${path}`);
        t.ok('x-halo-user' in responses['200'].headers);
        t.strictSame(security, [{ [credential]: [] }]);
      }
    }
  }
  const inTable = new Set(ROUTES.map(({ path }) => path));
  const inAll = inTable.size + 2 * AUTHENTICATIONS.length;
  t.equal(Object.keys(document.paths).length, inAll, 'no extra paths');
  t.end();
});

t.test('every code in the catalog can be returned by some route', (t) => {
  const answered = new Set<Problem>([
    ...ROUTES.flatMap(problemsOf),
    ...AUTHENTICATIONS.flatMap(({ problems }) => problems),
    // These are returned when no route matches.
    httpProblems.route_unknown,
    httpProblems.method_not_allowed,
  ]);
  const codes = [...answered].map(({ code }) => code).sort();
  t.strictSame(document.components.schemas.Problem.properties.code.enum, codes);
  // SCIM routes use SCIM's own error format, which the document does not describe.
  const scimCodes = scimRoutes.flatMap(problemsOf).map(({ code }) => code);
  t.strictSame([...new Set([...codes, ...scimCodes])].sort(), [...allProblems().keys()].sort());
  t.end();
});

t.test('each body’s example is valid and appears in the document', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  for (const route of ROUTES) {
    const { operationId, method, path, body } = route;
    if (body === undefined) continue;
    const { content } = document.paths[path][method.toLowerCase()].requestBody;
    const form = 'application/x-www-form-urlencoded';
    const { schema, example } = content[body.isForm === true ? form : 'application/json'];
    t.equal(example, body.example, operationId);
    t.ok(fits(schema, example), `${operationId}: the example fits the schema`);
    const asForm = {
      headers: { 'content-type': form },
      body: new URLSearchParams(route.dialect ? (goodBody(route) as Json) : example).toString(),
    };
    const sent = body.isForm === true ? asForm : { headers: credentialFor(route), body: example };
    const { status, text } = await call(front.url, method, pathOf(route), sent);
    t.notOk([400, 413, 415, 422].includes(status), `${operationId}: ${text.slice(0, 200)}`);
  }
});

const FORM = { 'content-type': 'application/x-www-form-urlencoded' };

t.test('responses match their declared struct and JSON Schema', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const served = await call(front.url, 'GET', '/openapi.json');
  matches(t, served.json, { openapi: /^3\.1/, info: { version: '0.0.0' } });
  t.strictSame(
    served.json.paths,
    JSON.parse(JSON.stringify(document.paths)),
    'the served paths match',
  );
  const isJson = ({ answers: [first] }: Route): boolean =>
    first?.body !== undefined && first.mediaType === undefined;
  for (const route of ROUTES.filter(isJson).filter(isServedByMocks)) {
    const body = goodBody(route);
    const response = await call(front.url, route.method, pathOf(route), {
      headers: credentialFor(route),
      ...(body === undefined ? {} : { body }),
      ...(route.body?.isForm && {
        headers: { ...credentialFor(route), ...FORM },
        body: String(new URLSearchParams(body as Json)),
      }),
    });
    if (response.status === 404 && isDeclared(route, response)) continue;
    const declared = route.answers.find(({ status }) => status === response.status);
    t.ok(
      declared,
      `${route.operationId} declares ${response.status}: ${response.text.slice(0, 99)}`,
    );
    t.equal(declared?.body?.is(response.json), true, `${route.operationId} fits its struct`);
    const operation = document.paths[route.path][route.method.toLowerCase()];
    const { schema } = operation.responses[response.status].content['application/json'];
    t.ok(fits(schema, response.json), `${route.operationId} fits its schema`);
  }
  const allowed = await call(front.url, 'GET', '/api/v1/auth/device', { bearer: CREDENTIAL });
  t.ok(deviceAuthentication.answer.body.is(allowed.json));
  const sessions = new ScriptedSessions();
  const other = await startFront({ actors: { sessions } });
  t.teardown(() => other.close());
  const cookie = `__Host-halo_session=${sessions.signIn({ groups: ['a'], roles: ['admin'] })}`;
  const { json } = await call(other.url, 'GET', '/api/v1/auth/session', { headers: { cookie } });
  t.ok(sessionAuthentication.answer.body.is(json));
  const problem = await call(front.url, 'GET', '/api/v1/devices?limit=0', { bearer: ADMIN_TOKEN });
  t.ok(fits(document.components.schemas.Problem, problem.json), 'a problem fits its schema');
});

t.test('a struct type without a JSON Schema mapping throws', (t) => {
  const odd = new Struct<unknown, unknown>({ type: 'odd', schema: null });
  t.throws(() => jsonSchemaOf(odd), /odd/);
  t.end();
});
