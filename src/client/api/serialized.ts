/**
 * Builds requests from JSON text, for the frequent calls that serialize each item once, when it is
 * queued. The compiler checks the operation and the fields around the items. The server asserts
 * that the items' types match its schemas (`apps/server/sdk-types.ts`).
 */
import {
  type ApiRequest,
  type BodyOf,
  type OperationName,
  type ResponseOf,
  requestOf,
} from './operations.js';

export interface SerializedRequest<Response> extends Omit<ApiRequest<Response>, 'body'> {
  readonly body: string;
}

/** For an operation without parameters. */
export function serializedOperation<Name extends OperationName>(
  name: Name,
  body: string,
): SerializedRequest<ResponseOf<Name>> {
  const { method, url } = requestOf(name, {});
  return { method, url, body };
}

/** For an operation whose body has the JSON `text` in one field. */
export function splicedOperation<
  Name extends OperationName,
  Field extends keyof BodyOf<Name> & string,
>(
  name: Name,
  field: Field,
  text: string,
  otherFields: Omit<BodyOf<Name>, Field>,
): SerializedRequest<ResponseOf<Name>> {
  const others = JSON.stringify(otherFields).slice(1, -1);
  return serializedOperation(name, `{${others && `${others},`}"${field}":${text}}`);
}

/** For an operation whose body has the serialized `items` in its field `list`. */
export function batchOperation<
  Name extends OperationName,
  List extends keyof BodyOf<Name> & string,
>(
  name: Name,
  list: List,
  items: readonly string[],
  otherFields: Omit<BodyOf<Name>, List>,
): SerializedRequest<ResponseOf<Name>> {
  return splicedOperation(name, list, `[${items.join()}]`, otherFields);
}
