/**
 * The client for MCP servers with `auth: user`. One request to Halos admits the caller, and returns
 * its user's access token for that MCP server.
 */

import { notAdmitted } from '#client/admissions/admission-requests.js';
import type {
  ConnectionAdmission,
  ConnectionRequest,
} from '#client/admissions/connection-types.js';
import { operation, type ResponseOf } from '#client/api/operations.js';
import type { ServerAccess } from '#client/transport/server-access.js';
import { type CallResult, ServerCalls } from '#client/transport/server-calls.js';
import { type Random, uuidV7 } from '#runtime/random.js';
import type { Clock } from '#runtime/time/clock.js';
import { retry } from '#runtime/time/retry.js';

/** The time for one attempt, which is longer than the server waits for a token refresh. */
const ATTEMPT_MS = 12_000;
/** Attempts in addition to one per server, which may have closed an idle connection. */
const EXTRA_ATTEMPTS = 1;
/** The pauses after a 503, which a server returns when a stall makes it miss its deadlines. */
const BUSY_PAUSES_MS = [100, 300, 1_000, 2_000];
const OPERATION = 'POST /api/v1/admissions/connection';

export class ConnectionClient {
  private readonly calls: ServerCalls;

  constructor(
    access: ServerAccess,
    private readonly clock: Clock,
    private readonly random: Random,
  ) {
    this.calls = new ServerCalls(access, clock);
  }

  /**
   * Requests the admission, and never rejects. Retries are safe, because the server refreshes each
   * token only once. With `precedesTool`, the caller must have `tool:call` decided before it uses
   * the token.
   */
  async admit(request: ConnectionRequest, precedesTool = false): Promise<ConnectionAdmission> {
    const body = { ...request, id: uuidV7(this.random, this.clock.wallMs()) };
    const pausesMs = [...BUSY_PAUSES_MS];
    const query = { before: precedesTool ? 'tool' : undefined };
    const send = () =>
      this.calls.call(operation(OPERATION, { query, body }), {
        withinMs: ATTEMPT_MS,
        isValidBody: ({ admitted }) => typeof admitted === 'boolean',
        needsRoute: true,
      });
    const outcome = await retry(this.clock, send, (last, count) => {
      const result = admissionOf(last);
      if (result.admitted || !result.retryable) return undefined;
      if (count < this.calls.addresses + EXTRA_ATTEMPTS) return 0;
      const isBusy = !last.isAway || last.retryAfterMs !== undefined;
      return isBusy ? pausesMs.shift() : undefined;
    });
    return admissionOf(outcome);
  }
}

function admissionOf(outcome: CallResult<ResponseOf<typeof OPERATION>>): ConnectionAdmission {
  if (outcome.isAway) {
    return outcome.status === 404
      ? notAdmitted('server_outdated', `The server or a proxy lacks ${OPERATION}.`, true)
      : notAdmitted('unavailable', `No server responded (${outcome.reason}).`, true);
  }
  if (outcome.isOk) return outcome.body as ConnectionAdmission;
  const detail = `Halos rejected the gateway (${outcome.body.code}).`;
  return notAdmitted('gateway_rejected', detail, false);
}
