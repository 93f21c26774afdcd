/** The actions with which a gateway asks about an MCP server. */

export const TOOL_ACTION = 'tool:call';
/** Covers every message other than a tool call. */
export const USE_ACTION = 'mcp:use';
