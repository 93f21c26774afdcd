/**
 * Notes who calls a provider's route that the gateway lacks, such as `/v1/files`, for the gateway's
 * status report. The call still gets its 404.
 */
import type { IncomingMessage } from 'node:http';
import { MISSING_ROUTES } from '#client/missing-routes.js';
import type { Admission } from '../admission/admission.js';
import { GATEWAY_AUDIENCE } from '../admission/credentials.js';
import type { Pass } from '../admission/pass.js';
import { Rejection } from '../errors.js';
import { presentedBy } from '../http/headers.js';
import type { ConfigGaps } from './config-gaps.js';

/** A stored response or completion, below a route that the gateway serves. */
const STORED = /^(\/v1\/(?:responses|chat\/completions))\/(?:resp_|chatcmpl-)/;

/** Returns the route's fixed name, so that nothing of the caller's path is reported. */
export function missingRouteOf(path: string): string | undefined {
  const parent = STORED.exec(path)?.[1];
  if (parent !== undefined) return `${parent}/{id}`;
  const whole = `${path.startsWith('/messages/') ? '/v1' : ''}${path}/`;
  return MISSING_ROUTES.find((route) => whole.startsWith(`${route}/`));
}

export async function noteMissingRoute(
  admission: Admission,
  gaps: ConfigGaps,
  request: IncomingMessage,
  path: string,
): Promise<void> {
  const route = missingRouteOf(path);
  if (route === undefined) return;
  let pass: Pass | undefined;
  try {
    pass = await admission.open(presentedBy(request, GATEWAY_AUDIENCE));
    // `open` trusts a cached credential, which may have been revoked since.
    await admission.admit(pass, {});
    gaps.noteRoute(route, pass);
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
  } finally {
    if (pass !== undefined) admission.release(pass);
  }
}
