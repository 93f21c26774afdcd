/** Reads a Halos server's own counters from `/metrics`. */

/** Reads one sample from Prometheus text. `series` is the name and labels exactly as exposed. */
export function sampleOf(text: string, series: string): number {
  const line = text.split('\n').find((candidate) => candidate.startsWith(`${series} `));
  return line === undefined ? Number.NaN : Number(line.slice(series.length + 1));
}

/** Sums a metric over all label sets. */
export function sumOf(text: string, name: string): number {
  return text
    .split('\n')
    .filter((line) => line.startsWith(`${name}{`))
    .reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(' ') + 1)), 0);
}

/** Cumulative counts of the devices actor's read batches and of all HTTP requests. */
export interface ReadBatches {
  readonly batches: number;
  readonly requests: number;
}

const LABELS = '{actor="devices",lane="read"}';

export async function readBatches(metricsUrl: string): Promise<ReadBatches> {
  const text = await (await fetch(`${metricsUrl}/metrics`)).text();
  return {
    batches: sampleOf(text, `halo_actor_batch_size_count${LABELS}`),
    requests: sumOf(text, 'halo_http_requests_total'),
  };
}

/** Mean requests per batch between two readings. A batch shares one catch-up read. */
export function meanBatch(before: readonly ReadBatches[], after: readonly ReadBatches[]): number {
  const sum = (all: readonly ReadBatches[], pick: (one: ReadBatches) => number): number =>
    all.reduce((total, one) => total + pick(one), 0);
  const requests = sum(after, (one) => one.requests) - sum(before, (one) => one.requests);
  return requests / (sum(after, (one) => one.batches) - sum(before, (one) => one.batches));
}
