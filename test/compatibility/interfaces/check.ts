/** This build still has the routes, fields, error codes, commands, flags and SDK of a release. */
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Test } from 'tap';
import { runHaloGateway } from '#apps/gateway/commands/program.js';
import { runHalo } from '#apps/halo/program.js';
import { runHalod } from '#apps/halod/program.js';
import { runHaloServer } from '#apps/server/commands/program.js';
import { runHaloShadow } from '#apps/shadow/commands/program.js';
import { runHaloVerify } from '#apps/verify/program.js';
import * as sdk from '#client/gateway.js';
import { HaloServer, newInstallation } from '#test/fixtures/programs/halo-server.js';
import type { Release } from '../release.js';
import { commandBreaks, commandsOf, type Program } from './commands.js';
import { routeBreaks } from './routes.js';
import { typeBreaks } from './sdk-types.js';

/** Each program, by the name under which its module exports it. */
const PROGRAMS = { runHalo, runHalod, runHaloGateway, runHaloServer, runHaloShadow, runHaloVerify };

/** The breaks since the last release that the changelog announces. Empty them after a release. */
const ANNOUNCED = {
  routes: ['hasOrigins', 'hasBilling', 'hasRules', 'hasToolErrors', 'hasRuns'].map(
    (flag) => `POST /api/v1/calls body.${flag} is gone`,
  ),
  codes: [],
  commands: ['halo-server migrate --data-dir is gone', 'halo-server migrate --finish is gone'],
};

export async function checkCommands(t: Test, release: Release): Promise<void> {
  const breaks: string[] = [];
  for (const [name, program] of Object.entries(PROGRAMS)) {
    const current = await commandsOf(program as Program);
    const released = await commandsOf(
      (await release.exported<Program>(name))!,
      release.require('commander').Command,
    );
    breaks.push(...commandBreaks(released, current));
  }
  t.strictSame(breaks, ANNOUNCED.commands);
}

export async function checkRoutes(t: Test, release: Release): Promise<void> {
  const [released, current] = await Promise.all([apiOf(release.program('halo-server')), apiOf()]);
  const breaks = routeBreaks(released.openApi, current.openApi);
  t.strictSame(breaks, ANNOUNCED.routes, 'routes and fields');
  const gone = released.codes.filter((code) => !current.codes.includes(code));
  t.strictSame(gone, ANNOUNCED.codes, 'error codes');
}

async function apiOf(program?: string): Promise<{ openApi: object; codes: string[] }> {
  const installation = newInstallation();
  const storage = ['--data-dir', join(installation.directory, 'data')];
  const server = await HaloServer.start(installation, storage, [], program);
  try {
    const openApi = (await server.call('GET', '/openapi.json')).json;
    const { text } = await server.call('GET', '/docs/errors');
    return { openApi, codes: text.match(/(?<=<h2 id=")\w+/g) ?? [] };
  } finally {
    await server.stop('SIGKILL');
  }
}

export async function checkSdk(t: Test, release: Release): Promise<void> {
  await release.emitDeclarations();
  const { compiled } = release;
  const declarations = 'client/gateway.d.ts';
  const breaks = typeBreaks(join(compiled, declarations), resolve('dist/src', declarations));
  t.strictSame(breaks, [], 'types');
  const released = await import(pathToFileURL(join(compiled, 'client/gateway.js')).href);
  const gone = Object.keys(released).filter((name) => !(name in sdk));
  t.strictSame(gone, [], 'exports');
}
