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
/**
 * Bedrock's version: `-v1:0`, `-1:0` or `-v1`, with any context size. Later versions count only
 * after a date.
 */
const BEDROCK_VERSION = /(?:-v1(?::\d+)?|-1:\d+|(?<=\d{8})-v\d+(?::\d+)?)(?::\d+k)?$/;
/** A snapshot's suffix: `-20250929`, `-v2@20241022`, `-2024-08-06`, `-0613` or `-001`. */
const SNAPSHOT =
  /(?:-|(?:-v\d)?@)(20\d{6}|20\d\d-\d\d-\d\d|(?:0[1-9]|1[0-2])[0-3]\d|00\d)$|[-@]latest$|@default$/;
/** Anthropic also serves `claude-opus-4` as `claude-4-opus`, in the word order of version 3. */
const VERSION_FIRST = /^claude-([4-9](?:-\d)?)-(haiku|opus|sonnet)$/;
/** The suffix that Codex appends to the names of servers or tools whose spellings collide. */
const COLLISION_SUFFIX = /_[0-9a-f]{12}(?=__|$)/g;
/** Codex cuts a name such as `mcp__ops__deploy` that exceeds this, and appends the same suffix. */
const CODEX_LENGTH_MAX = 64 - 'mcp__'.length;
/** Real names contain `__` once or twice. */
const SPLITS_MAX = 8;
/** No provider has longer names, and the limit bounds the cost of the patterns. */
const NAME_LENGTH_MAX = 2_048;

export interface ModelName {
  /** The same for all names and snapshots of a model, such as `claude-opus-4`. */
  readonly key: string;
  /** The digits of its date or revision, if the name has one. */
  readonly snapshot: string | undefined;
}

/** Returns a model's name in lower case, without what a cloud, a router or a client adds. */
export function withoutPrefix(name: string): string {
  if (name.length > NAME_LENGTH_MAX) return name;
  // Claude Code appends `[1m]` to select the long context window.
  const plain = name.toLowerCase().replace(/\[\d+[km]\]$/, '');
  const id = plain.replace(ROUTER, '').replace(RESOURCE_PATH, '');
  return BEDROCK_VENDOR.test(id) ? id.replace(BEDROCK_VENDOR, '').replace(BEDROCK_VERSION, '') : id;
}

/** A name as it is written, without a prefix, and also without a date. */
export function spellingsOf(name: string): string[] {
  const own = withoutPrefix(name);
  // Other makers write versions with dots, and the key's spelling would defeat a rule's exception.
  const undated = own.startsWith('claude-') ? parseModelName(name).key : own.replace(SNAPSHOT, '');
  return [name, own, undated || name];
}

export function parseModelName(name: string): ModelName {
  if (name.length > NAME_LENGTH_MAX) return { key: name, snapshot: undefined };
  const own = withoutPrefix(name);
  const dated = SNAPSHOT.exec(own);
  const key = own
    .slice(0, dated?.index)
    .replace(/(?<=\d)\.(?=\d)/g, '-')
    .replace(VERSION_FIRST, 'claude-$2-$1')
    .replace(/^gpt-35-/, 'gpt-3-5-')
    .replace(/(?<=\d)-0$/, '');
  return { key: key || name, snapshot: dated?.[1]?.replaceAll('-', '') };
}

/**
 * Whether two names can denote one model. A name without a date can stand for any snapshot, but two
 * snapshots are different models.
 */
export function isSameModel(one: string, other: string): boolean {
  const first = parseModelName(one);
  const second = parseModelName(other);
  if (first.key !== second.key) return false;
  return !first.snapshot || !second.snapshot || first.snapshot === second.snapshot;
}

/**
 * The names of one call, without an undated name if another one specifies its snapshot. Rules on
 * the undated name still match, but rules on other snapshots do not.
 */
