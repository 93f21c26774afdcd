/** The sizes of the responses and items that providers store, by the IDs that requests refer to. */
import { RecentMap } from '#runtime/collections/recent-map.js';

/** About an hour of calls at 10 per second, in about 30 MB. */
const IDS_KEPT = 100_000;
const ID_LENGTH_MAX = 128;

export interface StoredItem {
  /** The likely number of tokens that a reference to it adds to the input. */
  readonly tokens: number;
  /** The most that it can add. Undefined if it can have grown since. */
  readonly tokensMax: number | undefined;
  /** The name of the provider that has it. */
  readonly provider: string;
}

/** The IDs in one response. */
export interface StoredIds {
  readonly response?: unknown;
  readonly conversation?: unknown;
  /** Only what the model generated, without the results of provider-run tools. */
  readonly items: readonly unknown[];
}

export class StoredContext {
  private readonly items = new RecentMap<string, StoredItem>(IDS_KEPT);

  find(id: unknown): StoredItem | undefined {
    return typeof id === 'string' ? this.items.get(id) : undefined;
  }

  add(ids: StoredIds, provider: string, inputTokens: number, outputTokens: number): void {
    const tokens = inputTokens + outputTokens;
    this.set(ids.response, { tokens, tokensMax: tokens, provider });
    this.set(ids.conversation, { tokens, tokensMax: undefined, provider });
    const share = Math.ceil(outputTokens / ids.items.length);
    for (const id of ids.items) this.set(id, { tokens: share, tokensMax: outputTokens, provider });
  }

  private set(id: unknown, item: StoredItem): void {
    if (typeof id === 'string' && id.length <= ID_LENGTH_MAX) this.items.set(id, item);
  }
}
