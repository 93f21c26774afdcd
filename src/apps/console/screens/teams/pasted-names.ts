/** Extracts user names from text that was pasted into a team's form. */

import { distinct } from '../../components/list-field.js';

/**
 * Matches a mail recipient, such as `Ann Lee <ann@example.com>`, with commas only within quotes.
 */
const RECIPIENT = /(?:"[^"]*"\s*|[^,;\t<>"]*)<([^<>]*@[^<>]*)>/g;

/** Invisible characters that chats and web pages add, and that the policy's files reject. */
const INVISIBLE = /[\u00ad\u200b\u200e\u200f\u202a-\u202e\u2060\ufeff]/g;

function namesInLine(line: string): string[] {
  // Outlook separates recipients with semicolons, and leaves `Lee, Ann` without quotes.
  const recipients = line.split(';').map((one) => one.replace(/^[^@"<]*(?=<)/, ''));
  const parts = recipients.flatMap((one) => one.replace(RECIPIENT, '$1').split(/[,\t]/));
  return parts.flatMap((part) => {
    const words = part.trim().split(/\s+/);
    return words.every((word) => word.includes('@')) ? words : part;
  });
}

/**
 * The user names in a list from an email, a spreadsheet or a chat. A line that is one of `kept`
 * stays whole, so that opening a form and saving it changes no name.
 */
export function pastedNames(text = '', kept: readonly string[] = []): string[] {
  const lines = distinct(text.replace(INVISIBLE, '').split('\n'));
  return distinct(lines.flatMap((line) => (kept.includes(line) ? line : namesInLine(line))));
}
