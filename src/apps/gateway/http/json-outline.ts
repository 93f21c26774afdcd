/**
 * Reduces a JSON text of any size to an outline as it passes, in constant memory, so that the
 * gateway can read the usage of a response that is too large to buffer. The outline has the same
 * structure, but long strings, deeply nested arrays and large top-level values are empty. What it
 * omits is not validated.
 */

/** The longest string that is kept, which is longer than any ID or name. */
const STRING_BYTES_MAX = 1_024;
/** The deepest array that is kept, as `usage.iterations`. Vectors and content parts are deeper. */
const ARRAY_DEPTH_MAX = 3;
/** The largest outline of one top-level value: enough for a thousand output items. */
const VALUE_BYTES_MAX = 256 * 1024;
const OUTLINE_BYTES_MAX = 4 * VALUE_BYTES_MAX;

const SPACE = 0x20;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const OPEN_ARRAY = 0x5b;
const CLOSE_ARRAY = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;

export class JsonOutline {
  /** The total size of the long strings. */
  longStringBytes = 0;
  private readonly kept = Buffer.alloc(OUTLINE_BYTES_MAX);
  private length = 0;
  private depth = 0;
  /** The depth of the array or object whose content is being omitted; 0 if there is none. */
  private omittedDepth = 0;
  /** Where the content of the current top-level value, and of the current string, begins. */
  private valueStart = 0;
  private stringStart = 0;
  private stringBytes = 0;
  private isInString = false;
  private isEscaped = false;

  /** Whether the text so far ends inside an array or an object. */
  get isUnfinished(): boolean {
    return this.depth > 0;
  }

  /** The outline, in Latin-1. It is invalid JSON if even the outline is too large. */
  get text(): string {
    return this.kept.toString('latin1', 0, this.length);
  }

  push(chunk: Buffer): void {
    for (let at = 0; at < chunk.length; at += 1) {
      if (this.omittedDepth > 0 && !this.isInString) at = skipNumbers(chunk, at);
      const byte = chunk[at] as number;
      if (this.isInString) this.takeInString(byte);
      else if (byte === QUOTE) this.openString();
      else if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) this.open(byte);
      else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) this.close(byte);
      else if (byte > SPACE) this.keep(byte);
    }
  }

  private openString(): void {
    this.keep(QUOTE);
    this.isInString = true;
    this.stringStart = this.length;
    this.stringBytes = 0;
  }

  private takeInString(byte: number): void {
    if (byte !== QUOTE || this.isEscaped) {
      this.isEscaped = byte === BACKSLASH && !this.isEscaped;
      this.stringBytes += 1;
      if (this.stringBytes <= STRING_BYTES_MAX) this.keep(byte);
      return;
    }
    this.isInString = false;
    if (this.stringBytes > STRING_BYTES_MAX) {
      this.longStringBytes += this.stringBytes;
      if (this.omittedDepth === 0) this.length = this.stringStart;
    }
    this.keep(QUOTE);
  }

  private open(byte: number): void {
    this.keep(byte);
    this.depth += 1;
    if (this.depth === 2) this.valueStart = this.length;
    if (byte === OPEN_ARRAY && this.depth > ARRAY_DEPTH_MAX) this.omittedDepth ||= this.depth;
  }

  private close(byte: number): void {
    if (this.depth === this.omittedDepth) this.omittedDepth = 0;
    this.depth -= 1;
    this.keep(byte);
  }

  private keep(byte: number): void {
    if (this.omittedDepth > 0) return;
    if (this.depth >= 2 && this.length - this.valueStart >= VALUE_BYTES_MAX) {
      this.length = this.valueStart;
      this.omittedDepth = 2;
    } else if (this.length < OUTLINE_BYTES_MAX) {
      this.kept[this.length] = byte;
      this.length += 1;
    }
  }
}

/** Skips digits, signs, commas and white space, which fill a vector. Stops at the last byte. */
function skipNumbers(chunk: Buffer, start: number): number {
  const last = chunk.length - 1;
  let at = start;
  while (at < last && (chunk[at] as number) < OPEN_ARRAY && chunk[at] !== QUOTE) at += 1;
  return at;
}
