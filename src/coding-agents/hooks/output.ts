/** The format of a hook's standard output that Claude Code and Codex both read. */

export function decisionOutput(decision: 'ask' | 'deny', reason: string): string {
  const hookSpecificOutput = {
    hookEventName: 'PreToolUse',
    permissionDecision: decision,
    permissionDecisionReason: reason,
  };
  return jsonLine({ hookSpecificOutput });
}

export function noticeOutput(text: string): string {
  return jsonLine({ systemMessage: text });
}

/** Only ASCII, because PowerShell can convert a program's output to the console's code page. */
function jsonLine(value: object): string {
  const escaped = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return `${JSON.stringify(value).replace(/[\u0080-\uffff]/g, escaped)}\n`;
}
