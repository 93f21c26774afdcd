/** Indexes WebSocket connections by token digest, and summarizes acknowledgments per gateway. */

import type { GatewayConnections } from '../contract.js';
import { processLine } from '../processes/process-lines.js';
import type { PushConnection } from './kill-stream.js';

type Summary = { -readonly [Field in keyof GatewayConnections]: GatewayConnections[Field] };

export class GatewayIndex {
  private readonly byCredential = new Map<string, Set<PushConnection>>();

  add(stream: PushConnection): void {
    this.byCredential.getOrInsert(stream.credential, new Set()).add(stream);
  }

  remove(stream: PushConnection): void {
    const streams = this.byCredential.get(stream.credential);
    if (!streams?.delete(stream)) return;
    if (streams.size === 0) this.byCredential.delete(stream.credential);
  }

  withCredential(credential: string): ReadonlySet<PushConnection> {
    return this.byCredential.get(credential) ?? NONE;
  }

  credentials(): string[] {
    return [...this.byCredential.keys()];
  }

  report({ withProcesses = false } = {}): GatewayConnections[] {
    const found = new Map<string, Summary>();
    for (const streams of this.byCredential.values()) {
      for (const { gateway, acknowledged, processHeader } of streams) {
        const summary = found.getOrInsertComputed(gateway, () => ({
          gateway,
          connections: 0,
          ackVersion: acknowledged,
        }));
        summary.connections += 1;
        summary.ackVersion = Math.min(summary.ackVersion, acknowledged);
        if (withProcesses && processHeader) {
          summary.processes = (summary.processes ?? '') + processLine(acknowledged, processHeader);
        }
      }
    }
    return [...found.values()];
  }
}

const NONE: ReadonlySet<PushConnection> = new Set();
