/** Compares two OpenAPI documents. */

/** Any part of an OpenAPI document. */
type Part = any;
/** A client writes requests and reads responses, so opposite changes break it. */
type Direction = 'request' | 'response';

/** The changes that would break a client of `released`. */
export function routeBreaks(released: Part, current: Part): string[] {
  const { paths } = withoutReferences(current, current);
  return entriesOf(withoutReferences(released, released).paths).flatMap(([path, operations]) =>
    entriesOf(operations).flatMap(([method, before]) => {
      const now = paths[path]?.[method];
      const breaks = now
        ? [...requestBreaks(before, now), ...responseBreaks(before, now)]
        : ['is gone'];
      return breaks.map((text) => `${method.toUpperCase()} ${path} ${text}`);
    }),
  );
}

function entriesOf(part: Part): [string, Part][] {
  return Object.entries(part ?? {});
}

/** No schema of the API refers to itself. */
function withoutReferences(part: Part, document: Part): Part {
  if (typeof part !== 'object' || part === null) return part;
  if (Array.isArray(part)) return part.map((one) => withoutReferences(one, document));
  if (typeof part.$ref === 'string') {
    const [, ...keys] = part.$ref.split('/');
    const target = keys.reduce((parent: Part, key: string) => parent[key], document);
    return withoutReferences(target, document);
  }
  return Object.fromEntries(
    entriesOf(part).map(([key, value]) => [key, withoutReferences(value, document)]),
  );
}

function requestBreaks(before: Part, now: Part): string[] {
  const callers = callersOf(now);
  const rejected = callersOf(before).filter((one) => callers.length > 0 && !callers.includes(one));
  const needsBody = now.requestBody?.required && !before.requestBody?.required;
  return [
    ...rejected.map((caller) => `no longer accepts ${caller}`),
    ...schemaBreaks('parameters', parametersOf(before), parametersOf(now), 'request'),
    ...(needsBody ? ['now needs a body'] : []),
    ...contentBreaks('body', before.requestBody, now.requestBody, 'request'),
  ];
}

function callersOf({ security = [] }: Part): string[] {
  return security.flatMap(Object.keys);
}

/** An operation's parameters, as the schema of one object. */
function parametersOf({ parameters = [] }: Part): Part {
  const nameOf = (one: Part): string => (one.in === 'header' ? one.name.toLowerCase() : one.name);
  return {
    properties: Object.fromEntries(parameters.map((one: Part) => [nameOf(one), one.schema])),
    required: parameters.filter((one: Part) => one.required).map(nameOf),
  };
}

/** Errors are compared through the catalog of their codes. */
function responseBreaks(before: Part, now: Part): string[] {
  return entriesOf(before.responses)
    .filter(([status]) => Number(status) < 400)
    .flatMap(([status, response]) =>
      status in now.responses
        ? contentBreaks(status, response, now.responses[status], 'response')
        : `${status} is gone`,
    );
}

function contentBreaks(path: string, before: Part, now: Part, direction: Direction): string[] {
  return entriesOf(before?.content).flatMap(([type, { schema = {} }]) =>
    now?.content?.[type]
      ? schemaBreaks(path, schema, now.content[type].schema ?? {}, direction)
      : `${path} as ${type} is gone`,
  );
}

/** Each released alternative needs a current one that is compatible with it. */
function schemaBreaks(path: string, before: Part, now: Part, direction: Direction): string[] {
  if (now === undefined) return [`${path} is gone`];
  return alternativesOf(before).flatMap((one) =>
    alternativesOf(now)
      .map((other) => alternativeBreaks(path, one, other, direction))
      .reduce((fewest, breaks) => (breaks.length < fewest.length ? breaks : fewest)),
  );
}

function alternativesOf(schema: Part): Part[] {
  const listed = schema.oneOf ?? schema.anyOf;
  if (listed !== undefined) return listed.flatMap(alternativesOf);
  return [schema.type].flat().map((type) => ({ ...schema, type }));
}

function alternativeBreaks(path: string, before: Part, now: Part, direction: Direction): string[] {
  const isWider = now.type === undefined || (before.type === 'integer' && now.type === 'number');
  const isSameType = before.type === undefined || before.type === now.type || isWider;
  const required = (schema: Part): string[] => schema.required ?? [];
  const requirements =
    direction === 'request'
      ? lacking(required(now), required(before)).map((name) => `${path}.${name} is now required`)
      : lacking(required(before), required(now)).map((name) => `${path}.${name} can be absent`);
  const values = now.enum === undefined ? [] : lacking(before.enum ?? [], now.enum);
  return [
    ...(isSameType ? [] : [`${path} is no longer of type ${before.type}`]),
    ...values.map((value) => `${path} lacks the value ${value}`),
    ...requirements,
    ...entriesOf(before.properties).flatMap(([name, field]) =>
      schemaBreaks(`${path}.${name}`, field, now.properties?.[name], direction),
    ),
    ...(before.items ? schemaBreaks(`${path}[]`, before.items, now.items, direction) : []),
    ...(typeof before.additionalProperties === 'object'
      ? schemaBreaks(`${path}.*`, before.additionalProperties, now.additionalProperties, direction)
      : []),
  ];
}

function lacking(wanted: readonly string[], present: readonly string[]): string[] {
  return wanted.filter((one) => !present.includes(one));
}
