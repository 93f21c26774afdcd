/** Obtains a Microsoft Entra token for an Azure provider, from Azure's default credential chain. */
import {
  DefaultAzureCredential,
  type DefaultAzureCredentialOptions,
  ManagedIdentityCredential,
} from '@azure/identity';
import { bearer, type Credential } from './credential.js';
import type { TokenClient } from './token-client.js';

type HttpClient = NonNullable<DefaultAzureCredentialOptions['httpClient']>;

export async function obtainAzure(url: string, client: TokenClient): Promise<Credential> {
  const isFoundry = !/\.(openai|cognitiveservices)\.azure\.com$/.test(new URL(url).hostname);
  const scope = `https://${isFoundry ? 'ai' : 'cognitiveservices'}.azure.com/.default`;
  const options = { httpClient: httpClientOf(client) };
  const { AZURE_TOKEN_CREDENTIALS: only = '', AZURE_CLIENT_ID: clientId } = process.env;
  // `DefaultAzureCredential` ignores the options if it is limited to managed identity.
  const credential = /^\s*ManagedIdentityCredential\s*$/i.test(only)
    ? new ManagedIdentityCredential({ ...options, ...(clientId && { clientId }) })
    : new DefaultAzureCredential(options);
  const { token, expiresOnTimestamp } = await credential.getToken(scope);
  return bearer(token, expiresOnTimestamp);
}

/** Adapts the gateway's `TokenClient` to the HTTP interface of Azure's library. */
function httpClientOf(client: TokenClient): HttpClient {
  return {
    async sendRequest(request) {
      const { url, method, body, timeout } = request;
      // Outside Azure, a short timeout ends the probe of the metadata service.
      const signal = timeout > 0 ? client.signalAfter(timeout) : null;
      const sent = [...request.headers].filter(([name]) => !/^content-length$/i.test(name));
      const init = { method, headers: sent, body: (body as string | undefined) || null, signal };
      const reply = await client.fetch(url, init);
      // The library does not export its class of headers.
      const headers = new (request.headers.constructor as new () => typeof request.headers)();
      for (const [name, value] of reply.headers) headers.set(name, value);
      return { request, status: reply.status, headers, bodyAsText: await reply.text() };
    },
  };
}
