/** The format of a hook's standard output that Claude Code and Codex both read. */

export function decisionOutput(decision: 'ask' | 'deny', reason: string): string {
  const hookSpecificOutput = {
    hookEventName: 'PreToolUse',
    permissionDecision: decision,
    permissionDecisionReason: reason,
  };
  return `${JSON.stringify({ hookSpecificOutput })}\n`;
}

export function noticeOutput(text: string): string {
  return `${JSON.stringify({ systemMessage: text })}\n`;
}
