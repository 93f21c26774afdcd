/**
 * Selects how an upstream server's short-lived credential is obtained: with OAuth, or from AWS,
 * Google or Azure. Each cloud's library is loaded only by its first call.
 */
import type { Cloud } from './cloud.js';
import type { CredentialSource } from './credential.js';
import { type OAuthClient, obtainOAuth } from './oauth.js';

export interface SourceSettings {
  readonly url: string;
  readonly cloud?: Cloud | undefined;
  readonly oauth?: OAuthClient | undefined;
}

export function credentialSource(settings: SourceSettings): CredentialSource | undefined {
  const { url, cloud, oauth } = settings;
  if (oauth !== undefined) {
    return {
      what: 'an OAuth token',
      hint: 'Check oauth.tokenUrl, clientId, clientSecretFile and scope.',
      obtain: (client, nowMs) => obtainOAuth(oauth, client, nowMs),
    };
  }
  switch (cloud?.type) {
    case 'bedrock':
      return {
        what: 'AWS credentials',
        hint: 'Give the gateway an IAM role, set cloud.profile, or run `aws sso login`.',
        obtain: async (client) => (await import('./aws.js')).obtainAws(cloud, url, client),
      };
    case 'vertex':
      return {
        what: 'a Google Cloud token',
        hint:
          'Give the gateway a service account, set cloud.credentialsFile, or run ' +
          '`gcloud auth application-default login`.',
        obtain: async (client) => (await import('./google.js')).obtainGoogle(cloud, client),
      };
    case 'azure':
      return {
        what: 'a Microsoft Entra token',
        hint: 'Give the gateway a managed or workload identity, set keyFile, or run `az login`.',
        obtain: async (client) => (await import('./azure.js')).obtainAzure(url, client),
      };
    default:
      return undefined;
  }
}
