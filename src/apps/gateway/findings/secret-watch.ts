/**
 * Looks for secrets in the calls of callers from whom none are hidden, such as API keys.
 *
 * Clients resend the whole conversation with each call. To avoid scanning it again, the last turn
 * (the client's input between two outputs of the model) of a conversation without secrets gets a
 * mark, keyed by its position and checked by its content. The next call is scanned only after that
 * mark. A conversation with a secret is scanned whole, because its history can go to another
 * provider later, which is a new leak.
 *
 * Marks do not use tool call IDs, because those repeat, and users' messages have none.
 */

import { crc32 } from 'node:zlib';
import { RecentMap } from '#runtime/collections/recent-map.js';
import { findCredentials } from '#secrets/credentials.js';
import type { JsonObject } from '../http/json-object.js';
import { type ScannedBody, type ScanOptions, scanBody, TEXT_LENGTH_MAX } from './scan-body.js';
import { contextOf, type Input, isToolResult, type Turn, turnsOf } from './turns.js';

/** The marks take about 5 MB when full. */
const MARKS_KEPT = 20_000;

export class SecretWatch {
  /** By conversation and position, the checksum of a turn up to which there is no secret. */
  private readonly marks = new RecentMap<string, number>(MARKS_KEPT);

  /** `conversation` names the caller and its session. */
  scan(conversation: string, body: JsonObject, options: ScanOptions): ScannedBody {
    const turns = turnsOf(body);
    const keyOf = ({ offset }: Turn): string => `${conversation} ${offset}`;
    const markedAt = turns.findLastIndex((turn) => {
      const mark = this.marks.get(keyOf(turn));
      return mark !== undefined && mark === checksumOf(turn);
    });
    const added = turns.slice(markedAt + 1).flatMap(({ inputs }) => inputs);
    // The instructions and settings can change at any call, so they have no mark.
    const unscanned: Input[] = options.skipsUserText
      ? added.filter(isToolResult)
      : [...added, ...contextOf(body)];
    const scanned = unscanned.reduce((sum, { text }) => sum + text.length, 0);
    const hasSecret = ({ text }: Input) => findCredentials(text, 1, options.formats).length > 0;
    if (scanned > TEXT_LENGTH_MAX || unscanned.some(hasSecret)) return scanBody(body, options);
    const last = turns.at(-1);
    if (last !== undefined) this.marks.set(keyOf(last), checksumOf(last));
    return { bytes: body.bytes, secrets: [], scanned, skipped: 0 };
  }
}

/**
 * Returns a turn's CRC. It only tells one caller's turns apart, so it need not resist an attack.
 */
function checksumOf({ inputs }: Turn): number {
  return inputs.reduce((sum, { text }) => crc32(text, sum), 0);
}
