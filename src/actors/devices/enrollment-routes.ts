/** Enrollment routes: an administrator issues a token, and a device uses it once to enroll. */

import { optional } from 'superstruct';
import { HttpProblem } from '#http/problems/problem-details.js';
import { httpProblems } from '#http/problems/problems.js';
import { asAdmin, defineRoute, temporaryRoles, tokenHolder } from '#http/routes/route.js';
import {
  base64urlBytes,
  fields,
  integerBetween,
  name,
  opaque,
  time,
  timeText,
  userName,
} from '#http/schema/schema.js';
import { fieldProblem } from '#http/schema/validation.js';
import { digestOf, isWellFormedSecret } from '#identity/secrets.js';
import { idempotencyProblems } from '#storage/writes/idempotency-problems.js';
import { directoryProblems } from '../directory/problems.js';
import { TOKEN_TTL_SECONDS_MAX } from './audit-events.js';
import { devices } from './contract.js';
import { enrollmentProofMessage } from './ed25519-proof.js';
import { deviceProblems } from './problems.js';
import { enrolledDevice, enrollmentToken, TOKEN_LENGTH_MAX } from './schemas.js';

/** A token's default lifetime is one hour, enough to set up a device right away. */
const TOKEN_TTL_SECONDS_DEFAULT = 3600;

const mintToken = defineRoute({
  operationId: 'mintEnrollmentToken',
  summary: 'Create an enrollment token for a user',
  method: 'POST',
  path: '/api/v1/enrollment-tokens',
  callers: ['admin'],
  repeat: 'numbered',
  fencing: 'grant',
  body: {
    struct: fields({
      user: userName(),
      ttlSeconds: optional(
        integerBetween(1, TOKEN_TTL_SECONDS_MAX, 'Lifetime.', TOKEN_TTL_SECONDS_DEFAULT),
      ),
    }),
    example: { user: 'ann', ttlSeconds: 3600 },
  },
  answers: [
    {
      status: 201,
      description: 'The token, which is shown only once.',
      body: enrollmentToken,
    },
  ],
  problems: [idempotencyProblems.replay_superseded, directoryProblems.user_inactive],
  handle: async (call, { ask }) => {
    const minted = await ask(devices).mintToken({
      user: call.body.user,
      ttlSeconds: call.body.ttlSeconds ?? TOKEN_TTL_SECONDS_DEFAULT,
      ...tokenHolder(call.caller),
      ...asAdmin(call),
      ...temporaryRoles(call.caller),
    });
    return {
      status: 201,
      body: { token: minted.token, expiresAt: timeText(minted.expiresAtMs) },
    };
  },
});

const voidTokens = defineRoute({
  operationId: 'voidEnrollmentTokens',
  summary: 'Void all of a user’s unused enrollment tokens',
  method: 'POST',
  path: '/api/v1/enrollment-tokens/void',
  callers: ['admin'],
  repeat: 'safe',
  fencing: 'removal',
  worksWithoutPolicy: true,
  body: { struct: fields({ user: userName() }), example: { user: 'ann' } },
  answers: [
    {
      status: 200,
      description: 'All of the user’s tokens created at or before this time are void.',
      body: fields({ voidedUpTo: time('Tokens created up to this time are void.') }),
    },
  ],
  handle: async (call, { ask }) => {
    const voided = await ask(devices).voidTokens({
      user: call.body.user,
      ...asAdmin(call),
    });
    return { status: 200, body: { voidedUpTo: timeText(voided.voidedUpToMs) } };
  },
});

const ED25519_KEY_BYTES = 32;
const ED25519_SIGNATURE_BYTES = 64;

const enroll = defineRoute({
  operationId: 'enroll',
  summary: 'Enroll a device with an enrollment token',
  method: 'POST',
  path: '/api/v1/enroll',
  callers: ['token-in-body'],
  sites: ['devices'],
  repeat: 'numbered',
  fencing: 'none',
  body: {
    struct: fields({
      token: opaque(TOKEN_LENGTH_MAX, 'The enrollment token.'),
      name: name('The device name.'),
      platform: name('The platform, such as `linux`.'),
      deviceKey: optional(
        base64urlBytes(
          ED25519_KEY_BYTES,
          'A raw Ed25519 public key that makes retries safe. Requires `proof`.',
        ),
      ),
      proof: optional(
        base64urlBytes(
          ED25519_SIGNATURE_BYTES,
          'The key’s signature over `halo-enroll-v1`, a line feed and the token.',
        ),
      ),
    }),
    example: { token: 'halo_enroll_…', name: 'laptop', platform: 'linux' },
  },
  answers: [
    {
      status: 201,
      description: 'The device and its credential, which is shown only once.',
      body: fields({
        device: enrolledDevice,
        credential: opaque(TOKEN_LENGTH_MAX, 'The device’s credential.'),
      }),
    },
  ],
  problems: [
    deviceProblems.enrollment_token_invalid,
    deviceProblems.enrollment_token_suspended,
    deviceProblems.device_limit_reached,
    httpProblems.too_many_failures,
    idempotencyProblems.replay_superseded,
  ],
  handle: async (call, { ask, verifyProof }) => {
    const { token, deviceKey, proof, name, platform } = call.body;
    if (!isWellFormedSecret(token, 'enroll')) {
      throw new HttpProblem(deviceProblems.enrollment_token_invalid, {
        detail: 'The token is not an enrollment token, or was truncated or mistyped.',
      });
    }
    if (deviceKey === undefined && proof !== undefined) {
      throw fieldProblem('body', '/deviceKey', 'is required with proof');
    }
    if (deviceKey !== undefined && proof === undefined) {
      throw fieldProblem('body', '/proof', 'is required with deviceKey');
    }
    const tokenDigest = digestOf(token);
    const idempotency = call.idempotency(`enrollment:${tokenDigest}`);
    const request = {
      tokenDigest,
      name,
      platform,
      ...(deviceKey === undefined ? {} : { deviceKey }),
      ...(idempotency === undefined ? {} : { idempotency }),
    };
    // Check the token first, so that a caller without one causes no signature check or lock.
    await ask(devices).mayEnroll(request);
    if (deviceKey !== undefined && proof !== undefined) {
      if (!(await verifyProof(deviceKey, enrollmentProofMessage(token), proof))) {
        throw fieldProblem('body', '/proof', 'must be the signature of deviceKey over the token');
      }
    }
    const enrolled = await ask(devices).enroll(request);
    return {
      status: 201,
      info: enrolled,
    };
  },
});

export const enrollmentRoutes = [mintToken, voidTokens, enroll];
