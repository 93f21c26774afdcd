/** After an outage, gateways report the model calls that they admitted without a server. */
import { optional } from 'superstruct';
import { OUTAGE_CALLERS_MAX } from '#client/usage/outage-files.js';
import { defineRoute } from '#http/routes/route.js';
import { count, fields, listOf, name, opaque, time } from '#http/schema/schema.js';
import { requesterOf } from '../devices/requester.js';
import { gateways } from './contract.js';

/**
 * One name of a caller. Its limit exceeds any real name, so that no caller makes a report invalid.
 */
const part = (description: string) => optional(opaque(1_024, description));

const report = fields({
  id: name('A unique ID. Repeating it within a day records nothing twice.'),
  from: time('When the first call was admitted, on the gateway’s clock.'),
  to: time('When the last call ended.'),
  callers: listOf(
    fields({
      user: part('The user.'),
      agent: part('The agent.'),
      device: part('The device ID.'),
      workload: part('The workload.'),
      key: part('The ID of the API key.'),
      calls: count('The number of calls.'),
      microusd: count('Their cost, in millionths of a dollar.'),
    }),
    1,
    OUTAGE_CALLERS_MAX,
  ),
});

export const reportOutage = defineRoute({
  operationId: 'reportOutage',
  summary: 'Record the model calls that the calling gateway admitted during an outage',
  method: 'POST',
  path: '/api/v1/outage-reports',
  callers: ['gateway'],
  repeat: 'safe',
  fencing: 'none',
  worksWithoutPolicy: true,
  isReceipt: true,
  isFrequent: true,
  body: {
    struct: report,
    example: {
      id: 'outage-1',
      from: '2026-01-31T12:00:00.000Z',
      to: '2026-01-31T12:05:00.000Z',
      callers: [{ user: 'ann', agent: 'claude-code', calls: 12, microusd: 340_000 }],
    },
    bytesMax: 256 * 1024,
  },
  answers: [
    {
      status: 200,
      description: 'It is recorded.',
      body: fields({ ref: name('The event’s ref.') }),
    },
  ],
  handle: async ({ caller, body }, { ask }) => {
    const { id: gateway } = requesterOf(caller);
    const idempotency = {
      principal: `gateway:${gateway}`,
      call: `outage ${body.id}`,
      bodyHmac: '',
    };
    const ref = await ask(gateways).reportOutage({ gateway, report: body, idempotency });
    return { status: 200, body: { ref } };
  },
});
