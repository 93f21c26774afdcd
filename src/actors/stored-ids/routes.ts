/** Gateways report who created each ID that a provider stores, and ask before one is used. */
import { array } from 'superstruct';
import { DIGEST_LENGTH, LOOKED_UP_MAX, REPORTED_MAX } from '#client/stored-id-limits.js';
import { defineRoute } from '#http/routes/route.js';
import { count, fields, listOf, textLike, word } from '#http/schema/schema.js';
import { OWNERSHIPS, storedIds } from './contract.js';

const PATH = '/api/v1/stored-ids';
const DIGEST = new RegExp(`^[0-9a-f]{${DIGEST_LENGTH}}$`);
const SAMPLE = '5b'.repeat(DIGEST_LENGTH / 2);

const digestOf = (what: string) =>
  textLike(DIGEST, `${DIGEST_LENGTH} hex digits`, `The start of the SHA-256 of ${what}.`);
const id = digestOf('the provider’s ID');
const owner = digestOf('`user NAME`, or else `agent NAME`');

const reportIds = defineRoute({
  operationId: 'reportStoredIds',
  summary: 'Report who has created IDs that a model provider stores',
  method: 'POST',
  path: PATH,
  callers: ['gateway'],
  repeat: 'safe',
  fencing: 'none',
  isReceipt: true,
  isFrequent: true,
  body: {
    struct: fields({ items: listOf(fields({ id, owner }), 1, REPORTED_MAX) }),
    example: { items: [{ id: SAMPLE, owner: SAMPLE }] },
  },
  answers: [
    { status: 200, description: 'They are stored.', body: fields({ count: count('How many.') }) },
  ],
  handle: async ({ body: { items } }, { ask }) => {
    await ask(storedIds).add(items);
    return { status: 200, body: { count: items.length } };
  },
});

const lookUpIds = defineRoute({
  operationId: 'lookUpStoredIds',
  summary: 'Find out whether IDs that a model provider stores belong to a caller',
  method: 'POST',
  path: `${PATH}/lookups`,
  callers: ['gateway'],
  repeat: 'safe',
  fencing: 'none',
  isFrequent: true,
  asks: 'read',
  body: {
    struct: fields({ owner, ids: listOf(id, 1, LOOKED_UP_MAX) }),
    example: { owner: SAMPLE, ids: [SAMPLE] },
  },
  answers: [
    {
      status: 200,
      description: 'The result for each ID, in request order.',
      body: fields({
        owners: array(word([...OWNERSHIPS], 'Whether the ID has this owner, another, or none.')),
      }),
    },
  ],
  handle: async ({ body }, { ask }) => ({
    status: 200,
    body: { owners: [...(await ask(storedIds).lookUp(body))] },
  }),
});

export const storedIdRoutes = [reportIds, lookUpIds];
