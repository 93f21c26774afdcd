/** Reads the `@message` of each rule from a policy that was valid, without a Cedar engine. */
import type { PolicyFile } from './validation/issue.js';
import { messageLine } from './validation/security-checks.js';

/** Strings and comments are matched whole, so that their content has no meaning. */
const TOKEN = /@\s*(\w+)\s*\(\s*"((?:[^"\\]|\\.)*)"|"(?:[^"\\]|\\.)*"|\/\/[^\n]*|;/gs;
const ESCAPE = /\\(?:u\{([\da-f]+)\}|x([\da-f]{2})|(.))/gis;

/** Returns the messages by rule ID. */
export function messagesIn(files: readonly PolicyFile[]): Map<string, string> {
  const messages = new Map<string, string>();
  for (const { text } of files.filter(({ name }) => /\.cedar$/i.test(name))) {
    const annotations = new Map<string, string>();
    for (const [token, name, value = ''] of text.matchAll(TOKEN)) {
      if (name !== undefined) annotations.set(name, unescaped(value));
      if (token !== ';') continue;
      const id = annotations.get('id');
      const message = messageLine(annotations.get('message') ?? '');
      if (id !== undefined && message !== '') messages.set(id, message);
      annotations.clear();
    }
  }
  return messages;
}

function unescaped(text: string): string {
  return text.replace(ESCAPE, (_escape, point?: string, byte?: string, letter = '') => {
    const digits = point ?? byte;
    if (digits !== undefined) return String.fromCodePoint(Number.parseInt(digits, 16));
    return 'nrt0'.includes(letter) ? ' ' : letter;
  });
}
