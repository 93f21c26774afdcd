/**
 * Demo sample: users with a Claude subscription, whose usage arrives as Claude Code's telemetry.
 */
import { operation } from '#client/api/operations.js';
import { systemRandom, uuidV7 } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import type { Demo, Sample } from './demo.js';
import { EMPLOYEE, laptopOf } from './people.js';

const SEAT_HOLDERS = [EMPLOYEE, 5, 9, 10, 13, 15];
const MODELS = [
  { model: 'claude-opus', microusdPerToken: 4 },
  { model: 'claude-sonnet', microusdPerToken: 2.5 },
];
/** Keeps a session within the last hours, because the server rejects calls older than a day. */
const CALL_EVERY_MS = 90_000;

function logRecordOf(demo: Demo, session: string, atMs: number): object {
  const { model, microusdPerToken } = demo.pick(MODELS);
  const tokens = Math.round(20_000 + 80_000 * demo.random());
  const attributes = {
    'event.name': 'api_request',
    'session.id': session,
    model,
    input_tokens: Math.round(tokens / 10),
    cache_read_tokens: tokens,
    output_tokens: Math.round(tokens / 40),
    cost_usd_micros: Math.round(tokens * microusdPerToken),
  };
  return {
    timeUnixNano: `${Math.floor(atMs)}000000`,
    attributes: Object.entries(attributes).map(([key, value]) => ({
      key,
      value: typeof value === 'string' ? { stringValue: value } : { intValue: value },
    })),
  };
}

export const seatSample: Sample = {
  policy: { 'seats.yaml': 'reportUsage: true\n' },
  async seed(demo) {
    for (const holder of SEAT_HOLDERS) {
      const { token } = await demo.call(
        operation('GET /api/v1/seat-usage/token'),
        laptopOf(demo, holder),
      );
      const nowMs = systemClock.wallMs();
      const session = uuidV7(systemRandom, nowMs);
      const logRecords = Array.from({ length: Math.round(20 + 100 * demo.random()) }, (_, ago) =>
        logRecordOf(demo, session, nowMs - ago * CALL_EVERY_MS),
      );
      const body = { resourceLogs: [{ scopeLogs: [{ logRecords }] }] };
      await demo.call(operation('POST /api/v1/otlp/v1/logs', { body }), token);
    }
  },
};
