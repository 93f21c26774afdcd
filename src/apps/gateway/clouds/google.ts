/** Obtains an access token for Vertex AI from Google's Application Default Credentials. */
import { GoogleAuth } from 'google-auth-library';
import type { RequestInit } from 'undici';
import type { CloudOf } from './cloud.js';
import { bearer, type Credential } from './credential.js';
import type { TokenClient } from './token-client.js';

export async function obtainGoogle(
  { project, credentialsFile }: CloudOf<'vertex'>,
  client: TokenClient,
): Promise<Credential> {
  const send = (url: URL, { method = 'GET', headers, body }: RequestInit) =>
    client.fetch(url, { method, headers: [...(headers as Headers)], body: body ?? null });
  const google = new GoogleAuth({
    scopes: 'https://www.googleapis.com/auth/cloud-platform',
    // Without this, the library looks up a project by running gcloud or calling the metadata
    // service.
    projectId: project,
    clientOptions: { transporterOptions: { fetchImplementation: send as unknown as typeof fetch } },
  });
  // As an option, the file would print a warning at each renewal. The warning is about files from
  // untrusted sources, and the library has no other way to load a credential of any type.
  Object.assign(google, { keyFilename: credentialsFile });
  const auth = await google.getClient();
  // With workload identity federation, the library gives its token exchange a client of its own.
  const { stsCredential } = auth as { stsCredential?: { transporter: unknown } };
  if (stsCredential !== undefined) stsCredential.transporter = auth.transporter;
  const { token } = await auth.getAccessToken();
  const billed = auth.quotaProjectId ? ['x-goog-user-project', auth.quotaProjectId] : [];
  return bearer(token, auth.credentials.expiry_date ?? undefined, ...billed);
}
