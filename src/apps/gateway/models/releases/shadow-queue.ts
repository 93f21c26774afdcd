/**
 * Sends a sample of chat completions, with their responses, to `halo-shadow`, which replays them
 * against a candidate model. Each becomes a job after its call has ended. The queue is bounded, and
 * never delays a call.
 */

import { Pool } from 'undici';
import { splicedOperation } from '#client/api/serialized.js';
import { HTTP_1_ONLY } from '#http/outbound/http-version.js';
import { fromJson, isRecord } from '#runtime/json.js';
import { type Random, uuidV7 } from '#runtime/random.js';
import type { Clock } from '#runtime/time/clock.js';
import { findCredentials } from '#secrets/credentials.js';
import type { OwnFormat } from '#secrets/own-formats.js';
import type { GatewayConfig } from '../../config/config.js';
import { eventData } from '../../http/event-data.js';
import type { ModelRequest } from '../request/model-request.js';

/** The largest job that `halo-shadow` accepts. */
const JOB_BYTES_MAX = 4 * 1024 * 1024;
const QUEUED_MAX = 1_000;
const QUEUED_BYTES_MAX = 32 * 1024 * 1024;
const POOL_OPTIONS = {
  ...HTTP_1_ONLY,
  connections: 8,
  headersTimeout: 10_000,
  bodyTimeout: 10_000,
};

type Settings = NonNullable<GatewayConfig['shadow']> & { readonly skipsSecrets?: boolean };

/** Collects one call's response. */
export interface Sample {
  readonly add: (latin1: string) => void;
  /** Queues the job. Call it only if the call succeeded. */
  readonly submit: (latencyMs: number) => void;
}

/** Jobs that do not fit are dropped and counted. */
export class ShadowQueue {
  readonly counts = { sent: 0, dropped: 0, withheld: 0, failed: 0 };
  private readonly pool: Pool;
  private readonly pathPrefix: string;
  private queued = 0;
  private queuedBytes = 0;

  constructor(
    private readonly settings: Settings,
    private readonly clock: Clock,
    private readonly random: Random,
    private readonly queuedMax = QUEUED_MAX,
  ) {
    const { origin, pathname } = new URL(settings.url);
    this.pool = new Pool(origin, POOL_OPTIONS);
    this.pathPrefix = pathname.replace(/\/+$/, '');
  }

  sample(
    request: Pick<ModelRequest, 'endpoint' | 'body' | 'isStream'>,
    formats?: readonly OwnFormat[],
  ): Sample | undefined {
    if (request.endpoint.name !== 'chat' || this.random.fraction() >= this.settings.sample) return;
    // The request releases its body before the response ends.
    const { body, isStream } = request;
    let text = '';
    const fits = (): boolean => body.length + text.length <= JOB_BYTES_MAX;
    return {
      add: (more) => {
        if (fits()) text += more;
      },
      submit: (latencyMs) => {
        const isFull = this.queued >= this.queuedMax || this.queuedBytes >= QUEUED_BYTES_MAX;
        if (isFull || !fits()) this.counts.dropped += 1;
        else void this.send({ body, isStream }, text, latencyMs, formats);
      },
    };
  }

  close(): Promise<void> {
    return this.pool.destroy();
  }

  private async send(
    { body, isStream }: Pick<ModelRequest, 'body' | 'isStream'>,
    latin1: string,
    latencyMs: number,
    formats: readonly OwnFormat[] | undefined,
  ): Promise<void> {
    const bytes = body.length + latin1.length;
    this.queued += 1;
    this.queuedBytes += bytes;
    try {
      const text = Buffer.from(latin1, 'latin1').toString();
      const response = isStream ? assembled(text) : (fromJson(text) as { usage?: unknown });
      const usage = isRecord(response.usage) ? response.usage : undefined;
      const production = { response, usage, latencyMs: Math.round(latencyMs) };
      const id = uuidV7(this.random, this.clock.wallMs());
      const job = splicedOperation('POST /api/v1/shadow-jobs', 'request', body.toString(), {
        id,
        production,
      });
      // A job is stored, so all of it is scanned: a summary or a reply can repeat a secret.
      if (this.settings.skipsSecrets && findCredentials(job.body, 1, formats).length > 0) {
        this.counts.withheld += 1;
        return;
      }
      const { statusCode, body: receipt } = await this.pool.request({
        method: job.method,
        path: this.pathPrefix + job.url,
        headers: {
          authorization: `Bearer ${this.settings.token}`,
          'content-type': 'application/json',
        },
        body: job.body,
      });
      await receipt.dump();
      this.counts[statusCode < 300 ? 'sent' : 'failed'] += 1;
    } catch {
      this.counts.failed += 1;
    } finally {
      this.queued -= 1;
      this.queuedBytes -= bytes;
    }
  }
}

/** Assembles the first choice of a streamed response into an unstreamed completion. */
function assembled(events: string): { readonly choices: object[]; readonly usage?: unknown } {
  let content: string = '';
  let usage: unknown;
  const toolCalls: unknown[] = [];
  for (const chunk of eventData(events)) {
    usage = chunk['usage'] ?? usage;
    const choices: readonly unknown[] = Array.isArray(chunk['choices']) ? chunk['choices'] : [];
    const delta = choices.filter(isRecord).find(({ index }) => !index)?.['delta'];
    if (!isRecord(delta)) continue;
    if (typeof delta['content'] === 'string') content += delta['content'];
    if (Array.isArray(delta['tool_calls'])) toolCalls.push(...delta['tool_calls']);
  }
  const message = {
    role: 'assistant',
    content,
    ...(toolCalls.length && { tool_calls: toolCalls }),
  };
  return { choices: [{ index: 0, message }], usage };
}
