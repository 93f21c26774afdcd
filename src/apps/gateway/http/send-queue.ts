/**
 * Finds out whether the kernel still holds bytes that were written to a TCP connection, for
 * `upload-watch.ts`. The send buffer takes megabytes, so a completed write does not prove that a
 * request has left. Node has no API for this, so it reads Linux's tables in `/proc/net`.
 */
import { readFile } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { systemClock } from '#runtime/time/clock.js';

/** Reading a table takes milliseconds, so connections share one read within this time. */
const SHARED_MS = 1_000;
/** Linux's columns: the local and the remote port, the state "established", and `tx_queue`. */
const WAITING_ROW = /:([\dA-F]{4}) [\dA-F]+:([\dA-F]{4}) 01 (?!0{8})/g;

const tables = new Map<string, { readonly atMs: number; readonly ports: Promise<Set<string>> }>();

/**
 * Resolves with whether bytes are queued; false if the system does not report it. Never rejects.
 */
export async function hasUnsentBytes(socket: Socket): Promise<boolean> {
  const { localPort, remotePort, remoteFamily } = socket;
  const path = remoteFamily === 'IPv6' ? '/proc/net/tcp6' : '/proc/net/tcp';
  const atMs = systemClock.monotonicMs();
  let table = tables.get(path);
  if (table === undefined || atMs - table.atMs >= SHARED_MS) {
    table = { atMs, ports: waitingPorts(path) };
    tables.set(path, table);
  }
  return (await table.ports).has(`${localPort} ${remotePort}`);
}

async function waitingPorts(path: string): Promise<Set<string>> {
  const text = await readFile(path, 'latin1').catch(() => '');
  const pairs = [...text.matchAll(WAITING_ROW)].map(
    ([, local = '', remote = '']) => `${Number.parseInt(local, 16)} ${Number.parseInt(remote, 16)}`,
  );
  return new Set(pairs);
}
