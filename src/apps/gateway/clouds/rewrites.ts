/**
 * What each cloud must not receive. The table follows the differences between the requests that
 * Claude Code and Codex send through a gateway and in their own cloud modes. Pure.
 */
import type { Cloud } from './cloud.js';

/** In a flag or a header, a trailing `*` matches any suffix. */
export interface Rewrites {
  /** Flags of `anthropic-beta`, each with the name to send instead. */
  readonly renameBetas?: Readonly<Record<string, string>> | undefined;
  /** Flags to remove from `anthropic-beta`. Dropping takes precedence over renaming. */
  readonly dropBetas?: readonly string[] | undefined;
  /** Body fields to remove, as dotted paths. A path applies to each element of an array. */
  readonly dropFields?: readonly string[] | undefined;
  /** Lowercase. */
  readonly dropHeaders?: readonly string[] | undefined;
}

export interface Adaptation extends Rewrites {
  readonly cloud?: Cloud | undefined;
  /** True applies the cloud's whole table, and false none of it. See `Row.isHarmless`. */
  readonly adapt?: boolean | undefined;
  /** Entries of the cloud's table that do not apply to this provider. */
  readonly keep?: readonly string[] | undefined;
}

/** The kind of request, as far as the table depends on it. */
export interface RequestKind {
  readonly path: string;
  readonly isClaudeCode: boolean;
}

interface Row extends Rewrites {
  readonly clouds: readonly Cloud['type'][];
  readonly applies: (request: RequestKind) => boolean;
  /** It cannot break a request that the cloud accepts, so it applies if `adapt` is not set. */
  readonly isHarmless?: true;
}

const TOOL_SEARCH = { 'advanced-tool-use-2025-11-20': 'tool-search-tool-2025-10-19' };

const TABLE: readonly Row[] = [
  {
    // Claude Code uses the flag only for tool search, and sends these clouds the other one itself.
    clouds: ['bedrock', 'vertex'],
    applies: ({ isClaudeCode }) => isClaudeCode,
    isHarmless: true,
    renameBetas: TOOL_SEARCH,
  },
  {
    clouds: ['bedrock', 'vertex'],
    applies: ({ path }) => path.startsWith('/messages'),
    renameBetas: TOOL_SEARCH,
    dropBetas: ['mid-conversation-tool-changes-*', 'prompt-caching-scope-*', 'redact-thinking-*'],
    dropFields: ['system.cache_control.scope', 'tools.cache_control.scope'],
  },
  {
    // Claude Code works without it. Another program that asks for it may depend on it.
    clouds: ['bedrock', 'vertex'],
    applies: ({ isClaudeCode }) => isClaudeCode,
    dropBetas: ['context-management-*'],
    dropFields: ['context_management'],
  },
  {
    // The one-hour cache needs no flag there.
    clouds: ['bedrock'],
    applies: ({ path }) => path.startsWith('/messages'),
    dropBetas: ['extended-cache-ttl-*'],
  },
  {
    clouds: ['vertex'],
    applies: ({ path }) => path === '/messages/count_tokens',
    dropHeaders: ['anthropic-beta'],
  },
  {
    clouds: ['azure'],
    applies: ({ path }) => path.startsWith('/responses'),
    dropHeaders: ['x-openai-internal-codex-responses-lite'],
  },
];

export type AllRewrites = { readonly [Key in keyof Rewrites]-?: NonNullable<Rewrites[Key]> };

/** The provider's own settings, and the rows for its cloud without what it keeps. */
export function rewritesFor(settings: Adaptation, request: RequestKind): AllRewrites {
  const { cloud, adapt, keep = [], renameBetas: renamed = {} } = settings;
  const rows = rowsOf(cloud).filter((row) => (adapt ?? row.isHarmless) && row.applies(request));
  const isUsed = (entry: string): boolean => !keep.includes(entry);
  const list = (key: Exclude<keyof Rewrites, 'renameBetas'>): string[] => [
    ...rows.flatMap((row) => row[key] ?? []).filter(isUsed),
    ...(settings[key] ?? []),
  ];
  const renames = rows.flatMap((row) => Object.entries(row.renameBetas ?? {}));
  return {
    renameBetas: { ...Object.fromEntries(renames.filter(([flag]) => isUsed(flag))), ...renamed },
    dropBetas: list('dropBetas'),
    dropFields: list('dropFields'),
    dropHeaders: list('dropHeaders'),
  };
}

/** What `keep` can name. */
export function tableEntries(cloud: Cloud | undefined): string[] {
  const entries = rowsOf(cloud).flatMap((row) => [
    ...Object.keys(row.renameBetas ?? {}),
    ...(row.dropBetas ?? []),
    ...(row.dropFields ?? []),
    ...(row.dropHeaders ?? []),
  ]);
  return [...new Set(entries)];
}

export function isListed(entries: readonly string[], name: string): boolean {
  return entries.some((one) =>
    one.endsWith('*') ? name.startsWith(one.slice(0, -1)) : name === one,
  );
}

function rowsOf(cloud: Cloud | undefined): Row[] {
  return TABLE.filter(({ clouds }) => cloud !== undefined && clouds.includes(cloud.type));
}
