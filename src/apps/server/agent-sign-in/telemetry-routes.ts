/**
 * Accepts and discards the OpenTelemetry exports of a signed-in coding agent. The agent sends them
 * here unless its profile names a collector, so the overview reports that they are lost.
 */
import { devices } from '#actors/devices/contract.js';
import { defineRoute } from '#http/routes/route.js';
import { fields, jsonObject } from '#http/schema/schema.js';
import { SIGN_IN_AUDIENCE } from '#identity/agent-sign-in.js';

/** The default limit of OpenTelemetry's own collector is 20 MiB, and exports are far smaller. */
const EXPORT_BYTES_MAX = 16 * 1024 * 1024;

export const telemetryRoutes = (['Logs', 'Metrics', 'Traces'] as const).map((signal) =>
  defineRoute({
    operationId: `discardSignIn${signal}`,
    summary: `Discard the ${signal.toLowerCase()} that a signed-in coding agent exports`,
    method: 'POST',
    path: `/v1/${signal.toLowerCase() as Lowercase<typeof signal>}`,
    callers: ['agent'],
    sites: [],
    repeat: 'safe',
    fencing: 'none',
    agentAudience: SIGN_IN_AUDIENCE,
    isFrequent: true,
    isReceipt: true,
    ignoresUnknown: true,
    body: {
      struct: jsonObject('An OTLP export, in any encoding. It is not read.'),
      example: {},
      bytesMax: EXPORT_BYTES_MAX,
      isUnparsed: true,
    },
    answers: [{ status: 200, description: 'Empty.', body: fields({}) }],
    handle: async ({ caller }, { ask }) => {
      const isNoted = (await ask(devices).discardedTelemetry())?.isRecent;
      if (!isNoted && caller.kind === 'agent') await ask(devices).noteTelemetry(caller.user ?? '');
      return { status: 200, body: {} };
    },
  }),
);