export function mostSpecific(names: readonly string[]): string[] {
  const parsed = [...new Set(names)].map((name) => ({ name, ...parseModelName(name) }));
  const dated = new Set(parsed.filter(({ snapshot }) => snapshot).map(({ key }) => key));
  return parsed.filter(({ key, snapshot }) => snapshot || !dated.has(key)).map(({ name }) => name);
}

/** Returns a key that is the same for each client's spelling of an MCP server's name. */
export function serverKey(name: string): string {
  return name.replace(/\W/gu, '_').replace(COLLISION_SUFFIX, '');
}

/**
 * Returns a key that is the same for each client's spelling of `SERVER/TOOL`. Clients join the two
 * with `__`, which either can also contain, so the key does not keep them apart.
 */
export function toolKey(id: string): string {
  return serverKey(id.replace('/', '__'));
}

/** Returns `ops/deploy` for a coding agent's `mcp__ops__deploy`. Undefined for any other name. */
export function mcpToolId(name: string): string | undefined {
  const [, server, tool] = /^mcp__(.+?)__(.+)$/s.exec(name) ?? [];
  return server === undefined ? undefined : `${server}/${tool}`;
}

/**
 * Returns `ops` for `mcp__ops` or `mcp__ops__*`, by which a coding agent means all tools of a
 * server.
 */
export function mcpServerId(name: string): string | undefined {
  return /^mcp__((?:(?!__).)+)(?:__\*?)?$/s.exec(name)?.[1];
}

export function isSameTool(one: string, other: string): boolean {
  return toolKey(one) === toolKey(other);
}

/** Whether Codex may have cut off the end of this tool's name. */
function isTruncated(id: string): boolean {
  return id.replace('/', '__').length >= CODEX_LENGTH_MAX && /_[0-9a-f]{12}$/.test(id);
}

/** Each way to read a tool's ID: a client reports `a__b/c` as `a/b__c`. Its own comes first. */
export function toolSplits(id: string): { server: string; tool: string }[] {
  const slash = id.indexOf('/');
  const joined = id.replace('/', '__');
  const splits = [];
  for (let at = slash; at > 0 && splits.length < SPLITS_MAX; at = joined.indexOf('__', at + 1)) {
    splits.push({ server: joined.slice(0, at), tool: joined.slice(at + 2) });
  }
  return splits;
}

/** `kind` is that of a kill, such as `model`. */
interface Target {
  readonly kind: string;
  readonly id: string;
}

const KEYS = new Map<string, (id: string) => string>([
  ['model', (id) => parseModelName(id).key],
  ['tool', toolKey],
  ['mcp-server', serverKey],
]);

/** Returns a key that is the same for all names of a target, and for all snapshots of a model. */
export function aliasKey({ kind, id }: Target): string {
  return `${kind}/${KEYS.get(kind)?.(id) ?? id}`;
}

export function hasAliases(kind: string): boolean {
  return KEYS.has(kind);
}

/** Finds models, tools and MCP servers by any of their names. It omits other kinds. */
export class AliasIndex<Item extends Target> {
  private readonly byKey = new Map<string, Item[]>();
  /** The tools whose names Codex truncates. */
  private readonly long: { readonly key: string; readonly item: Item }[] = [];

  constructor(items: Iterable<Item>) {
    for (const item of items) {
      if (!hasAliases(item.kind)) continue;
      const key = aliasKey(item);
      if (!this.byKey.get(key)?.push(item)) this.byKey.set(key, [item]);
      if (item.kind === 'tool' && toolKey(item.id).length > CODEX_LENGTH_MAX) {
        this.long.push({ key, item });
      }
    }
  }

  find(kind: string, id: string): readonly Item[] {
    if (this.byKey.size === 0) return [];
    const key = aliasKey({ kind, id });
    const found = this.byKey.get(key) ?? [];
    if (kind === 'model') return found.filter((item) => isSameModel(item.id, id));
    if (kind !== 'tool' || !isTruncated(id)) return found;
    const longer = this.long.filter((one) => one.key !== key && one.key.startsWith(key));
    return [...found, ...longer.map(({ item }) => item)];
  }
}
