/** `POST /api/v1/admissions`: everything that a gateway must know before it forwards a call. */

import { array } from 'superstruct';
import type { CredentialKind } from '#actors/agents/credential-kind.js';
import { ADMISSIONS_MAX } from '#client/admissions/admission-requests.js';
import { defineRoute } from '#http/routes/route.js';
import { fields, listOf } from '#http/schema/schema.js';
import { ARGUMENTS_BYTES_MAX } from '#policy/request/arguments.js';
import { actorsReadBy, admit } from './admit.js';
import { LateAdmissions } from './recheck.js';
import { admission, admissionRequest } from './schemas.js';

/** Escaping can double the size of arguments. */
const BODY_BYTES_MAX = 3 * ARGUMENTS_BYTES_MAX;

/**
 * Defines the route. `kinds` are the credentials that modules add to those of devices and agents.
 */
export const admissionRoute = (kinds: readonly CredentialKind[]) =>
  defineRoute({
    operationId: 'admitCalls',
    summary: 'Admit calls: check each credential, kills and posture, decide, and hold its budgets',
    method: 'POST',
    path: '/api/v1/admissions',
    callers: ['gateway'],
    repeat: 'safe',
    fencing: 'none',
    isFrequent: true,
    asks: 'read',
    body: {
      struct: fields({ admissions: listOf(admissionRequest, 1, ADMISSIONS_MAX) }),
      example: {
        admissions: [
          {
            id: 'call-1',
            credential: 'eyJhbGci',
            audience: 'halo:gateway',
            clientAddress: '192.0.2.7',
            decision: { action: 'model:call', resource: { type: 'Model', id: 'small' } },
            hold: { model: 'small', amounts: { microusd: 20_000, tokens: 4_000, requests: 1 } },
          },
        ],
      },
      bytesMax: BODY_BYTES_MAX,
    },
    answers: [
      {
        status: 200,
        description: 'The independent result of each admission, in request order.',
        body: fields({ admissions: array(admission) }),
      },
    ],
    problems: kinds.flatMap(({ problems }) => problems),
    readsAhead: ({ admissions }, { settings }) =>
      admissions.flatMap((one) => actorsReadBy(one, settings, kinds)),
    handle: async ({ body, caller }, context) => {
      const gateway = caller.kind === 'gateway' ? caller.id : '';
      const { admissions: requests } = body;
      const results = await Promise.all(requests.map((one) => admit(one, gateway, context, kinds)));
      const whenLate = new LateAdmissions({ requests, results, gateway }, context, kinds);
      return { status: 200, body: { admissions: results }, whenLate };
    },
  });
