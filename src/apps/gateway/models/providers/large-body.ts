import { JsonOutline } from '../../http/json-outline.js';
import type { KeyMask } from '../../http/key-mask.js';

/** Covers the closing brace and the white space after it. */
const WITHHELD_MIN = 64;

/** An unstreamed response that is passed on as it arrives. All text is Latin-1. */
export class LargeBody {
  readonly outline = new JsonOutline();
  /**
   * The latest bytes, which may be the start of a key. They are sent last, after the call is
   * charged, so a cut body is never valid JSON either.
   */
  withheld = '';

  constructor(private readonly mask: KeyMask) {}

  /** Returns the text to send now. */
  push(chunk: Buffer): string {
    this.outline.push(chunk);
    const text = this.mask.text(this.withheld + chunk.toString('latin1'));
    const length = Math.max(WITHHELD_MIN, this.mask.lengthMax);
    this.withheld = text.slice(-length);
    return text.slice(0, -length);
  }
}
