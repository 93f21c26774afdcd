/**
 * Locks for units of work. A request acquires all of its locks together or waits, which prevents
 * deadlock. Of two waiting requests that conflict, the earlier goes first.
 */
export interface LockRequest {
  readonly names: readonly string[];
  readonly onGranted: () => void;
}

/** Has no timeouts: the caller enforces them by calling `release`. */
export class LockTable {
  private readonly holders = new Map<string, LockRequest>();
  private waiting: LockRequest[] = [];

  /** Calls `onGranted` as soon as all names are free, possibly before returning. */
  request(request: LockRequest): void {
    this.waiting.push(request);
    this.grant();
  }

  /** Releases the request's locks, or cancels its wait. */
  release(request: LockRequest): void {
    this.waiting = this.waiting.filter((other) => other !== request);
    for (const name of request.names) {
      if (this.holders.get(name) === request) this.holders.delete(name);
    }
    this.grant();
  }

  isHeldByAnother(name: string, own: LockRequest | undefined): boolean {
    const holder = this.holders.get(name);
    return holder !== undefined && holder !== own;
  }

  private grant(): void {
    const wanted = new Set<string>();
    const granted: LockRequest[] = [];
    this.waiting = this.waiting.filter((request) => {
      const free = request.names.every((name) => !this.holders.has(name) && !wanted.has(name));
      if (free) {
        for (const name of request.names) this.holders.set(name, request);
        granted.push(request);
      } else {
        for (const name of request.names) wanted.add(name);
      }
      return !free;
    });
    for (const request of granted) request.onGranted();
  }
}

export function streamLock(stream: string): string {
  return `s/${stream}`;
}
export function valueLock(key: string): string {
  return `k/${key}`;
}
/** `name` is a `documentName`. */
export function documentLock(name: string): string {
  return `d/${name}`;
}
