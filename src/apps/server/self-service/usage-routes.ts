/**
 * The routes by which a device reports the usage of its user's subscription seat, whose model calls
 * pass no gateway. The coding agent gets a usage token, and exports its telemetry here as OTLP.
 */
import { optional } from 'superstruct';
import { agents } from '#actors/agents/contract.js';
import { calls } from '#actors/calls/contract.js';
import { callProblems } from '#actors/calls/problems.js';
import { usageToken } from '#actors/calls/seats/schemas.js';
import { catalogs } from '#actors/catalog/contract.js';
import { requesterOf } from '#actors/devices/requester.js';
import { BASE_URL_HEADER, OTLP_PATH, readExport } from '#coding-agents/claude-code/usage-events.js';
import { isLoopback } from '#command-line/options/option-values.js';
import { TokenUnknown } from '#http/callers/failed-attempts.js';
import type { Dialect } from '#http/routes/dialect.js';
import { defineRoute } from '#http/routes/route.js';
import { fields, jsonObject, name } from '#http/schema/schema.js';
import type { Ask } from '#runtime/actors/contract.js';
import { problemError } from '#runtime/problem.js';

/** A client's largest batch, 512 events, has about 1 MiB unless it includes content. */
const EXPORT_BYTES_MAX = 4 * 1024 * 1024;

/** OTLP has a `Status` message for errors, and 400 for data that must not be sent again. */
const OTLP: Dialect = {
  mediaType: 'application/json',
  problem: ({ status, code, title, detail }) => ({
    status: status === 422 ? 400 : status,
    // Its own `code` is a number, and clients ignore unknown fields.
    body: { message: detail ?? title, reason: code },
  }),
};

const getToken = defineRoute({
  operationId: 'getUsageToken',
  summary: 'Get a token with which the device’s coding agent can only report its usage',
  method: 'GET',
  path: '/api/v1/seat-usage/token',
  callers: ['device'],
  isFrequent: true,
  answers: [
    { status: 200, description: 'Without a token unless it is enabled.', body: usageToken },
  ],
  handle: async ({ caller }, { ask }) => {
    const { id } = requesterOf(caller);
    return { status: 200, info: await ask(calls).usageToken(id) };
  },
});

const exportLogs = defineRoute({
  operationId: 'exportUsage',
  summary: 'Count the model calls in Claude Code’s OTLP log events, and discard everything else',
  method: 'POST',
  path: `${OTLP_PATH}/v1/logs`,
  callers: ['usage'],
  fencing: 'none',
  readsHeaders: [BASE_URL_HEADER],
  dialect: OTLP,
  isFrequent: true,
  body: {
    struct: jsonObject('An `ExportLogsServiceRequest` in OTLP’s JSON encoding.'),
    example: { resourceLogs: [] },
    bytesMax: EXPORT_BYTES_MAX,
    acceptsGzip: true,
  },
  answers: [
    {
      status: 200,
      description: 'Empty unless some calls were rejected.',
      body: fields({
        partialSuccess: optional(
          fields({
            rejectedLogRecords: name('Their number, in decimal digits.'),
            errorMessage: name('The possible causes.'),
          }),
        ),
      }),
    },
  ],
  problems: [callProblems.seat_export_invalid, callProblems.seat_rate_exceeded],
  handle: async (request, { ask }) => {
    const { caller, body } = request;
    if (caller.kind !== 'usage') throw new TokenUnknown('agent');
    const { device, user } = caller;
    const exported = readExport(body);
    if (exported === undefined) throw problemError(callProblems.seat_export_invalid);
    // A proxy with a fixed list of headers can send an empty one for a header that was absent.
    const baseUrl = request.header(BASE_URL_HEADER) || undefined;
    const isOtherBaseUrl = baseUrl !== undefined && (await bypassesGateways(baseUrl, ask));
    // A gateway has already counted the calls that went through it, and only a call with a custom
    // base URL can have. So keep the calls without one, and all calls if that URL is no gateway's.
    const seatCalls = exported.calls.filter(
      (call) => isOtherBaseUrl || !(call.hasBaseUrl ?? baseUrl),
    );
    let { rejected } = exported;
    if (seatCalls.length > 0) {
      const [paying] = await ask(agents).teams({ user });
      rejected += await ask(calls).addSeatCalls({
        device,
        user,
        team: paying?.name ?? '',
        calls: seatCalls,
      });
    }
    const partialSuccess = {
      rejectedLogRecords: String(rejected),
      errorMessage: 'These calls are malformed, more than a day off, or beyond a limit.',
    };
    return { status: 200, body: rejected === 0 ? {} : { partialSuccess } };
  },
});

/** Whether a base URL is not that of any known gateway, which would have counted the calls. */
async function bypassesGateways(baseUrl: string, ask: Ask): Promise<boolean> {
  if (!URL.canParse(baseUrl)) return false;
  const addressOf = (url: string): string => {
    const { hostname, host, port } = new URL(url);
    return isLoopback(hostname) ? `localhost:${port}` : host;
  };
  return (await ask(catalogs).list()).every(({ url }) => addressOf(url) !== addressOf(baseUrl));
}

export const usageRoutes = [getToken, exportLogs];
