/** The service with which an HTTP thread's routes group the reports of devices. */
import type { RouteContext } from '#http/routes/route.js';
import type { Clock } from '#runtime/time/clock.js';
import { ReportPacer } from './report-pacer.js';

declare module '#http/routes/route.js' {
  interface RouteContext {
    readonly reportPacer: ReportPacer;
  }
}

export function createFleetServices(thread: {
  readonly clock: Clock;
}): Pick<RouteContext, 'reportPacer'> {
  return { reportPacer: new ReportPacer(thread.clock) };
}
