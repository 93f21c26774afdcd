/** Gateways publish what they serve; `halod setup` and the console read it. */

import { array } from 'superstruct';
import { PROCESS_HEADER, parseProcessHeader } from '#client/process/process-header.js';
import { defineRoute } from '#http/routes/route.js';
import { fields } from '#http/schema/schema.js';
import { mayActAs } from '#identity/roles.js';
import { requesterOf } from '../devices/requester.js';
import { catalogs, type NoteStatus, type Publish } from './contract.js';
import {
  catalog,
  processPrices,
  publication,
  rejectedFeature,
  reportedSettings,
  reportedStatus,
} from './schemas.js';

const BODY_BYTES_MAX = 512 * 1024;

const publishCatalog = defineRoute({
  operationId: 'publishCatalog',
  summary: 'Publish the calling gateway’s URL, models and MCP servers for 20 minutes',
  method: 'PUT',
  path: '/api/v1/catalog',
  callers: ['gateway'],
  repeat: 'safe',
  fencing: 'none',
  worksWithoutPolicy: true,
  isReceipt: true,
  isFrequent: true,
  body: {
    struct: publication,
    example: { url: 'https://models.example.com', revision: '1', models: [], mcp: [] },
    bytesMax: BODY_BYTES_MAX,
  },
  answers: [{ status: 200, description: 'It is stored.', body: fields({}) }],
  readsHeaders: [PROCESS_HEADER],
  handle: async (call, { ask }) => {
    const { caller, body } = call;
    const identity = parseProcessHeader(call.header(PROCESS_HEADER));
    const { id } = requesterOf(caller);
    await ask(catalogs).publish({
      gateway: id,
      identity,
      publication: body as Publish['publication'],
    });
    return { status: 200, body: {} };
  },
});

const reportSettings = defineRoute({
  operationId: 'reportGatewaySettings',
  summary: 'Report the calling gateway’s settings, so that the audit log records what changed',
  method: 'PUT',
  path: '/api/v1/catalog/settings',
  callers: ['gateway'],
  repeat: 'safe',
  fencing: 'none',
  worksWithoutPolicy: true,
  isReceipt: true,
  isFrequent: true,
  body: {
    struct: reportedSettings,
    example: { settings: [{ name: 'gateway.yaml: decide', value: 'true' }] },
    bytesMax: BODY_BYTES_MAX,
  },
  answers: [{ status: 200, description: 'Any change is recorded.', body: fields({}) }],
  handle: async (call, { ask }) => {
    const { id } = requesterOf(call.caller);
    const idempotency = call.idempotency(`gateway:${id}`);
    await ask(catalogs).noteSettings({ gateway: id, ...call.body, idempotency });
    return { status: 200, body: {} };
  },
});

const getCatalog = defineRoute({
  operationId: 'getCatalog',
  summary: 'List the URL, models, prices and MCP servers of each running gateway',
  method: 'GET',
  path: '/api/v1/catalog',
  callers: ['session', 'viewer', 'device'],
  answers: [
    {
      status: 200,
      description: 'Gateways with the same URL and configuration appear once.',
      body: fields({ items: array(catalog) }),
    },
  ],
  handle: async ({ caller }, { ask }) => {
    const all = await ask(catalogs).list();
    // `problem` can contain paths on the gateway's host, so only operators see it.
    const isOperator =
      caller.kind === 'admin' || (caller.kind === 'person' && mayActAs(caller.roles, 'viewer'));
    const items = isOperator ? all : all.map(({ problem: _, ...others }) => others);
    return { status: 200, info: { items } };
  },
});

const reportStatus = defineRoute({
  operationId: 'reportGatewayStatus',
  summary: 'Report the state of the calling gateway’s prices, and the features that it rejected',
  method: 'PUT',
  path: '/api/v1/catalog/status',
  callers: ['gateway'],
  repeat: 'safe',
  fencing: 'none',
  worksWithoutPolicy: true,
  isReceipt: true,
  isFrequent: true,
  body: { struct: reportedStatus, example: { rejected: [] }, bytesMax: BODY_BYTES_MAX },
  answers: [{ status: 200, description: 'It is stored.', body: fields({}) }],
  readsHeaders: [PROCESS_HEADER],
  handle: async (call, { ask }) => {
    const identity = parseProcessHeader(call.header(PROCESS_HEADER));
    const { id: gateway } = requesterOf(call.caller);
    const rejected = call.body.rejected.map(({ lastAt, ...feature }) => ({
      lastAtMs: Date.parse(lastAt),
      ...feature,
    }));
    const { datedAt, checkedAt, ...status } = call.body.prices ?? {};
    const checked = checkedAt && { checkedAtMs: Date.parse(checkedAt) };
    const prices = datedAt && { datedAtMs: Date.parse(datedAt), ...checked, ...status };
    await ask(catalogs).noteStatus({
      gateway,
      identity,
      prices: prices as NoteStatus['prices'],
      rejected,
    });
    return { status: 200, body: {} };
  },
});

const listPrices = defineRoute({
  operationId: 'listPriceCatalogs',
  summary: 'List the date of each gateway process’s price catalog, and the state of its updates',
  method: 'GET',
  path: '/api/v1/catalog/prices',
  callers: ['viewer'],
  answers: [
    {
      status: 200,
      description: 'The running processes.',
      body: fields({ items: array(processPrices) }),
    },
  ],
  handle: async (_call, { ask }) => ({
    status: 200,
    info: { items: await ask(catalogs).prices() },
  }),
});

const listRejected = defineRoute({
  operationId: 'listRejectedFeatures',
  summary: 'List the providers’ features that gateways rejected in the last seven days',
  method: 'GET',
  path: '/api/v1/catalog/rejected-features',
  callers: ['auditor'],
  answers: [
    { status: 200, description: 'Newest first.', body: fields({ items: array(rejectedFeature) }) },
  ],
  handle: async (_call, { ask }) => ({
    status: 200,
    info: { items: await ask(catalogs).rejectedFeatures() },
  }),
});

export const catalogRoutes = [
  publishCatalog,
  reportSettings,
  getCatalog,
  reportStatus,
  listPrices,
  listRejected,
];
