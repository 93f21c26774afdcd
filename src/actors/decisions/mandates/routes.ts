/** The routes that register, list and revoke mandates: approvals that are signed in advance. */

import { array, optional } from 'superstruct';
import { BY_KEY, paging } from '#http/routes/paging.js';
import { defineRoute, principalOf, type RouteInput } from '#http/routes/route.js';
import { fields, name, opaque, word } from '#http/schema/schema.js';
import { mayActAs } from '#identity/roles.js';
import { requesterOf } from '../../devices/requester.js';
import { decisions } from '../contract.js';
import type { MandateCaller } from './contract.js';
import { mandateProblems } from './problems.js';
import {
  MANDATE_BYTES_MAX,
  mandate,
  mandateId,
  mandateSigner,
  registeredMandate,
} from './schemas.js';
import { signerKey } from './settings.js';

const byId = fields({ id: mandateId });
const pages = paging('Mandates', BY_KEY, { standard: 50, most: 100 });

/**
 * Returns the caller, whom `onlySigner` confines to their own mandates unless they are an approver.
 * The route has already checked an admin token's role.
 */
function callerOf(call: RouteInput<unknown, unknown, unknown>): MandateCaller {
  const { caller } = call;
  const requester = requesterOf(caller);
  const by = { type: requester.type, id: requester.id };
  const idempotency = call.idempotency(principalOf(by));
  return {
    by,
    ...(idempotency && { idempotency }),
    ...(requester.type === 'device' && { onlySigner: requester.user }),
    ...(caller.kind === 'person' &&
      !mayActAs(caller.roles, 'approver') && { onlySigner: caller.user }),
  };
}

const registerMandate = defineRoute({
  operationId: 'registerMandate',
  summary: 'Register a signed mandate: an approval given in advance',
  method: 'POST',
  path: '/api/v1/mandates',
  callers: ['approver', 'device'],
  sites: [],
  repeat: 'safe',
  fencing: 'grant',
  body: {
    struct: fields({ jws: opaque(MANDATE_BYTES_MAX, 'A compact JWS of type `halo-mandate+jwt`.') }),
    example: { jws: 'eyJhbGciOiJFZERTQSIsInR5cCI6ImhhbG8tbWFuZGF0ZStqd3QifQ.e30.c2lnbmF0dXJl' },
  },
  answers: [{ status: 201, description: 'Registered, now or earlier.', body: registeredMandate }],
  problems: [
    mandateProblems.mandate_invalid,
    mandateProblems.mandate_conflict,
    mandateProblems.mandate_not_own,
  ],
  handle: async (call, { ask }) => {
    const caller = callerOf(call);
    const terms = await ask(decisions).verifyMandate(call.body.jws.trim());
    const info = await ask(decisions).registerMandate({ terms, ...caller });
    return { status: 201, info, ref: info.ref };
  },
});

const listMandates = defineRoute({
  operationId: 'listMandates',
  summary: 'List mandates by ID, with their status and remaining allowance',
  method: 'GET',
  path: '/api/v1/mandates',
  callers: ['viewer'],
  query: fields({
    ...pages.query,
    status: optional(word(['active', 'inactive'], 'Only active mandates, or only all others.')),
  }),
  answers: [
    {
      status: 200,
      description: 'One page. It may be short or empty and still have a next page.',
      body: fields({ items: array(mandate), ...pages.next }),
    },
  ],
  caching: 'private-entity-tag',
  handle: async ({ query }, { ask }) => {
    const { limit, after = '' } = pages.parse(query);
    const { items, last } = await ask(decisions).mandates({ limit, after, status: query.status });
    return { status: 200, info: { items, next: pages.nextOf(last) } };
  },
});

const getMandate = defineRoute({
  operationId: 'getMandate',
  summary: 'Get a mandate’s terms, status and remaining allowance',
  method: 'GET',
  path: '/api/v1/mandates/{id}',
  callers: ['viewer'],
  pathParameters: byId,
  answers: [{ status: 200, description: 'The mandate.', body: mandate }],
  problems: [mandateProblems.mandate_unknown],
  handle: async ({ path }, { ask }) => ({
    status: 200,
    info: await ask(decisions).mandate(path.id),
  }),
});

const revokeMandate = defineRoute({
  operationId: 'revokeMandate',
  summary: 'Revoke a mandate permanently, as an approver or as its signer',
  method: 'POST',
  path: '/api/v1/mandates/{id}/revoke',
  callers: ['session', 'device', 'approver'],
  sites: [],
  repeat: 'safe',
  fencing: 'removal',
  worksWithoutPolicy: true,
  pathParameters: byId,
  body: {
    struct: fields({ reason: name('The reason, recorded in the audit log.') }),
    example: { reason: 'The release was postponed.' },
  },
  answers: [{ status: 200, description: 'The revoked mandate.', body: mandate }],
  problems: [mandateProblems.mandate_unknown, mandateProblems.mandate_not_own],
  handle: async (call, { ask }) => {
    const input = { ...call.path, ...call.body, ...callerOf(call) };
    return { status: 200, info: await ask(decisions).revokeMandate(input) };
  },
});

const getSigner = defineRoute({
  operationId: 'getMandateSigner',
  summary: 'Get the issuer and audience for mandates signed with a key',
  method: 'GET',
  path: '/api/v1/mandate-signers/{key}',
  callers: ['viewer', 'device'],
  sample: { key: 'BwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwc' },
  sites: [],
  pathParameters: fields({ key: signerKey }),
  answers: [{ status: 200, description: 'The claims to sign with.', body: mandateSigner }],
  problems: [mandateProblems.mandate_signer_unknown],
  handle: async ({ path }, { ask }) => ({
    status: 200,
    info: await ask(decisions).mandateSigner(path.key),
  }),
});

export const mandateRoutes = [registerMandate, listMandates, getMandate, revokeMandate, getSigner];
