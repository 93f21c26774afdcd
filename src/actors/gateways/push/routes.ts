/**
 * The route table entry for the kill list WebSocket. `push/stream-upgrade.ts` authenticates and
 * serves upgrade requests; this route responds to requests that do not upgrade.
 */
import { optional } from 'superstruct';
import { HttpProblem } from '#http/problems/problem-details.js';
import { httpProblems } from '#http/problems/problems.js';
import { defineRoute } from '#http/routes/route.js';
import { fields, opaque } from '#http/schema/schema.js';

export const STREAM_PATH = '/api/v1/kill-list/stream';

/**
 * The longest `since` that the schema accepts. It is far above the length of any valid value,
 * because a malformed `since` is meant to be ignored, not rejected.
 */
const SINCE_LENGTH_MAX = 4_096;

const followKillList = defineRoute({
  operationId: 'followKillList',
  summary: 'Follow the kill list over a WebSocket, with the subprotocol `halo.kill-list.v1`',
  method: 'GET',
  path: STREAM_PATH,
  callers: ['websocket-gateway'],
  repeat: 'slow',
  worksWithoutPolicy: true,
  query: fields({
    since: optional(
      opaque(
        SINCE_LENGTH_MAX,
        'The client’s current `<epoch>.<version>`. Any other value is ignored.',
      ),
    ),
  }),
  answers: [],
  problems: [
    httpProblems.upgrade_required,
    httpProblems.credential_missing,
    httpProblems.token_unknown,
    httpProblems.too_many_failures,
    httpProblems.too_many_streams,
    httpProblems.stale,
  ],
  handle: () => {
    throw new HttpProblem(httpProblems.upgrade_required);
  },
});

export const killListStreamRoutes = [followKillList];
