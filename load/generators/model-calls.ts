/** A closed-loop client in the run's own process, for large requests and streamed responses. */
import { Client, type Dispatcher } from 'undici';
import { LatencyHistogram } from '../report/statistics.js';
import type { LoadResult } from './generator.js';

/** The request that each connection sends repeatedly. */
export interface Calls {
  readonly url: string;
  readonly connections: number;
  readonly request: (connection: number) => Dispatcher.RequestOptions;
  /** Text that every correct response contains. */
  readonly expected: string;
  /** Latency ends with the first byte of the response's body, rather than the last. */
  readonly untilFirstByte?: boolean;
}

/** Each connection makes at least one call. */
export async function sendCalls(calls: Calls, durationMs: number): Promise<LoadResult> {
  const latency = new LatencyHistogram();
  const counts = { answered: 0, errors: 0, wrong: 0, firstWrong: '' };
  const startMs = performance.now();
  const cpuBefore = process.cpuUsage();
  const call = async (client: Client, connection: number): Promise<void> => {
    const request = calls.request(connection);
    const sentMs = performance.now();
    const { statusCode, body } = await client.request(request);
    let firstByteMs: number | undefined;
    const chunks: Buffer[] = [];
    for await (const chunk of body) {
      firstByteMs ??= performance.now();
      chunks.push(chunk);
    }
    const endMs = (calls.untilFirstByte ? firstByteMs : undefined) ?? performance.now();
    latency.record((endMs - sentMs) * 1000);
    const text = Buffer.concat(chunks).toString();
    counts.answered += 1;
    if (statusCode === 200 && text.includes(calls.expected)) return;
    counts.wrong += 1;
    counts.firstWrong ||= `${statusCode} ${text.slice(0, 200)}`;
  };
  const loop = async (connection: number): Promise<void> => {
    const client = new Client(calls.url);
    do {
      await call(client, connection).catch(() => {
        counts.errors += 1;
      });
    } while (performance.now() - startMs < durationMs);
    await client.close();
  };
  await Promise.all(Array.from({ length: calls.connections }, (_, index) => loop(index)));
  const { user, system } = process.cpuUsage(cpuBefore);
  const elapsedMs = performance.now() - startMs;
  return {
    ...counts,
    elapsedMs,
    latency: latency.samples(),
    generatorCpuMs: (user + system) / 1000,
  };
}
