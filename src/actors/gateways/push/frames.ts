/**
 * The `halo.kill-list.v1` WebSocket protocol, in JSON text frames. The server sends the whole kill
 * list as `snapshot` pages, then a `delta` for each change, and periodic `heartbeat` frames. A
 * gateway replies only with `ack`, the version that it has. Pure.
 */

import { parseObject } from '#runtime/json.js';
import type { KillEntry } from '../../kill-list/contract.js';
import { entryOnTheWire } from '../../kill-list/wire-entry.js';
import type { KillListDelta } from './kill-list-mirror.js';

export const SUBPROTOCOL = 'halo.kill-list.v1';

/** WebSocket close codes that the server sends (RFC 6455 §7.4). */
export const CLOSE = {
  /**
   * The client sent an invalid frame, acknowledged an unsent version, or sent too much.
   */
  protocol: 1008,
  /** Reconnect: shutdown, a new epoch, or the client is too far behind. */
  restart: 1012,
  /** This replica has no current list, or is behind the client. Try another one. */
  tryLater: 1013,
  /** The token is no longer valid. */
  revoked: 4403,
  /** The client reads too slowly. */
  slow: 4408,
} as const;
export type CloseCode = (typeof CLOSE)[keyof typeof CLOSE];

/**
 * The most entry bytes in one page. uWebSockets.js copies messages above 16 KB and sends them eight
 * times slower. The remaining kilobyte is for the frame's other fields.
 */
const PAGE_ENTRIES_BYTES_MAX = 15 * 1024;

/** Clients send only acknowledgments, of about 40 bytes. */
export const CLIENT_FRAME_BYTES_MAX = 256;

/** The list at one version, as one or more pages. */
export interface Snapshot {
  readonly version: number;
  readonly pages: readonly Buffer[];
}

/** The whole list in pages, each below 16 KB. Even an empty list has a page. */
export function snapshotOf(
  { epoch, version }: { readonly epoch: string; readonly version: number },
  entries: readonly KillEntry[],
): Snapshot {
  const texts: string[][] = [[]];
  let bytes = 0;
  for (const entry of entries) {
    const text = JSON.stringify(entryOnTheWire(entry));
    const length = Buffer.byteLength(text, 'utf8') + 1;
    if (bytes > 0 && bytes + length > PAGE_ENTRIES_BYTES_MAX) {
      texts.push([]);
      bytes = 0;
    }
    texts.at(-1)?.push(text);
    bytes += length;
  }
  const head = `{"type":"snapshot","epoch":"${epoch}","version":${version},"entries":[`;
  const pages = texts.map((page, index) =>
    Buffer.from(`${head}${page.join(',')}],"more":${index + 1 < texts.length}}`, 'utf8'),
  );
  return { version, pages };
}

export function deltaFrame({ from, version, set, lift }: KillListDelta): Buffer {
  const frame = { type: 'delta', from, version, set: set.map(entryOnTheWire), lift };
  return Buffer.from(JSON.stringify(frame), 'utf8');
}

/**
 * `asOfMs` is the storage time at which `version` was last confirmed. `ageMs` is the time since, so
 * that clients need no synchronized clock.
 */
export function heartbeatFrame(version: number, asOfMs: number, ageMs: number): Buffer {
  const asOf = new Date(asOfMs).toISOString();
  const frame = { type: 'heartbeat', version, asOf, ageMs: Math.round(ageMs) };
  return Buffer.from(JSON.stringify(frame), 'utf8');
}

export function acknowledgedVersion(frame: Buffer, isBinary: boolean): number | undefined {
  if (isBinary || frame.byteLength > CLIENT_FRAME_BYTES_MAX) return undefined;
  const { type, version } = parseObject(frame.toString('utf8')) ?? {};
  if (type !== 'ack' || !Number.isSafeInteger(version) || (version as number) < 0) return undefined;
  return version as number;
}

/** Parses `<epoch>.<version>`. Undefined if it is malformed. */
export function parseSince(text: string): { epoch: string; version: number } | undefined {
  const found = /^([0-9a-f]{16})\.(0|[1-9][0-9]{0,14})$/.exec(text);
  return found ? { epoch: found[1] as string, version: Number(found[2]) } : undefined;
}

export function requestsSubprotocol(header: string): boolean {
  return header.split(',').some((name) => name.trim() === SUBPROTOCOL);
}

/** A close reason with the reconnect delay. Reasons are limited to 123 bytes. */
export function retryReason(retryAfterMs: number): string {
  return JSON.stringify({ retryAfterMs: Math.round(retryAfterMs) });
}
