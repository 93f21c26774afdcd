/**
 * The HTTP thread of `shadow-reserving.ts`. It calls no model, which would cost more than the
 * reservation that is being measured.
 */
import { serveShadowFront } from '#apps/shadow/serve-front.js';
import { Worker } from '#apps/shadow/worker.js';

class ReservingWorker extends Worker {
  protected override begin(): void {
    // The job stays reserved.
  }
}

await serveShadowFront((options) => new ReservingWorker(options));
