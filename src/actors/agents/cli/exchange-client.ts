/**
 * The client side of `halo token exchange`: reads tokens from files, and posts an RFC 8693 exchange
 * to the server. With a holder key, it adds the signed proof that allows the same workload token to
 * be exchanged again.
 */

import { createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto';
import { SignJWT } from 'jose';
import { Api, ApiError, textOf } from '#command-line/api/api.js';
import { unexpectedResponse } from '#command-line/api/read-response.js';
import { readText, whyUnreadable } from '#command-line/files/private-file.js';
import { digestOf } from '#identity/secrets.js';
import { systemRandom, uuidV7 } from '#runtime/random.js';
import { firstToken } from '#runtime/text/secret-lines.js';
import { systemClock } from '#runtime/time/clock.js';
import {
  ACCESS_TOKEN_TYPE,
  EXCHANGE_GRANT,
  JWT_TYPE,
  METADATA_PATH,
  TOKEN_PATH,
} from '../oauth-names.js';
import { readTokenKeys } from '../options.js';
import { parseJws } from '../tokens/jws.js';

/** One exchange. Its files are read each time, because their issuers rotate them. */
export interface ExchangeRequest {
  readonly url: string;
  readonly subjectFile: string;
  readonly actorFile: string | undefined;
  /** Created if it does not exist. */
  readonly holderKeyFile: string | undefined;
  readonly audiences: readonly string[];
  readonly scope: string | undefined;
}

export async function readToken(path: string): Promise<string> {
  const text = await readText(path).catch((error: unknown) => {
    // Never echo a token: error output often ends up in CI logs.
    if (parseJws(path.trim())) throw new ApiError('expected the path of a file, but got a token');
    throw new ApiError(`cannot read the token in ${path} (${whyUnreadable(error)})`);
  });
  const token = firstToken(text);
  if (token === '') throw new ApiError(`${path} contains no token`);
  return token;
}

export async function requestExchange(request: ExchangeRequest): Promise<unknown> {
  const { subjectFile, actorFile, holderKeyFile, audiences, scope } = request;
  const api = Api.anonymous(request.url);
  const subject = await readToken(subjectFile);
  const actor = actorFile === undefined ? undefined : await readToken(actorFile);
  const form = new URLSearchParams({ grant_type: EXCHANGE_GRANT });
  for (const [name, token] of Object.entries({ subject_token: subject, actor_token: actor })) {
    if (token === undefined) continue;
    form.set(name, token);
    form.set(`${name}_type`, typeOf(token));
  }
  for (const audience of audiences) form.append('audience', audience);
  if (scope !== undefined) form.set('scope', scope);
  const presented = actor ?? subject;
  if (holderKeyFile !== undefined && typeOf(presented) === JWT_TYPE) {
    const [pem = ''] = await readTokenKeys(holderKeyFile, systemRandom);
    const key = createPrivateKey(pem);
    form.set('holder_key', JSON.stringify(createPublicKey(key).export({ format: 'jwk' })));
    form.set('holder_proof', await proofOf(key, presented, await issuerOf(api)));
  }
  return await api.send({ method: 'POST', url: TOKEN_PATH, body: form });
}

/** Returns the token's type for the form. Only Halos tokens have a `halo` claim. */
function typeOf(token: string): string {
  return parseJws(token)?.payload['halo'] === undefined ? JWT_TYPE : ACCESS_TOKEN_TYPE;
}

/** Fetches the server's public URL, which may differ from the address that this client uses. */
async function issuerOf(api: Api): Promise<string> {
  const issuer = textOf((await api.call(`GET ${METADATA_PATH}`)).issuer);
  if (issuer === undefined) throw unexpectedResponse('/issuer');
  return issuer;
}

/** Signs a single-use proof that the client holds `key`, bound to this token and issuer. */
function proofOf(key: KeyObject, token: string, issuer: string): Promise<string> {
  const nowMs = systemClock.wallMs();
  const claims = { aud: issuer, iat: Math.floor(nowMs / 1000), ath: digestOf(token) };
  return new SignJWT({ ...claims, jti: uuidV7(systemRandom, nowMs) })
    .setProtectedHeader({ alg: 'ES256' })
    .sign(key);
}
