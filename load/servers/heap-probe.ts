/**
 * Preloaded into every thread of a server under test. Collects garbage periodically and appends the
 * thread's heap size to a file, so that the server itself needs no code for the measurement.
 */
import { appendFileSync } from 'node:fs';
import { basename } from 'node:path';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { isMainThread, workerData } from 'node:worker_threads';

/** One line of the file. */
export interface HeapSample {
  readonly pid: number;
  readonly thread: string;
  readonly atMs: number;
  /** The V8 heap and the buffers that it references. */
  readonly bytes: number;
}

const settings = new URL(import.meta.url).searchParams;
const thread: string = isMainThread
  ? 'main'
  : (workerData?.name ?? basename(process.argv[1] ?? '', '.js'));

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

const periodMs = Number(settings.get('periodMs'));
/**
 * The minimum pause, as a multiple of the last collection's duration. On a busy machine, a fixed
 * period would leave the thread no time for its work.
 */
const PAUSE_PER_COLLECTION_TIME = 10;

function takeSample(): void {
  const startMs = performance.now();
  collectGarbage();
  const { used_heap_size, external_memory } = getHeapStatistics();
  const sample: HeapSample = {
    pid: process.pid,
    thread,
    atMs: Date.now(),
    bytes: used_heap_size + external_memory,
  };
  appendFileSync(settings.get('file') ?? '', `${JSON.stringify(sample)}\n`);
  const pauseMs = PAUSE_PER_COLLECTION_TIME * (performance.now() - startMs);
  setTimeout(takeSample, Math.max(periodMs, pauseMs)).unref();
}

setTimeout(takeSample, periodMs).unref();
