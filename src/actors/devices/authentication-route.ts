/**
 * Describes the endpoint that authenticates a device, for the OpenAPI document and the list of
 * errors. It has no handler here: a gateway calls it for every request, so `http/forward-auth/`
 * serves it on a faster path.
 */

import { SERVER_PROBLEMS } from '#http/forward-auth/server-problems.js';
import { httpProblems } from '#http/problems/problems.js';
import type { AuthenticationRoute } from '#http/routes/route.js';
import { deviceProblems } from './problems.js';
import { allowedDevice } from './schemas.js';

/** The second path serves Envoy's HTTP ext_authz, which appends the original request's path. */
export const DEVICE_AUTHENTICATION_PATHS = [
  '/api/v1/auth/device',
  '/api/v1/auth/device/*',
] as const;

declare module '#client/api/operations.js' {
  interface Operations {
    'GET /api/v1/auth/device': {
      query: undefined;
      body: undefined;
      response: typeof allowedDevice.TYPE;
    };
  }
}

export const deviceAuthentication: AuthenticationRoute = {
  operationId: 'authenticateDevice',
  summary: 'Authenticate a device (forward auth); accepts any method and any subpath',
  path: DEVICE_AUTHENTICATION_PATHS[0],
  credential: 'device',
  sites: ['devices'],
  answer: {
    status: 200,
    description: 'The device, in the body and in the headers.',
    body: allowedDevice as never,
  },
  headers: {
    'x-halo-device': 'The device ID.',
    'x-halo-user':
      'The device’s user, in UTF-8. The percent sign and bytes outside visible ASCII are ' +
      'percent-encoded.',
  },
  problems: [
    httpProblems.credential_missing,
    deviceProblems.device_unknown,
    httpProblems.too_many_failures,
    deviceProblems.device_revoked,
    deviceProblems.device_killed,
    deviceProblems.device_sign_in_required,
    ...SERVER_PROBLEMS,
  ],
};
