/** Keeps the process alive during a wait, because the timers of `Clock` do not. */
import { MessageChannel } from 'node:worker_threads';

/** Keeps the process alive until the result is called or disposed of. Both are idempotent. */
export function keepProcessAlive(): (() => void) & Disposable {
  const { port1 } = new MessageChannel();
  port1.on('message', () => undefined);
  const release = (): void => port1.close();
  return Object.assign(release, { [Symbol.dispose]: release });
}
