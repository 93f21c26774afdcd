/** The worker thread task of a gateway's price download, whose review takes about a second. */
import { type ReviewBasis, type ReviewedPrices, reviewDownload } from './download-review.js';
import { downloadPriceSource, PUBLISHED_PRICES_URL, parsePriceSource } from './price-source.js';

export interface DownloadTask extends ReviewBasis {
  /** A mirror's URL, or true for the publisher. */
  readonly source: string | true;
  readonly setupDir: string;
}

export async function downloadPrices(task: DownloadTask): Promise<ReviewedPrices> {
  const url = task.source === true ? PUBLISHED_PRICES_URL : task.source;
  return reviewDownload(parsePriceSource(await downloadPriceSource(url, task.setupDir)), task);
}
