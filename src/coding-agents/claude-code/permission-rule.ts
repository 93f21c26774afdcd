/**
 * Validates a profile's permission rules for Claude Code, such as `Bash(git push *)`. Claude Code
 * skips or never matches a malformed rule, so a mistake would permit what it should deny, and show
 * every user a warning at each start.
 */
import { LINE, type ValueType } from '../profiles/value-types.js';

/** Captures the tool, and the pattern in parentheses. */
const SHAPE = /^(mcp__[\w*-]+|[A-Z*][\w*]*)(?:\((.*[^\\])\))?$/;
/** Tools whose rules take no path. `Read` and `Edit` rules match paths for these tools too. */
const WITHOUT_PATHS = ['Write', 'MultiEdit', 'NotebookEdit', 'Glob'];

function isRule(rule: string): boolean {
  const [, tool, pattern] = SHAPE.exec(rule) ?? [];
  if (tool === undefined) return false;
  if (pattern === undefined) return true;
  if (tool.startsWith('mcp__')) return /^mcp__[\w-]+__[\w-]+$/.test(tool) && /^\w+:./.test(pattern);
  if (tool === 'Read' || tool === 'Edit') return !pattern.includes(':*');
  if (tool === 'Bash') return pattern !== ':*' && !pattern.startsWith('command:');
  if (tool === 'WebFetch') return /^domain:[^/]+$/.test(pattern);
  if (tool === 'WebSearch') return !/[*?]/.test(pattern);
  return !WITHOUT_PATHS.includes(tool);
}

export const PERMISSION_RULE: ValueType = {
  expected:
    'a rule such as WebSearch, Bash(git push *), Read(./.env), Edit(/infra/**), ' +
    'WebFetch(domain:example.com) or mcp__github (only Read and Edit take a path)',
  test: (value) => LINE.test(value) && isRule(String(value)),
};
