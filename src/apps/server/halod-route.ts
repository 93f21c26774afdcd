/** Serves the `halod` bundle, so that device owners need no package installation. */
import { readFileSync } from 'node:fs';
import { string } from 'superstruct';
import { fixedBody } from '#http/response/entity-tag.js';
import { defineRoute } from '#http/routes/route.js';
import { programFile } from '#runtime/program-file.js';

const HEADERS = {
  'content-type': 'text/javascript; charset=utf-8',
  'content-disposition': 'attachment; filename="halod.js"',
  'cache-control': 'no-cache',
  'x-content-type-options': 'nosniff',
};

const bundle = fixedBody(() => readFileSync(programFile('cli/halod.js')));

export const halodRoute = defineRoute({
  operationId: 'downloadHalod',
  summary: 'Download the device daemon, a single JavaScript file',
  method: 'GET',
  path: '/api/v1/halod',
  callers: ['anyone'],
  sites: ['devices', 'agents'],
  repeat: 'slow',
  worksWithoutPolicy: true,
  caching: 'entity-tag',
  answers: [
    { status: 200, description: 'The file.', mediaType: 'text/javascript', body: string() },
  ],
  handle: () => ({ status: 200, headers: HEADERS, ...bundle() }),
});
