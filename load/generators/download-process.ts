/** Downloads in its own process, where collecting the buffers cannot delay a timed request. */
import { serveJobs } from './job-process.js';
import { nowMs } from './open-loop.js';

export interface DownloadJob {
  readonly url: string;
  readonly token: string;
  /** The download is canceled after this long. */
  readonly durationMs: number;
}

/** Returns megabytes per second. */
async function download({ url, token, durationMs }: DownloadJob): Promise<number> {
  const startedMs = nowMs();
  const response = await fetch(url, { headers: { authorization: `Bearer ${token}` } });
  if (!response.ok) throw new Error(`The download failed: ${await response.text()}`);
  let bytes = 0;
  for await (const piece of response.body ?? []) {
    bytes += piece.length;
    if (nowMs() - startedMs > durationMs) break;
  }
  return bytes / 1000 / (nowMs() - startedMs);
}

serveJobs(download);
