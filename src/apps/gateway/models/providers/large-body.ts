/**
 * An unstreamed response that is too large to buffer, which `BodyRelay` passes on as it arrives.
 * Keys are masked across chunks, and an outline is kept, from which the usage is read.
 */
import { JsonOutline } from '../../http/json-outline.js';
import type { KeyMask } from '../../http/key-mask.js';

/** The fewest bytes withheld, which cover the closing brace and the white space after it. */
const WITHHELD_MIN = 64;

/** Takes the body chunk by chunk. All text is Latin-1. */
export class LargeBody {
  readonly outline = new JsonOutline();
  /**
   * The latest bytes, which may be the start of a key. They are sent last, after the call is
   * charged, so a cut body is never valid JSON either.
   */
  withheld = '';

  constructor(private readonly mask: KeyMask) {}

  /** Takes a chunk, and returns the text to send now. */
  push(chunk: Buffer): string {
    this.outline.push(chunk);
    const text = this.mask.text(this.withheld + chunk.toString('latin1'));
    const length = Math.max(WITHHELD_MIN, this.mask.lengthMax);
    this.withheld = text.slice(-length);
    return text.slice(0, -length);
  }
}
