/**
 * Constants of the catalog, in which each gateway publishes its models and MCP servers to Halos.
 */

/**
 * A model name's date or `-latest`, such as `-20250929`, `@20250929`, `-2024-08-06` and `-0613`.
 */
export const ALIAS_SUFFIX = /(?:[-@]20\d{6}|-20\d\d-\d\d-\d\d|-(?:0[1-9]|1[0-2])[0-3]\d|-latest)$/;

/** The kinds of kill target that are not callers. The reason for such a kill is always shown. */
export const RESOURCE_KINDS: ReadonlySet<string> = new Set([
  'model',
  'provider',
  'mcp-server',
  'tool',
  'host',
]);

/** The limits of `PUT /api/v1/catalog`. */
export const CATALOG_LIMITS = { models: 1_000, mcp: 200, tools: 32, problem: 1_000 } as const;

/** Prices change every few days, so a source without a change for this long has stopped. */
export const PRICES_OUTDATED_WEEKS = 6;

/** The limits of `PUT /api/v1/catalog/status`, which keep a process's report to a few pages. */
export const STATUS_LIMITS = { skipped: 20, reason: 300, estimated: 50, rejected: 200 } as const;
