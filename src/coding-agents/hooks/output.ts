/** The formats of a hook's standard output. */

/** The format that Claude Code and Codex both read. */
export function decisionOutput(decision: 'ask' | 'deny', reason: string): string {
  const hookSpecificOutput = {
    hookEventName: 'PreToolUse',
    permissionDecision: decision,
    permissionDecisionReason: reason,
  };
  return `${JSON.stringify({ hookSpecificOutput })}\n`;
}

/** The format of Copilot CLI, which the plugin for OpenCode reads too. */
export const FLAT_OUTPUT = {
  decisionOutput: (permissionDecision: 'ask' | 'deny', permissionDecisionReason: string): string =>
    `${JSON.stringify({ permissionDecision, permissionDecisionReason })}\n`,
  progressOutput,
  noticeOutput: progressOutput,
};

function progressOutput(message: string): string {
  return `${JSON.stringify({ type: 'progress', message })}\n`;
}

export function noticeOutput(text: string): string {
  return `${JSON.stringify({ systemMessage: text })}\n`;
}
