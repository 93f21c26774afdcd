/**
 * Which names denote the same model or MCP tool. Use this only to restrict, or to recognize a name:
 * two different things can share a spelling, so a match must never grant anything.
 */

/** What precedes the model in a Bedrock ARN, a Vertex resource name or an Azure URL path. */
const RESOURCE_PATH = /^(?:arn:[^/]*\/|(?:.*\/)?(?:models|deployments)\/)/;
/** The prefixes of model routers, as in `bedrock/` and `openrouter/anthropic/`. */
const ROUTER =
  /^(?:(?:anthropic|azure|azure_ai|bedrock|converse|gemini|google|openai|openrouter|vertex_ai)\/)+/;
/** Bedrock's optional region and its vendor, as in `us.anthropic.`. */
const BEDROCK_VENDOR =
  /^(?:[a-z-]{2,8}\.)?(?:ai21|amazon|anthropic|cohere|google|meta|mistral|openai|qwen|writer)\./;
/** `-v1:0`, `-1:0` or `-v1`, with any context size. Later versions count only after a date. */
const BEDROCK_VERSION = /(?:-v1(?::\d+)?|-1:\d+|(?<=\d{8})-v\d+(?::\d+)?)(?::\d+k)?$/;
/** `-20250929`, `-v2@20241022`, `-2024-08-06`, `-0613` or `-001`. */
const SNAPSHOT =
  /(?:-|(?:-v\d)?@)(20\d{6}|20\d\d-\d\d-\d\d|(?:0[1-9]|1[0-2])[0-3]\d|00\d)$|[-@]latest$|@default$/;
/** No provider has longer names, and the limit bounds the cost of the patterns. */
const NAME_LENGTH_MAX = 2_048;

export interface ModelName {
  /** The same for all names and snapshots of a model, such as `claude-opus-4`. */
  readonly key: string;
  /** The digits of its date or revision, if the name has one. */
  readonly snapshot: string | undefined;
}

export function parseModelName(name: string): ModelName {
  if (name.length > NAME_LENGTH_MAX) return { key: name, snapshot: undefined };
  // Claude Code appends `[1m]` to select the long context window.
  const plain = name.toLowerCase().replace(/\[\d+[km]\]$/, '');
  const id = plain.replace(ROUTER, '').replace(RESOURCE_PATH, '');
  const own = BEDROCK_VENDOR.test(id)
    ? id.replace(BEDROCK_VENDOR, '').replace(BEDROCK_VERSION, '')
    : id;
  const dated = SNAPSHOT.exec(own);
  const key = own
    .slice(0, dated?.index)
    .replace(/(?<=\d)\.(?=\d)/g, '-')
    .replace(/^gpt-35-/, 'gpt-3-5-')
    .replace(/(?<=\d)-0$/, '');
  return { key: key || name, snapshot: dated?.[1]?.replaceAll('-', '') };
}

/** A name without a date can stand for any snapshot, but two snapshots are different models. */
export function isSameModel(one: string, other: string): boolean {
  const first = parseModelName(one);
  const second = parseModelName(other);
  if (first.key !== second.key) return false;
  return !first.snapshot || !second.snapshot || first.snapshot === second.snapshot;
}

/** The same for each client's spelling of an MCP server's name. */
export function serverKey(name: string): string {
  return name.replace(/\W/gu, '_');
}

/**
 * The same for each client's spelling of `SERVER/TOOL`. Clients join the two with `__`, which
 * either can also contain, so the key does not keep them apart.
 */
export function toolKey(id: string): string {
  return serverKey(id.replace('/', '__'));
}

export function isSameTool(one: string, other: string): boolean {
  return toolKey(one) === toolKey(other);
}
