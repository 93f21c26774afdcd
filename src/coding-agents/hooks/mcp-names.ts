/**
 * Splits an MCP tool's name into its server and its tool, for agents that join the two with a
 * character that both can contain. The call is then decided under each possible split.
 */
import { UnusableCall } from './actions.js';

/** Real names have a few separators. The limit bounds the actions of a call. */
const NAMES_MAX = 16;

/**
 * Returns each name of the form `mcp__SERVER__TOOL` that `joined` can stand for. If none of
 * `servers` fits, as for a plugin's server, the server's name can end at any separator.
 */
export function mcpNames(joined: string, separator: string, servers: readonly string[]): string[] {
  const prefixOf = (server: string): string => server.replace(/[^\w-]/g, separator) + separator;
  const configured = [...new Set(servers)]
    .filter((server) => joined.startsWith(prefixOf(server)))
    .toSorted((one, other) => other.length - one.length);
  const words = joined.split(separator);
  if (configured.length === 0 && words.length > NAMES_MAX) {
    throw new UnusableCall('its tool belongs to no configured MCP server');
  }
  const candidates =
    configured.length > 0
      ? configured
      : words.slice(1).map((_, at) => words.slice(0, at + 1).join(separator));
  return candidates
    .filter((server) => server !== '' && prefixOf(server).length < joined.length)
    .map((server) => `mcp__${server}__${joined.slice(prefixOf(server).length)}`);
}
