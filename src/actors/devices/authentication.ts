/**
 * Before a proxy or gateway forwards a request, it asks Halos whose device sent it (forward auth).
 * `http/forward-auth/` serves that question; this file reads the device's credential and builds the
 * response.
 */

import { bearerCredential } from '#http/callers/authorization.js';
import type { ProblemResponse } from '#http/callers/failed-attempts.js';
import type { Credentials } from '#http/forward-auth/credentials.js';
import { currentHeaders } from '#http/forward-auth/request.js';
import { type Allowed, allowedResponse } from '#http/forward-auth/response.js';
import { httpProblems } from '#http/problems/problems.js';
import { headerEncoded } from '#http/response/header-encoding.js';
import { digestOf, isWellFormedSecret } from '#identity/secrets.js';
import { DEVICE_AUTHENTICATION_PATHS } from './authentication-route.js';
import { allowedId, allowedUser } from './contract.js';
import { deviceProblems } from './problems.js';

const PREFIX = 'Bearer halo_device_';
/** Where the credential begins after `Bearer `. */
const CREDENTIAL_START = 7;
/** The length of `halo_device_`, 43 random characters and 6 of the checksum. */
const CREDENTIAL_LENGTH = 61;
/** Matches an ID and user that need no escaping in a header or in JSON. */
const PLAIN = /^[!#$&-[\]-~]+$/;
const VISIBLE_ASCII = /^[!-~]+$/;

/** Reads `Authorization: Bearer halo_device_…`. The per-request state is the credential. */
export class DeviceCredentials implements Credentials<Allowed, string> {
  /** The credential of the request being handled, if it has one. */
  private credential: string | undefined;

  constructor(readonly paths: readonly string[] = DEVICE_AUTHENTICATION_PATHS) {}

  digest(): string {
    const { authorization } = currentHeaders;
    const credential = authorization.startsWith(PREFIX)
      ? authorization.slice(CREDENTIAL_START)
      : bearerCredential(authorization);
    this.credential = credential;
    return currentHeaders.authorizations === 1 && wellFormed(credential)
      ? digestOf(credential)
      : '';
  }

  capture(): string {
    return this.credential ?? '';
  }

  missingCredentialError(): ProblemResponse {
    if (currentHeaders.authorizations > 1) {
      // The status is 401, because nginx's `auth_request` treats 400 as a server error.
      const extras = { detail: 'The Authorization header must appear exactly once.' };
      return { problem: httpProblems.credential_missing, extras };
    }
    if (this.credential === undefined) {
      return { problem: httpProblems.credential_missing, extras: {} };
    }
    const extras = { detail: 'This is not a device credential.' };
    return { problem: deviceProblems.device_unknown, extras };
  }

  /** Builds the response for a device. Throws if its ID is not valid in a header. */
  allowed(packed: string): Allowed {
    const id = allowedId(packed);
    const user = allowedUser(packed);
    const plain = PLAIN.test(packed);
    if (!plain && !VISIBLE_ASCII.test(id)) throw new Error('a device ID is not visible ASCII');
    return allowedResponse(
      { 'x-halo-device': id, 'x-halo-user': plain ? user : headerEncoded(user) },
      plain
        ? `{"device":{"id":"${id}","user":"${user}"}}`
        : JSON.stringify({ device: { id, user } }),
    );
  }

  /** Verifies the checksum only after a denial, to keep it off the path of valid credentials. */
  afterDenial(credential: string, denial: ProblemResponse): ProblemResponse {
    const { problem, extras } = denial;
    if (problem !== deviceProblems.device_unknown || isWellFormedSecret(credential, 'device')) {
      return denial;
    }
    const detail = 'Invalid checksum: the credential was mistyped or truncated.';
    return { problem, extras: { ...extras, detail } };
  }
}

function wellFormed(credential: string | undefined): credential is string {
  return (
    credential !== undefined &&
    credential.length === CREDENTIAL_LENGTH &&
    credential.startsWith('halo_device_')
  );
}
