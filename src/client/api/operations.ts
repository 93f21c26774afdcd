/**
 * Builds the requests of `halo`, `halod` and the console. A caller names an operation by its method
 * and path, as its route declares them, and the compiler checks the path's parameters, the query,
 * the body and the use of the response. Only types come from the routes, so no server code enters
 * a client's bundle.
 */

/**
 * The `query`, `body` and `response` of every operation, by name. Each server adds its route table
 * with `declare module`.
 */
export interface Operations extends Record<never, never> {}

/** A method and a path, such as `POST /api/v1/devices/{id}/revoke`. */
export type OperationName = keyof Operations;

export type QueryOf<Name extends OperationName> = Sent<Operations[Name]['query']>;
export type BodyOf<Name extends OperationName> = Sent<Operations[Name]['body']>;
export type ResponseOf<Name extends OperationName> = Operations[Name]['response'];

/**
 * A value as a client may send it. A word can be any text, because it often comes from a user, and
 * the server validates it. An optional field can be undefined, which leaves it out.
 */
export type Sent<Value> = Value extends string
  ? string
  : Value extends object
    ? { readonly [Key in keyof Value]: Sent<Value[Key]> | Extract<Value[Key], undefined> }
    : Value;

type ParametersOf<Name> = Name extends `${string}{${infer First}}${infer Rest}`
  ? First | ParametersOf<Rest>
  : never;

type FieldsOf<Value> = Value extends object ? keyof Value : never;

/** Forbids fields that `Known` lacks, in any value. The compiler itself checks only literals. */
type WithoutOthers<Given, Known> = Known & {
  readonly [Field in Exclude<FieldsOf<Given>, FieldsOf<Known>>]?: UnknownField;
};

/** Appears in the error for a field that the operation lacks. */
interface UnknownField {
  readonly isNoFieldOfThisOperation: true;
}

/** A part of the input, which can be left out unless it has a required field. */
type Part<Key extends string, Given, Known> = undefined extends Known
  ? { readonly [Same in Key]?: never }
  : object extends Known
    ? { readonly [Same in Key]?: WithoutOthers<Given, Known> }
    : { readonly [Same in Key]: WithoutOthers<Given, Known> };

type PathPart<Name> = [ParametersOf<Name>] extends [never]
  ? { readonly path?: never }
  : { readonly path: { readonly [Parameter in ParametersOf<Name>]: string | number } };

/**
 * The query and body that suit every operation of a union. A caller that chooses its operation at
 * run time would otherwise compile as long as one of them accepts the input.
 */
type PartsOfEach<Name extends OperationName, Query, Body> = (
  Name extends unknown
    ? (parts: Part<'query', Query, QueryOf<Name>> & Part<'body', Body, BodyOf<Name>>) => void
    : never
) extends (parts: infer Parts) => void
  ? Parts
  : never;

/** What a caller passes with an operation's name. `Query` and `Body` are inferred from it. */
export type InputOf<Name extends OperationName, Query, Body> = {
  readonly query?: Query;
  readonly body?: Body;
} & PathPart<Name> &
  PartsOfEach<Name, Query, Body>;

/** The operations that need no input. */
export type PlainOperationName = {
  [Name in OperationName]: object extends InputOf<Name, QueryOf<Name>, BodyOf<Name>> ? Name : never;
}[OperationName];

export interface ApiRequest<Response = unknown> {
  readonly method: string;
  /** The path from the server's root, and the query. */
  readonly url: string;
  readonly body?: object | undefined;
  /** Never set. It carries the type of the response. */
  readonly response?: Response;
}

/** An `InputOf` after the compiler has checked it. */
export interface CheckedInput {
  readonly path?: object | undefined;
  readonly query?: unknown;
  readonly body?: unknown;
}

export function operation<Name extends PlainOperationName>(
  name: Name,
): ApiRequest<ResponseOf<Name>>;
export function operation<
  Name extends OperationName,
  Query extends QueryOf<Name>,
  Body extends BodyOf<Name>,
>(name: Name, input: InputOf<Name, Query, Body>): ApiRequest<ResponseOf<Name>>;
export function operation(name: string, input: CheckedInput = {}): ApiRequest {
  return requestOf(name, input);
}

/** Builds a request without checks, for functions that have the signatures of `operation`. */
export function requestOf(name: string, { path = {}, query, body }: CheckedInput): ApiRequest {
  const [method = '', template = ''] = name.split(' ');
  const parameters = path as Readonly<Record<string, unknown>>;
  const filled = template.replaceAll(/\{(\w+)\}/g, (_, key: string) => encoded(parameters[key]));
  return { method, url: withQuery(filled, query ?? {}), body: body as object | undefined };
}

/** Appends the parameters that are not undefined. */
export function withQuery(url: string, query: object): string {
  const pairs = Object.entries(query).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}=${encoded(value)}`,
  );
  return pairs.length === 0 ? url : `${url}${url.includes('?') ? '&' : '?'}${pairs.join('&')}`;
}

function encoded(value: unknown): string {
  return encodeURIComponent(String(value).toWellFormed());
}
