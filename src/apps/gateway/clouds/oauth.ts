/** Obtains a token for an MCP server with the OAuth client credentials grant (RFC 6749 §4.4). */
import { isRecord } from '#runtime/json.js';
import { bearer, type Credential, failure } from './credential.js';
import type { TokenClient } from './token-client.js';

const STANDARD_ERROR = /^(invalid_(request|client|grant|scope|target)|unauthorized_client)$/;

export interface OAuthClient {
  readonly tokenUrl: string;
  readonly clientId: string;
  /** The client secret, which changes with its file. */
  readonly key: string | null;
  /** Further form fields of the token request, such as `scope`. */
  readonly parameters: Readonly<Record<string, string>>;
}

export async function obtainOAuth(
  { tokenUrl, clientId, key, parameters }: OAuthClient,
  client: TokenClient,
  nowMs: number,
): Promise<Credential> {
  const post = async (headers: Record<string, string>, more: Record<string, string>) => {
    const response = await client.fetch(tokenUrl, {
      method: 'POST',
      headers: { accept: 'application/json', ...headers },
      body: new URLSearchParams({ grant_type: 'client_credentials', ...parameters, ...more }),
    });
    const body = await response.json().catch(() => undefined);
    return { status: response.status, body: isRecord(body) ? body : {} };
  };
  const secret = key ?? '';
  const pair = `${encodeURIComponent(clientId)}:${encodeURIComponent(secret)}`;
  let result = await post({ authorization: `Basic ${Buffer.from(pair).toString('base64')}` }, {});
  // The standard requires servers to accept Basic, but some take the secret only in the body.
  if (result.status === 400 || result.status === 401) {
    result = await post({}, { client_id: clientId, client_secret: secret });
  }
  const { error, access_token: token, expires_in: seconds } = result.body;
  if (result.status !== 200) {
    throw failure(STANDARD_ERROR.test(String(error)) ? String(error) : `HTTP_${result.status}`);
  }
  return bearer(token, Number(seconds) > 0 ? nowMs + Number(seconds) * 1000 : undefined);
}
