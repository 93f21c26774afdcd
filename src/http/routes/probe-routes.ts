/** `/healthz` and `/readyz`, which orchestrators and load balancers poll. */
import { enums } from 'superstruct';
import type { Condition } from '#runtime/failure.js';
import { HttpProblem } from '../problems/problem-details.js';
import { httpProblems } from '../problems/problems.js';
import { fields } from '../schema/schema.js';
import { defineRoute } from './route.js';

export interface Readiness {
  readonly ready: boolean;
  /** The only reason is a thread that responds late, as under overload. */
  readonly isOnlyBusy?: boolean;
  /** Short human-readable phrases without secrets. Empty when ready. */
  readonly reasons: readonly string[];
  /** Why storage is not writable, if programs act on the cause. */
  readonly condition?: Condition;
}

declare module './route.js' {
  interface RouteContext {
    readonly readiness: () => Readiness;
  }
}

const healthz = defineRoute({
  operationId: 'health',
  summary: 'Liveness probe; never accesses storage',
  method: 'GET',
  path: '/healthz',
  callers: ['anyone'],
  worksWithoutPolicy: true,
  answers: [{ status: 200, description: 'Alive.', body: fields({ status: enums(['ok']) }) }],
  handle: () => ({ status: 200, body: { status: 'ok' } }),
});

const readyz = defineRoute({
  operationId: 'readiness',
  summary: 'Readiness probe: whether this replica should receive traffic',
  method: 'GET',
  path: '/readyz',
  callers: ['anyone'],
  worksWithoutPolicy: true,
  answers: [{ status: 200, description: 'Ready.', body: fields({ status: enums(['ready']) }) }],
  problems: [httpProblems.not_ready],
  handle: (_call, { readiness }) => {
    const { ready, reasons, condition } = readiness();
    if (!ready) throw new HttpProblem(httpProblems.not_ready, { reasons, condition });
    return { status: 200, body: { status: 'ready' } };
  },
});

export const probeRoutes = [healthz, readyz];
