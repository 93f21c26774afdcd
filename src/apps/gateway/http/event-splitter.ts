/**
 * Cuts the chunks of a server-sent event stream at event boundaries, so that a relay forwards only
 * complete events. Text is Latin-1, one character per byte, so it is forwarded unchanged wherever a
 * chunk ends.
 */

const LF = 10;
const CR = 13;
/** A keep-alive need not end with an empty line. */
const COMMENT_LINE = /^:[^\r\n]*\r?\n$/;

/** Splits one response, in time that is linear in its length. */
export class EventSplitter {
  /** The start of an event that is not complete yet. */
  rest = '';
  /** The last two characters seen, since an empty line can span chunks. */
  private tail = '';

  /** Returns the events that this chunk completes, a comment between events, or ''. */
  push(chunk: string): string {
    if (this.rest === '' && chunk.endsWith('\n\n')) {
      this.tail = '\n\n';
      return chunk;
    }
    const window = this.tail + chunk;
    const end = lastEventEnd(window, this.tail.length) - this.tail.length;
    this.tail = window.slice(-2);
    if (end <= 0) {
      if (this.rest === '' && COMMENT_LINE.test(chunk)) return chunk;
      this.rest += chunk;
      return '';
    }
    const complete = this.rest + chunk.slice(0, end);
    this.rest = chunk.slice(end);
    return complete;
  }
}

/** Returns the position after the last empty line that ends beyond `from`, or 0. */
function lastEventEnd(text: string, from: number): number {
  for (let end = text.length; end > from; end -= 1) if (endsEmptyLine(text, end)) return end;
  return 0;
}

/** Returns whether an empty line ends at `end`. Lines end with CRLF, LF or CR. */
function endsEmptyLine(text: string, end: number): boolean {
  const last = text.charCodeAt(end - 1);
  if (last !== LF && last !== CR) return false;
  const isPair = last === LF && text.charCodeAt(end - 2) === CR;
  const before = text.charCodeAt(end - (isPair ? 3 : 2));
  return before === LF || before === CR;
}

/**
 * Returns the start and end of the event that contains a position, in a text of complete events.
 */
export function eventAround(text: string, position: number): readonly [number, number] {
  let start = position;
  while (start > 0 && !endsEmptyLine(text, start)) start -= 1;
  let end = position + 1;
  while (end < text.length && !endsEmptyLine(text, end)) end += 1;
  if (text.charCodeAt(end - 1) === CR && text.charCodeAt(end) === LF) end += 1;
  return [start, end];
}
