/** The worker thread task of a gateway's price download, whose review takes about a second. */
import { REMOTE_DATA_JSON_URL } from '@pydantic/genai-prices';
import { type ReviewBasis, type ReviewedPrices, reviewDownload } from './download-review.js';
import { downloadPriceSource, parsePriceSource } from './price-source.js';

export interface DownloadTask extends ReviewBasis {
  /** A mirror's URL, or true for the publisher. */
  readonly source: string | true;
  readonly setupDir: string;
}

export async function downloadPrices(task: DownloadTask): Promise<ReviewedPrices> {
  const url = task.source === true ? REMOTE_DATA_JSON_URL : task.source;
  return reviewDownload(parsePriceSource(await downloadPriceSource(url, task.setupDir)), task);
}
