/** Reads the price data of `halo prices update` from a file or a URL. */
import { createReadStream } from 'node:fs';
import { whyUnreadable } from '#command-line/files/private-file.js';
import { parsePath } from '#command-line/options/option-values.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { downloadPriceSource, readPriceText } from '#pricing/price-source.js';
import { isProtected } from '#pricing/source-url.js';

/**
 * Returns the source's text. For a download, `server.env` in `setupDir` can name a proxy and a CA.
 */
export async function readPriceSource(source: string, setupDir: string): Promise<string> {
  if (!/^https?:\/\//i.test(source)) {
    return readPriceText(createReadStream(parsePath('--from', source))).catch((error: unknown) => {
      throw new Error(`cannot read ${source} (${whyUnreadable(error)})`);
    });
  }
  if (!isProtected(source)) {
    throw new UsageError('--from must be a file, or an https URL without a user or password');
  }
  return downloadPriceSource(source, setupDir).catch(({ message }: Error) => {
    throw new Error(`cannot download ${source} (${message}); save it, and use --from FILE`);
  });
}
