/**
 * Measures the gateway's scan for secrets: its CPU time per call of the `conversation` profile, and
 * its alarms in the text files below some directories. It prints no secret.
 *
 * Usage: node dist/load/accidents/secrets.js [DIRECTORY...]
 */
import { lstatSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { SecretWatch } from '#apps/gateway/findings/secret-watch.js';
import { JsonObject } from '#apps/gateway/http/json-object.js';
import { findCredentials } from '#secrets/credentials.js';
import { requestTails } from '../data/conversation.js';

const TEXT_FILE = /\.(?:[cm]?[jt]s|py|pm|go|h|sh|md|rst|txt|json|ya?ml|toml|conf|html|xml)$/;
/** A tool returns no larger file. */
const FILE_BYTES_MAX = 256 * 1024;
const SESSIONS = 300;

/** Each session's first call has a whole history to scan, as after a gateway's restart. */
function microsecondsPerCall(): { first: number; later: number } {
  const head = Buffer.from('{"messages":[{"role":"user","content":"Fix the order."}');
  const bodies = requestTails({ messages: 161, screenshots: 0 }).map(
    (tail) => new JsonObject(Buffer.concat([head, tail])),
  );
  const watch = new SecretWatch();
  const [first = 0, ...later] = bodies.map((body) => {
    const start = process.cpuUsage();
    for (let session = 0; session < SESSIONS; session += 1) {
      watch.scan(`${session}`, body, {});
    }
    const { user, system } = process.cpuUsage(start);
    return (user + system) / SESSIONS;
  });
  return { first, later: later.reduce((sum, one) => sum + one) / later.length };
}

function reportAlarms(directories: readonly string[]): void {
  const values = new Set<string>();
  let bytes = 0;
  const paths = directories.flatMap((directory) =>
    readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) =>
      join(directory, name),
    ),
  );
  for (const path of paths.filter((one) => TEXT_FILE.test(one))) {
    const stats = lstatSync(path);
    if (!stats.isFile() || stats.size > FILE_BYTES_MAX) continue;
    bytes += stats.size;
    for (const { kind, value } of findCredentials(readFileSync(path, 'latin1'), Infinity)) {
      if (!values.has(value)) console.log(`${kind}: ${path}`);
      values.add(value);
    }
  }
  console.log(`${values.size} different alarms in ${(bytes / 1e6).toFixed(0)} MB`);
}

// The first round warms up the compiler.
microsecondsPerCall();
const { first, later } = microsecondsPerCall();
console.log(`CPU time: ${first.toFixed(0)} µs for a whole history, ${later.toFixed(0)} µs later`);
reportAlarms(process.argv.slice(2));
