/** The last DNS answer for each database host, in shared memory. Only the probe writes it. */
import type { LookupAddress } from 'node:dns';
import { fromJson } from '#runtime/json.js';

export interface DnsAnswer {
  readonly addresses: readonly LookupAddress[];
  /** When it arrived, on the monotonic clock, which all threads share. */
  readonly atMs: number;
}

/** A connection has time to try only a few addresses. */
const ADDRESSES_MAX = 16;
/** Holds the JSON for two hosts, the URL's and the direct URL's, with the longest addresses. */
const TEXT_BYTES = 4_096;
/** Odd while a write is in progress. */
const VERSION = 0;
const LENGTH = 1;
const HEADER_BYTES = 2 * Int32Array.BYTES_PER_ELEMENT;

export const KNOWN_ADDRESSES_BYTES = HEADER_BYTES + TEXT_BYTES;

export class KnownAddresses {
  private readonly header: Int32Array;
  private readonly text: Buffer;

  constructor(memory: SharedArrayBuffer, offset: number) {
    this.header = new Int32Array(memory, offset, 2);
    this.text = Buffer.from(memory, offset + HEADER_BYTES, TEXT_BYTES);
  }

  get(host: string): DnsAnswer | undefined {
    return this.read().get(host);
  }

  set(host: string, { addresses, atMs }: DnsAnswer): void {
    const answers = this.read().set(host, { addresses: addresses.slice(0, ADDRESSES_MAX), atMs });
    const json = JSON.stringify([...answers]);
    Atomics.add(this.header, VERSION, 1);
    Atomics.store(this.header, LENGTH, this.text.write(json));
    Atomics.add(this.header, VERSION, 1);
  }

  /** Repeats a read that overlaps a write, which takes microseconds. */
  private read(): Map<string, DnsAnswer> {
    for (;;) {
      const version = Atomics.load(this.header, VERSION);
      const json = this.text.toString('utf8', 0, Atomics.load(this.header, LENGTH));
      if (version % 2 === 0 && version === Atomics.load(this.header, VERSION)) {
        return new Map(json === '' ? [] : fromJson<[string, DnsAnswer][]>(json));
      }
    }
  }
}
