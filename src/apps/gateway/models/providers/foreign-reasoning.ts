/**
 * Lets a Codex session continue after a failover. Codex repeats its model's encrypted reasoning in
 * every call, and only the account that created it can read it. When a provider rejects that
 * reasoning, `Failover` marks its last item. From then on, calls to that provider leave out all
 * reasoning up to the mark.
 */
import { hash } from 'node:crypto';
import { RecentMap } from '#runtime/collections/recent-map.js';
import { isRecord } from '#runtime/json.js';
import type { JsonObject } from '../../http/json-object.js';

/** The most marks kept, one for each conversation that has moved: about 1 MB. */
const MARKS_MAX = 10_000;
/** The end of encrypted content is its authentication tag, which identifies it. */
const TAG_LENGTH = 64;
/** The item types that lose their IDs, which a provider rejects without the preceding reasoning. */
const FOLLOWS_REASONING = /^(?:message|\w+_call)$/;

export class ForeignReasoning {
  /** Each marks the last reasoning in a conversation that a provider could not read. */
  private readonly marks = new RecentMap<string, true>(MARKS_MAX);

  /** From now on, `omit` removes the reasoning up to this mark. */
  add(mark: string): void {
    this.marks.set(mark, true);
  }

  /**
   * Removes the reasoning up to a known mark: the same items in every call, so that the prompt
   * cache keeps working. `reader` names the caller and the provider. Returns the mark of the last
   * reasoning that remains, if any does.
   */
  omit(body: JsonObject, reader: string): string | undefined {
    const input = body.get('input');
    if (!Array.isArray(input)) return undefined;
    const marks = input.map((item) => markOf(item, reader));
    const lastForeign = marks.findLastIndex((mark) => mark !== undefined && this.marks.get(mark));
    const own = marks.slice(lastForeign + 1).filter((mark) => mark !== undefined);
    if (lastForeign < 0) return own.at(-1);
    this.add(marks[lastForeign] as string);
    const firstOwn = own.length === 0 ? input.length : marks.indexOf(own[0], lastForeign);
    const items = body.decoded('input') as unknown[];
    const earlier = items.slice(0, firstOwn).filter((_, index) => marks[index] === undefined);
    body.set('input', [...earlier.map(withoutId), ...items.slice(firstOwn)]);
    return own.at(-1);
  }
}

function markOf(item: unknown, reader: string): string | undefined {
  const content = isRecord(item) && item['type'] === 'reasoning' && item['encrypted_content'];
  if (typeof content !== 'string') return undefined;
  return hash('sha256', `${reader}\n${content.slice(-TAG_LENGTH)}`, 'base64');
}

function withoutId(item: unknown): unknown {
  const isLinked = isRecord(item) && FOLLOWS_REASONING.test(String(item['type']));
  return isLinked ? { ...item, id: undefined } : item;
}
