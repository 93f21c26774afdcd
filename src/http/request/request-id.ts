/** Request IDs. A well-formed ID from the caller is kept, so that logs can be correlated. */
import type { Random } from '#runtime/random.js';

/** The limit exceeds common IDs (a UUID has 36), and still suits a header and a log line. */
const REQUEST_ID_LENGTH_MAX = 128;
const VALID = /^[0-9A-Za-z._:=+/@-]+$/;

/** Whether an inbound ID is safe to echo in a header and a log. */
export function isValidRequestId(header: string): boolean {
  return header.length > 0 && header.length <= REQUEST_ID_LENGTH_MAX && VALID.test(header);
}

/** Generates one HTTP thread's IDs, which a random prefix and a counter make unique. */
export class RequestIds {
  private readonly prefix: string;
  private count = 0;

  constructor(random: Random) {
    this.prefix = `${Buffer.from(random.bytes(6)).toString('hex')}-`;
  }

  next(): string {
    this.count += 1;
    return this.prefix + this.count.toString(36);
  }

  for(header: string): string {
    return isValidRequestId(header) ? header : this.next();
  }
}
