/** The HTTP thread of `shadow-reserving.ts`: real calls would cost more than the measured work. */
import { serveShadowFront } from '../../src/shadow/serve-front.js';
import { Worker } from '../../src/shadow/worker.js';

class ReservingWorker extends Worker {
  protected override begin(): void {
    // The job stays reserved.
  }
}

await serveShadowFront((options) => new ReservingWorker(options));
