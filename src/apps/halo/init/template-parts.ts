/**
 * For `halo init --check`: finds the parts of a template, such as variables, keys and rules, that a
 * setup's own version of the file lacks. There is one function per file format. Values are the
 * user's choice and are never compared. A part's reason is its comment in the template.
 */

import { isMap, isScalar, isSeq, type Node, parseDocument } from 'yaml';
import { isRecord } from '#runtime/json.js';
import { changesSince, revisionOf } from './rule-revisions.js';

export interface MissingPart {
  /** A variable, a path of YAML keys, a rule's ID, or else the line itself. */
  readonly key: string;
  /** The template's line. */
  readonly line: string;
  /** Why the part is needed. It can have several lines. */
  readonly reason: string;
}

const COMMENT = /^\s*(?:#|\/\/) ?(.*)$/;
const TRAILING_COMMENT = /\s+# (.*)$/;
/** A setting that is commented out, which explains nothing. */
const EXAMPLE = /^(\s*- |HALO_\w+=|@id|forbid )/;
/** A rule's revision comment, which is left out of the reason for adding that rule. */
const REVISION_LINE = /(^|\n)Revision \d+$/;
const ASSIGNMENT = /^\s*(?:export\s+)?([A-Za-z_]\w*)=/;
const RULE_ID = /^\s*@id\(\s*"([^"]+)"\s*\)/;
/** An action's declaration in a schema, with its names. */
const ACTION = /^[ \t]*action\s([^{;]*)[^;]*;/gm;
const WORD = /[\w./@-]+/g;
/** Keys that name the entries of a list. Entries without a name are examples. */
const ENTRY_NAMES = new Set(['name', 'agent']);
/** Keys that determine what a budget counts. */
const BUDGET_SCOPE = ['per', 'unit', 'callers', 'models'];
/** Keys that hold the user's own choices, or that have alternatives. */
const CHOICES = new Set([
  'users',
  'groups',
  'everyone',
  'keyFile',
  'provider',
  'providers',
  'user',
]);

/** The comment that a template starts with. */
export function purposeOf(template: string): string {
  const lines = template.trimStart().split('\n');
  const end = lines.findIndex((line) => !COMMENT.test(line));
  return commentAbove(lines, end);
}

function commentAbove(lines: readonly string[], index: number): string {
  const block: string[] = [];
  for (let at = index - 1; at >= 0; at -= 1) {
    const text = COMMENT.exec(lines[at] ?? '')?.[1];
    if (text === undefined) break;
    if (!EXAMPLE.test(text)) block.unshift(text);
  }
  return block.join('\n');
}

function ownComment(lines: readonly string[], index: number): string {
  return TRAILING_COMMENT.exec(lines[index] ?? '')?.[1] ?? commentAbove(lines, index);
}

/** Describes a line. Its reason is its own comment, or else that of its paragraph or its file. */
function partAt(lines: readonly string[], index: number, key: string): MissingPart {
  let reason = ownComment(lines, index);
  for (let at = index - 1; reason === '' && at >= 0 && lines[at] !== ''; at -= 1) {
    reason = commentAbove(lines, at);
  }
  reason = reason.replace(REVISION_LINE, '');
  const line = (lines[index] ?? '').replace(TRAILING_COMMENT, '').trim();
  return { key, line, reason: reason || purposeOf(lines.join('\n')) };
}

function namesIn(text: string, pattern: RegExp): string[] {
  return text.split(/\r?\n/).flatMap((line) => pattern.exec(line)?.[1] ?? []);
}

function missingNames(template: string, existing: string, pattern: RegExp): MissingPart[] {
  const present = new Set(namesIn(existing, pattern));
  const lines = template.split('\n');
  return lines.flatMap((line, index) => {
    const name = pattern.exec(line)?.[1];
    return name === undefined || present.has(name) ? [] : [partAt(lines, index, name)];
  });
}

/** Finds the missing `NAME=value` lines of `server.env` or a systemd unit. */
export function missingAssignments(template: string, existing: string): MissingPart[] {
  return missingNames(template, existing, ASSIGNMENT);
}

/**
 * Finds the missing rules. `existing` is the text of all policy files, because a rule can be in any
 * of them.
 */
export function missingRules(template: string, existing: string): MissingPart[] {
  return missingNames(template, existing, RULE_ID);
}

/** The rules that `existing` has at an earlier revision than the template. */
export function outdatedRules(template: string, existing: string): MissingPart[] {
  const present = revisionsOf(existing);
  return [...revisionsOf(template)].flatMap(([key, current]) => {
    const revision = present.get(key) ?? current;
    if (revision >= current) return [];
    return [{ key, line: key, reason: changesSince(key, revision).join('\n') }];
  });
}

/** Returns the revision of each rule in a policy, by rule ID. */
export function revisionsOf(text: string): Map<string, number> {
  const lines = text.split(/\r?\n/);
  const revisions = new Map<string, number>();
  for (const [index, line] of lines.entries()) {
    const id = RULE_ID.exec(line)?.[1];
    if (id !== undefined) revisions.set(id, revisionOf(id, commentAbove(lines, index).split('\n')));
  }
  return revisions;
}

export function ruleIds(text: string): string[] {
  return namesIn(text, RULE_ID);
}

/**
 * Finds the lines with a word that the setup's file does not have anywhere. It suits any format.
 */
export function missingLines(template: string, existing: string): MissingPart[] {
  const active = existing.split(/\r?\n/).filter((line) => !COMMENT.test(line));
  const present = new Set(active.join('\n').match(WORD));
  const lines = template.split('\n');
  return lines.flatMap((line, index) => {
    const words = COMMENT.test(line) ? [] : (line.match(WORD) ?? []);
    return words.every((word) => present.has(word)) ? [] : [partAt(lines, index, line.trim())];
  });
}

/**
 * Finds a Caddyfile's missing lines, and specifies where each goes, because Caddy rejects a matcher
 * that is defined twice.
 */
export function missingCaddyLines(template: string, existing: string): MissingPart[] {
  const lines = template.split('\n');
  const depthOf = (line: string): number => line.search(/\S/);
  return missingLines(template, existing).map((part) => {
    const at = lines.findIndex((line) => line.trim() === part.key);
    const depth = depthOf(lines[at] ?? '');
    const block = lines.slice(0, at).findLast((line) => line !== '' && depthOf(line) < depth);
    const [matcher = ''] = /^@\w+ /.exec(part.key) ?? [];
    const isDefined =
      matcher !== '' && existing.split('\n').some((one) => one.trim().startsWith(matcher));
    const withPlace = (place: string) => ({ ...part, reason: `${part.reason}\n${place}` });
    if (isDefined) return withPlace(`Replace the line that starts with ${matcher.trim()}.`);
    const parent = block && `the block that starts with: ${block.trim()}`;
    if (!part.key.endsWith('{')) return parent ? withPlace(`Add to ${parent}`) : part;
    const replace = 'This line starts a block. If the file has that block, replace its first line.';
    return withPlace(parent ? `${replace}\nOtherwise, add it to ${parent}` : replace);
  });
}

/** Finds what a Cedar schema lacks. A field of one action does not count for another. */
export function missingDeclarations(template: string, existing: string): MissingPart[] {
  const inActions = [...template.matchAll(ACTION)].flatMap(([declaration, head = '']) => {
    const [name = ''] = head.split(' ');
    const bare = name.replaceAll('"', '');
    const relevant = existing.replace(ACTION, (text, names) => (names.includes(bare) ? text : ''));
    return missingLines(declaration, relevant).map(({ line, reason }) => ({
      key: line.includes(name) ? line : `in action ${name}: ${line}`,
      reason: reason || purposeOf(template),
    }));
  });
  const others = missingLines(template.replace(ACTION, ''), existing);
  return [...others, ...inActions.map((part) => ({ ...part, line: part.key }))];
}

/**
 * Finds a YAML file's missing keys. `existing` is the parsed file. List entries are matched by
 * name.
 */
export function missingKeys(template: string, existing: unknown): MissingPart[] {
  const lines = template.split('\n');
  const indexOf = (node: Node): number => template.slice(0, node.range?.[0]).split('\n').length - 1;
  const inMap = (node: unknown, value: unknown, path: string): MissingPart[] => {
    if (isSeq(node)) return node.items.flatMap((item) => inList(item, value, path));
    if (!isMap(node)) return [];
    return node.items.flatMap(({ key, value: inner }) => {
      if (!isScalar(key)) return [];
      const name = String(key.value);
      const full = path === '' ? name : `${path}.${name}`;
      if (isRecord(value) && Object.hasOwn(value, name)) return inMap(inner, value[name], full);
      if (isEmpty(inner) || CHOICES.has(name)) return [];
      // The keys of a block have lines and comments of their own.
      if (isMap(inner) && !inner.flow) return inMap(inner, undefined, full);
      return [partAt(lines, indexOf(key), full)];
    });
  };
  const inList = (item: unknown, list: unknown, path: string): MissingPart[] => {
    const [first] = isMap(item) ? item.items : [];
    if (!isMap(item) || !isScalar(first?.key) || !isScalar(first.value)) return [];
    const field = String(first.key.value);
    if (!ENTRY_NAMES.has(field)) return [];
    const name = first.value.value;
    const full = `${path}[${String(name)}]`;
    const entry = [list].flat().find((one) => isRecord(one) && one[field] === name);
    if (entry !== undefined) return inMap(item, entry, full);
    if ([list].flat().some((one) => isSameBudget(one, item.toJSON()))) return [];
    // An entry without a comment of its own is an example, such as a team.
    return ownComment(lines, indexOf(item)) === '' ? [] : [partAt(lines, indexOf(item), full)];
  };
  return inMap(parseDocument(template).contents, existing, '');
}

/** Whether a budget counts what the template's does. Its name and amount are the user's choice. */
function isSameBudget(existing: unknown, template: Readonly<Record<string, unknown>>): boolean {
  return (
    'per' in template &&
    isRecord(existing) &&
    BUDGET_SCOPE.every((key) => existing[key] === template[key])
  );
}

function isEmpty(node: unknown): boolean {
  return isSeq(node) ? node.items.length === 0 : isScalar(node) && node.value === null;
}
