/**
 * Measures the gateway's scan for secrets: its CPU time per call of the `conversation` profile, and
 * its alarms in the text files below some directories. It prints no secret.
 *
 * Usage: node dist/load/accidents/secrets.js [DIRECTORY...]
 */
import { lstatSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CleanTexts } from '#apps/gateway/findings/clean-texts.js';
import { scanBody } from '#apps/gateway/findings/scan-body.js';
import { JsonObject } from '#apps/gateway/http/json-object.js';
import { findCredentials } from '#secrets/credentials.js';
import { requestTails } from '../data/conversation.js';

/** A tool returns no larger file. */
const FILE_BYTES_MAX = 256 * 1024;
const SESSIONS = 300;

/** Each session's first call has a whole history to scan, as after a gateway's restart. */
function microsecondsPerCall(): { first: number; later: number } {
  const head = Buffer.from('{"messages":[{"role":"user","content":"Fix the order."}');
  const bodies = requestTails({ messages: 161, screenshots: 0 }).map(
    (tail) => new JsonObject(Buffer.concat([head, tail])),
  );
  const caches = Array.from({ length: SESSIONS }, () => new CleanTexts());
  const [first = 0, ...later] = bodies.map((body) => {
    const start = process.cpuUsage();
    for (const cache of caches) scanBody(body, { locate: cache.locator() });
    const { user, system } = process.cpuUsage(start);
    return (user + system) / SESSIONS;
  });
  return { first, later: later.reduce((sum, one) => sum + one) / later.length };
}

/** Returns the text files below a directory, but not those that a symbolic link leads to. */
function* textsBelow(directory: string): Generator<{ path: string; text: string }> {
  for (const entry of readdirSync(directory, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (!entry.isFile() || lstatSync(path).size > FILE_BYTES_MAX) continue;
    const text = readFileSync(path, 'latin1');
    if (text !== '' && !text.includes('\0')) yield { path, text };
  }
}

function reportAlarms(directory: string): void {
  let fileCount = 0;
  let flaggedCount = 0;
  for (const { path, text } of textsBelow(directory)) {
    const kinds = new Set(findCredentials(text, Infinity).map(({ kind }) => kind));
    fileCount += 1;
    if (kinds.size === 0) continue;
    flaggedCount += 1;
    console.log(`  ${path}: ${[...kinds].join(', ')}`);
  }
  console.log(`${directory}: ${flaggedCount} of ${fileCount} text files are flagged`);
}

// The first round warms up the compiler.
microsecondsPerCall();
const { first, later } = microsecondsPerCall();
console.log(`CPU time: ${first.toFixed(0)} µs for a whole history, ${later.toFixed(0)} µs later`);
for (const directory of process.argv.slice(2)) reportAlarms(directory);
