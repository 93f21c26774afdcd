/** Reads the `WWW-Authenticate` header of an MCP server's 401 (RFC 6750 §3). */

/**
 * Matches one parameter. It consumes quoted values whole, so that text in `error_description` is
 * never taken for a parameter.
 */
const PARAMETER = /(?<![\w-])([\w-]+) ?= ?(?:"((?:[^"\\]|\\.)*)"|([^\s,"]+))/g;

export function parameterOf(challenge: string, name: string): string | undefined {
  for (const [, found = '', quoted, bare] of challenge.matchAll(PARAMETER)) {
    if (found.toLowerCase() === name) return quoted ?? bare;
  }
  return undefined;
}
