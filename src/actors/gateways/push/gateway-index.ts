/** Indexes WebSocket connections by token digest, and summarizes acknowledgments per gateway. */
import type { GatewayConnections } from '../contract.js';
import type { PushConnection } from './kill-stream.js';

export class GatewayIndex {
  private readonly byCredential = new Map<string, Set<PushConnection>>();

  add(stream: PushConnection): void {
    const streams = this.byCredential.get(stream.credential);
    if (streams === undefined) this.byCredential.set(stream.credential, new Set([stream]));
    else streams.add(stream);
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

  report(): GatewayConnections[] {
    const found = new Map<string, { gateway: string; connections: number; ackVersion: number }>();
    for (const streams of this.byCredential.values()) {
      for (const { gateway, acknowledged } of streams) {
        const before = found.get(gateway);
        if (before === undefined) {
          found.set(gateway, { gateway, connections: 1, ackVersion: acknowledged });
          continue;
        }
        before.connections += 1;
        before.ackVersion = Math.min(before.ackVersion, acknowledged);
      }
    }
    return [...found.values()];
  }
}

const NONE: ReadonlySet<PushConnection> = new Set();
