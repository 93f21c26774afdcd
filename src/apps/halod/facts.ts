/**
 * Collects the facts that a device reports, from which the server evaluates its posture. Some are
 * built in, such as the OS version. Other tools add theirs as JSON files in `facts.d`.
 */

import { readdirSync, readFileSync, statSync } from 'node:fs';
import { release } from 'node:os';
import { join } from 'node:path';
import { hasCode, whyUnreadable } from '#command-line/files/private-file.js';
import { fromJson, isRecord } from '#runtime/json.js';
import { decodeText } from '#runtime/text/decode-text.js';

export type Facts = Readonly<Record<string, string | number | boolean | null>>;

const PLATFORMS: Readonly<Record<string, string>> = { darwin: 'macos', win32: 'windows' };

/** The platform under the name that the console and posture rules use. */
export const PLATFORM = PLATFORMS[process.platform] ?? process.platform;

/** The server's limits. A file that would exceed them is skipped, so the report still counts. */
const FACTS_MAX = 64;
const REPORT_BYTES_MAX = 4_096;
/** Reserved for the report's `kind` and `at` fields. */
const ENVELOPE_BYTES = 64;
/** The largest fact file. It is far above the report limit, to allow for UTF-16 and indentation. */
const FILE_BYTES_MAX = 65_536;
const FACT_NAME = /^(?! )[^\p{C}\p{Zl}\p{Zp}]{1,64}(?<! )$/u;

/** Merges the files in the order of their names, so that a later one overrides an earlier one. */
export function collectFacts(
  directory: string,
  version: string,
): { readonly facts: Facts; readonly warnings: readonly string[] } {
  const builtIn = { os: PLATFORM, ...systemVersion(), arch: process.arch, halodVersion: version };
  const warnings: string[] = [];
  let facts: Facts = builtIn;
  for (const name of factFiles(directory, warnings)) {
    const path = join(directory, name);
    let bytes: Buffer = Buffer.alloc(0);
    try {
      bytes = readFactFile(path);
      facts = withinLimits({ ...facts, ...parseFacts(bytes, builtIn) });
    } catch (error) {
      warnings.push(`skipped ${path}: ${whyUnreadable(error)}`);
      facts = { ...withoutNamedIn(bytes, facts), ...builtIn };
    }
  }
  return { facts, warnings };
}

/** Drops the facts that a skipped file names, so that an earlier value cannot satisfy a rule. */
function withoutNamedIn(bytes: Buffer, facts: Facts): Facts {
  let text = bytes.toString();
  try {
    text = decodeText(bytes);
    text = JSON.stringify(fromJson(text));
  } catch {
    // Falls back to searching the raw text for the names.
  }
  text = text.replace(/(["'])\s+:/g, '$1:');
  const isNamed = (name: string): boolean =>
    text.includes(`${JSON.stringify(name)}:`) || text.includes(`'${name}':`);
  return Object.fromEntries(Object.entries(facts).filter(([name]) => !isNamed(name)));
}

/**
 * Lists the JSON files. Editors and atomic writers leave hidden files and other extensions behind.
 */
function factFiles(directory: string, warnings: string[]): string[] {
  try {
    const names = readdirSync(directory).filter((name) => !name.startsWith('.'));
    for (const name of names.filter((one) => /\.(json\.txt|ya?ml)$/i.test(one))) {
      warnings.push(`skipped ${join(directory, name)}: use JSON, in a file that ends in .json`);
    }
    return names.filter((name) => /\.json$/i.test(name)).sort();
  } catch (error) {
    if (!hasCode(error, 'ENOENT')) warnings.push(`skipped ${directory}: ${whyUnreadable(error)}`);
    return [];
  }
}

function readFactFile(path: string): Buffer {
  const file = statSync(path);
  // Reading a named pipe would block the daemon.
  if (!file.isFile()) throw new Error('it is not a regular file');
  if (file.size > FILE_BYTES_MAX) throw new Error('it is larger than 64 KB');
  return readFileSync(path);
}

function parseFacts(bytes: Buffer, builtIn: Facts): Facts {
  const facts = parseObject(decodeText(bytes));
  for (const [name, value] of Object.entries(facts)) {
    const shown = JSON.stringify(name.slice(0, 64));
    if (!FACT_NAME.test(name)) throw new Error(`${shown} is not a valid fact name`);
    if (Object.hasOwn(builtIn, name)) throw new Error(`${shown} is a built-in fact`);
    const isScalar = typeof value === 'number' ? Number.isFinite(value) : typeof value !== 'object';
    if (!isScalar && value !== null) {
      throw new Error(`${shown} must be a string, a number, true or false`);
    }
  }
  return facts as Facts;
}

function parseObject(text: string): object {
  if (text.trim() === '') throw new Error('it is empty');
  let value: unknown;
  try {
    value = fromJson(text);
  } catch (error) {
    // The parser's message can quote the file, so only its position is passed on.
    const [, position] = /position (\d+)/.exec((error as Error).message) ?? [];
    const line = text.slice(0, Number(position)).split('\n').length;
    throw new Error(`it is not valid JSON${position === undefined ? '' : ` (line ${line})`}`);
  }
  if (isRecord(value)) return value;
  throw new Error('it must contain one JSON object');
}

function withinLimits(facts: Facts): Facts {
  if (Object.keys(facts).length > FACTS_MAX) {
    throw new Error(`the report would exceed ${FACTS_MAX} facts`);
  }
  if (Buffer.byteLength(JSON.stringify(facts)) + ENVELOPE_BYTES > REPORT_BYTES_MAX) {
    throw new Error('the report would exceed 4 KB');
  }
  return facts;
}

/**
 * Returns the OS version that users know, such as 24.04 or 15.2. On Windows, it is the kernel's.
 */
function systemVersion(): Facts {
  if (PLATFORM === 'macos') {
    const list = textOf('/System/Library/CoreServices/SystemVersion.plist');
    const [, osVersion] = /<key>ProductVersion<\/key>\s*<string>([^<]+)/.exec(list) ?? [];
    return osVersion === undefined ? {} : { osVersion };
  }
  if (PLATFORM !== 'linux') return { osVersion: release() };
  const text = textOf('/etc/os-release') || textOf('/usr/lib/os-release');
  const field = (name: string): string | undefined =>
    new RegExp(`^${name}=["']?([\\w.-]+)`, 'm').exec(text)?.[1];
  return { osVersion: field('VERSION_ID') ?? release(), osDistribution: field('ID') ?? 'linux' };
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
