/** Routes for probes and status, and for static content: the console, `halod` and API docs. */

import {
  array,
  boolean,
  enums,
  type as open,
  optional,
  record,
  string,
  unknown,
} from 'superstruct';
import type { FixedBody } from '#http/response/entity-tag.js';
import { PAGE_HEADERS } from '#http/response/html-page.js';
import { probeRoutes } from '#http/routes/probe-routes.js';
import { defineRoute } from '#http/routes/route.js';
import { fields, name } from '#http/schema/schema.js';
import { consoleRoutes } from './console-routes.js';
import { halodRoute } from './halod-route.js';
import type { StatusDocument } from './services.js';

declare module '#http/routes/route.js' {
  interface RouteContext {
    readonly status: () => Promise<StatusDocument>;
    readonly openApi: () => FixedBody;
    readonly errorsPage: () => FixedBody;
  }
}

const openApi = defineRoute({
  operationId: 'openApi',
  summary: 'Get the OpenAPI 3.1 specification',
  method: 'GET',
  path: '/openapi.json',
  callers: ['anyone'],
  worksWithoutPolicy: true,
  answers: [
    { status: 200, description: 'The OpenAPI document.', body: record(string(), unknown()) },
  ],
  caching: 'entity-tag',
  handle: (_call, context) => ({ status: 200, ...context.openApi() }),
});

const errors = defineRoute({
  operationId: 'errors',
  summary: 'Get the error reference, which each error’s `type` links to',
  method: 'GET',
  path: '/docs/errors',
  callers: ['anyone'],
  worksWithoutPolicy: true,
  answers: [{ status: 200, description: 'An HTML page.', mediaType: 'text/html', body: string() }],
  caching: 'entity-tag',
  handle: (_call, { errorsPage }) => ({ status: 200, headers: PAGE_HEADERS, ...errorsPage() }),
});

const statusShape = open({
  readiness: fields({ ready: boolean(), reasons: array(string()) }),
  replica: name('This replica.'),
  time: optional(name('The replica’s own clock (RFC 3339). Informational only.')),
  backend: name('`file` or `postgres`.'),
  front: optional(enums(['native', 'portable'])),
  epoch: name('Identifies the storage history.'),
  version: name('The server version.'),
  push: optional(enums(['listen', 'poll'])),
  actors: array(
    open({
      name: name('The actor’s name.'),
      thread: name('The thread that runs it.'),
      state: optional(string()),
    }),
  ),
});

function statusRoute<Path extends string>(path: Path, operationId: string) {
  return defineRoute({
    operationId,
    summary: 'Get the replica’s status',
    method: 'GET',
    path,
    callers: ['viewer'],
    worksWithoutPolicy: true,
    answers: [{ status: 200, description: 'The replica’s status.', body: statusShape }],
    // Includes readiness, because everything else can look healthy during a storage outage.
    handle: async (_call, { readiness, status }) => {
      const { ready, reasons } = readiness();
      return { status: 200, body: { readiness: { ready, reasons }, ...(await status()) } };
    },
  });
}

export const operationRoutes = [
  ...probeRoutes,
  ...consoleRoutes,
  halodRoute,
  openApi,
  errors,
  statusRoute('/v1/status', 'status'),
  statusRoute('/api/v1/status', 'statusUnderApi'),
];
