/** Reads the TAP output of a job, in which each test file is a subtest. */

const SUBTEST = /^( *)# Subtest\b/;
const RESULT = /^( *)(ok|not ok) \d+/;
/** A line that reports nothing about a test: the version, a plan, or the totals. */
const BOOKKEEPING = /^ *(TAP version \d+|1\.\.\d+|# \{ total: .*|# time=.*|)$/;
/** A line, with the diagnostic block that may follow it. That block may quote any text. */
const ENTRY = /^.*(\n( +)---\n[\s\S]*?\n\2\.\.\.$)?/gm;

/** Removes passed assertions and subtests. What it does not recognize stays. */
export function withoutPassed(tap: string): string {
  const kept: string[] = [];
  /** By indentation, the index in `kept` at which an unfinished subtest starts. */
  const starts = new Map<string, number>();
  for (const [entry] of tap.matchAll(ENTRY)) {
    const [, subtestIndent] = SUBTEST.exec(entry) ?? [];
    if (subtestIndent !== undefined) starts.set(subtestIndent, kept.length);
    const [, indent = '', result] = RESULT.exec(entry) ?? [];
    if (result === undefined) {
      if (!BOOKKEEPING.test(entry)) kept.push(entry);
      continue;
    }
    const start = starts.get(indent) ?? kept.length;
    starts.delete(indent);
    if (result === 'ok') kept.length = start;
    // The result of a subtest adds nothing to the failures that it contains.
    else if (!kept.slice(start).some((one) => RESULT.test(one))) kept.push(entry);
  }
  return kept.join('\n');
}

function outputOf(file: string, tap: string): string {
  return tap.split(/^# Subtest: /m).find((part) => part.startsWith(`${file}\n`)) ?? '';
}

/** The first seed that a file printed outside its passed tests. */
export function seedOf(file: string, tap: string): string | undefined {
  return /^ *# (?:seeds? |SEED=)(\d+)/m.exec(outputOf(file, withoutPassed(tap)))?.[1];
}

/** The distinct reasons for which a file skipped tests. */
export function skipReasonsOf(file: string, tap: string): string[] {
  const skips = outputOf(file, tap).matchAll(/^ *ok \d+.* # SKIP (.+)$/gm);
  return [...new Set([...skips].map(([, reason = '']) => reason))];
}
