/**
 * Estimates a request's input tokens without a tokenizer, from its bytes, images, documents and
 * stored context. The likely size and the upper bound determine what the call holds. Pure.
 */
import type { Dialect } from '#pricing/usage.js';
import type { Content } from './request-content.js';
import type { StoredContext } from './stored-context.js';
import { wideCharacters } from './wide-characters.js';

/** Source code takes about three bytes per token, and prose four. */
export const BYTES_PER_TOKEN = 3;
/**
 * The tokens of one image, which providers scale down to a documented size. OpenAI's is 1,536
 * patches at up to 2.46 tokens, or 10,000 at 1.2 with `detail: original`; its tiled `gpt-4o-mini`
 * counts up to 48,169 tokens.
 */
const IMAGE_TOKENS = {
  anthropic: { usual: 4_784, original: 4_784, most: 4_784 },
  openai: { usual: 3_779, original: 12_000, most: 48_169 },
};
/** A page of a PDF takes about 3,000 tokens, as text and image, and about 50 KB. */
const DOCUMENT = { tokensMin: 3_000, base64PerToken: 20 };
/** Estimates for stored input of unknown size: a conversation or file, and one response item. */
const UNSEEN_TOKENS = { whole: 20_000, item: 1_000 };

export interface InputSize {
  readonly likely: number;
  /** The upper bound; infinite if nothing in the request bounds it. */
  readonly most: number;
}

export function inputSize(
  bytes: Buffer,
  content: Content,
  dialect: Dialect,
  stored: Pick<StoredContext, 'find'>,
): InputSize {
  let textBytes = bytes.length;
  let likely = 0;
  let most = content.isUnbounded ? Infinity : 0;
  const image = IMAGE_TOKENS[dialect];
  for (const { length, isOriginal } of content.images) {
    textBytes -= length;
    likely += isOriginal ? image.original : image.usual;
    most += image.most;
  }
  for (const { length } of content.documents) {
    textBytes -= length;
    const bySize = Math.max(DOCUMENT.tokensMin, length / DOCUMENT.base64PerToken);
    likely += length === 0 ? UNSEEN_TOKENS.whole : bySize;
    most = Infinity;
  }
  const addStored = (ids: readonly unknown[], unseen: number): void => {
    for (const id of ids) {
      const seen = stored.find(id);
      likely += seen?.tokens ?? unseen;
      most += seen?.tokensMax ?? Infinity;
    }
  };
  addStored(content.storedContexts, UNSEEN_TOKENS.whole);
  addStored(content.storedItems, UNSEEN_TOKENS.item);
  // Each character beyond ASCII counts as a token.
  const wide = wideCharacters(bytes);
  likely += wide.count + Math.max(0, textBytes - wide.bytes) / BYTES_PER_TOKEN;
  return { likely: Math.ceil(likely), most: most + textBytes };
}
