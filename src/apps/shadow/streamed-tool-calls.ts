/** Reassembles tool calls from the fragments in a streamed chat response. */
import { isRecord } from '#runtime/json.js';
import { isAbsent, type Json } from './candidate-request.js';

type Call = Record<string, unknown>;

/** The fields that arrive in pieces, for function tools and for custom tools. */
const STREAMED = { function: 'arguments', custom: 'input' };

export class StreamedToolCalls {
  /** Approximate size in characters, so that the caller can bound it. */
  size = 0;
  private readonly calls: Call[] = [];
  private readonly byIndex = new Map<unknown, Call>();

  add(piece: unknown): void {
    if (!isRecord(piece)) return;
    const { index, ...fields } = piece;
    const call = this.callFor(index, fields['id']);
    for (const [name, value] of Object.entries(fields)) {
      if (isAbsent(value) || value === '') continue;
      if ((name === 'function' || name === 'custom') && isRecord(value)) {
        call[name] = this.merged(call[name], value, STREAMED[name]);
      } else if (!(name in call)) {
        call[name] = value;
        this.size += name.length + JSON.stringify(value).length;
      }
    }
  }

  all(): readonly Json[] {
    return this.calls;
  }

  /**
   * Returns the call that a fragment belongs to. Some providers omit the index or always send 0; a
   * new ID then starts the next call.
   */
  private callFor(index: unknown, id: unknown): Call {
    const key = typeof index === 'number' ? index : 0;
    const current = this.byIndex.get(key);
    if (current !== undefined && (!id || id === (current['id'] ?? id))) return current;
    const call = {};
    this.calls.push(call);
    this.byIndex.set(key, call);
    this.size += '{},'.length;
    return call;
  }

  private merged(before: unknown, piece: Json, streamed: string): Json {
    const earlier = isRecord(before) ? before : {};
    const more = piece[streamed] ?? '';
    const text = typeof more === 'string' ? more : JSON.stringify(more);
    const name = earlier['name'] || piece['name'];
    this.size += text.length + (name === earlier['name'] ? 0 : String(name).length);
    return { name, [streamed]: `${earlier[streamed] ?? ''}${text}` };
  }
}
