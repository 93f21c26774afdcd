/**
 * Rewrites a request's path, headers and body into the form that one provider accepts, just before
 * `Upstream` sends it. It applies the rules of `rewrites.ts` and a cloud's model IDs and paths. It
 * never translates between Anthropic's and OpenAI's APIs.
 */
import { fromJson, isRecord } from '#runtime/json.js';
import { JsonObject, objectOf } from '../http/json-object.js';
import { type Cloud, type CloudOf, cloudModel } from './cloud.js';
import { type Adaptation, type AllRewrites, isListed, rewritesFor } from './rewrites.js';

/** Client headers that no cloud gets: they select guardrails, tiers or billing, or are signed. */
const CLOUD_HEADER = /^x-(amz|goog-|vertex-|ms-)/;
/** Vertex has its own name for Anthropic's first API version. */
const FIRST_VERSION = '2023-06-01';
const FIRST_VERTEX_VERSION = 'vertex-2023-10-16';

export interface Outgoing {
  /** The path, relative to the provider's base URL. */
  readonly path: string;
  /** Alternating lowercase names and values. */
  readonly headers: string[];
  readonly body: Buffer | null;
}

/** Returns the request for this provider. Its body must already have passed as a `JsonObject`. */
export function adapted(original: Outgoing, settings: Adaptation): Outgoing {
  const { cloud, addBetas = [] } = settings;
  const rewrites = rewritesFor(settings, original);
  const { dropFields } = rewrites;
  const headers = keptHeaders(original.headers, cloud, rewrites);
  // A route that takes no flags, such as Vertex's token count, gets none of these either.
  if (addBetas.length > 0 && !isListed(rewrites.dropHeaders, 'anthropic-beta')) {
    addFlags(headers, addBetas);
  }
  const isRenamed = cloud?.type === 'bedrock' && cloud.inferenceProfile !== undefined;
  const isEdited = cloud?.type === 'vertex' || isRenamed || dropFields.length > 0;
  if (original.body === null || !isEdited) return { ...original, headers };
  const body = new Fields(original.body);
  for (const field of dropFields) body.drop(field.split('.'));
  const model = cloudModel(cloud, String(body.get('model')));
  body.set('model', model);
  const path =
    cloud?.type === 'vertex'
      ? forVertex(cloud, original.path, headers, body, model)
      : original.path;
  return { path, headers, body: body.bytes() };
}

function keptHeaders(
  headers: readonly string[],
  cloud: Cloud | undefined,
  rewrites: AllRewrites,
): string[] {
  const kept: string[] = [];
  for (let at = 0; at < headers.length; at += 2) {
    const name = headers[at] as string;
    const value = headers[at + 1] as string;
    if (cloud !== undefined && CLOUD_HEADER.test(name)) continue;
    if (isListed(rewrites.dropHeaders, name)) continue;
    const sent = name === 'anthropic-beta' ? keptFlags(value, rewrites) : value;
    if (sent !== undefined) kept.push(name, sent);
  }
  return kept;
}

/** Drops and renames the flags of an `anthropic-beta` header. Returns undefined if none remains. */
function keptFlags(header: string, { dropBetas, renameBetas }: AllRewrites): string | undefined {
  const flags = header
    .split(',')
    .map((flag) => flag.trim())
    .filter((flag) => flag !== '' && !isListed(dropBetas, flag))
    .map((flag) => (Object.hasOwn(renameBetas, flag) ? (renameBetas[flag] as string) : flag))
    .filter((flag) => !isListed(dropBetas, flag));
  return [...new Set(flags)].join(',') || undefined;
}

/** Merges the added beta flags into one `anthropic-beta` header, with the client's flags first. */
function addFlags(headers: string[], added: readonly string[]): void {
  const flags = [...added];
  for (let at = headers.length - 2; at >= 0; at -= 2) {
    if (headers[at] !== 'anthropic-beta') continue;
    const [, value = ''] = headers.splice(at, 2);
    flags.unshift(...value.split(','));
  }
  headers.push('anthropic-beta', [...new Set(flags)].join(','));
}

/** Moves the API version into the body and the model into the path, which it returns. */
function forVertex(
  { project, region }: CloudOf<'vertex'>,
  path: string,
  headers: string[],
  body: Fields,
  model: string,
): string {
  const location = `/projects/${project}/locations/${region}`;
  if (!path.startsWith('/messages')) return `${location}/endpoints/openapi${path}`;
  const at = headers.findIndex((name, index) => index % 2 === 0 && name === 'anthropic-version');
  const [, version = FIRST_VERSION] = at < 0 ? [] : headers.splice(at, 2);
  if (!body.get('anthropic_version')) {
    body.set('anthropic_version', version === FIRST_VERSION ? FIRST_VERTEX_VERSION : version);
  }
  const models = `${location}/publishers/anthropic/models`;
  if (path === '/messages/count_tokens') return `${models}/count-tokens:rawPredict`;
  body.drop(['model']);
  const method = body.get('stream') === true ? 'streamRawPredict' : 'rawPredict';
  return `${models}/${encodeURIComponent(model).replaceAll('%40', '@')}:${method}`;
}

/** A body's top-level fields. Those that are not changed keep their bytes. */
class Fields {
  private readonly values: Map<string, Buffer>;

  constructor(bytes: Buffer) {
    this.values = new JsonObject(bytes).rawFields();
  }

  get(key: string): unknown {
    const value = this.values.get(key);
    return value && fromJson(value.toString());
  }

  set(key: string, value: unknown): void {
    this.values.set(key, Buffer.from(JSON.stringify(value)));
  }

  drop([key = '', ...rest]: readonly string[]): void {
    const last = rest.at(-1);
    if (last === undefined) {
      this.values.delete(key);
    } else if (this.values.get(key)?.includes(`"${last}"`)) {
      const value = this.get(key);
      if (dropIn(value, rest)) this.set(key, value);
    }
  }

  bytes(): Buffer {
    return objectOf(this.values);
  }
}

/** Removes the field at `path`, from every element of an array. Returns whether it found any. */
function dropIn(value: unknown, path: readonly string[]): boolean {
  if (Array.isArray(value)) return value.filter((one) => dropIn(one, path)).length > 0;
  const [key = '', ...rest] = path;
  if (!isRecord(value) || !Object.hasOwn(value, key)) return false;
  return rest.length === 0 ? Reflect.deleteProperty(value, key) : dropIn(value[key], rest);
}
