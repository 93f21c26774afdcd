/**
 * The sink that replicas export the audit log to. Each replica posts to its own path, so a delivery
 * reveals which one acted as leader.
 */
import { once } from 'node:events';
import { createServer, type Server, type ServerResponse } from 'node:http';

/** `atMs` is when the request headers arrived. */
export interface Delivery {
  readonly replica: string;
  readonly atMs: number;
  readonly firstSeq: number;
  readonly lastSeq: number;
}

export class Receiver {
  readonly deliveries: Delivery[] = [];
  /** The highest sequence number received. */
  seq = -1;
  /** Descriptions of gaps in the received sequence numbers. */
  readonly gaps: string[] = [];

  /** The replica whose responses are withheld, and a callback for its first held delivery. */
  private holding: { readonly replica: string; readonly isUnderWay: () => void } | undefined;
  private readonly unanswered: ServerResponse[] = [];

  private constructor(private readonly server: Server) {
    server.on('request', (request, response) => {
      const atMs = performance.now();
      const replica = (request.url ?? '').slice(1);
      const chunks: Buffer[] = [];
      request.on('data', (chunk: Buffer) => chunks.push(chunk));
      request.on('end', () => {
        const seqs = seqsOf(Buffer.concat(chunks).toString('utf8'));
        const [firstSeq = -1] = seqs;
        this.deliveries.push({ replica, atMs, firstSeq, lastSeq: seqs.at(-1) ?? -1 });
        if (this.holding?.replica === replica) {
          this.unanswered.push(response);
          this.holding.isUnderWay();
        } else {
          this.take(seqs);
          response.writeHead(204).end();
        }
      });
    });
  }

  /** Withholds responses to this replica until `answer`. Resolves when a delivery is held. */
  hold(replica: string): Promise<void> {
    return new Promise((resolve) => {
      this.holding = { replica, isUnderWay: resolve };
    });
  }

  /**
   * Responds to the held deliveries and stops holding. Their records are discarded whatever the
   * status: a deposed leader may get a 204, because fencing must keep it from advancing the cursor.
   */
  answer(status: 204 | 503): void {
    this.holding = undefined;
    for (const response of this.unanswered.splice(0)) response.writeHead(status).end();
  }

  static async start(): Promise<Receiver> {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    return new Receiver(server);
  }

  urlOf(replica: string): string {
    const address = this.server.address();
    if (typeof address !== 'object' || address === null)
      throw new Error('the receiver is not listening');
    return `http://127.0.0.1:${address.port}/${replica}`;
  }

  stop(): void {
    this.server.closeAllConnections();
    this.server.close();
  }

  private take(seqs: readonly number[]): void {
    for (const seq of seqs) {
      if (seq > this.seq + 1) this.gaps.push(`record ${seq} arrived after ${this.seq}`);
      this.seq = Math.max(this.seq, seq);
    }
  }
}

/** The sequence numbers of the records in a batch. */
function seqsOf(body: string): number[] {
  const lines = body.split('\n').filter((line) => line !== '');
  return lines.map((line) => Number((JSON.parse(line) as { seq: unknown }).seq));
}
