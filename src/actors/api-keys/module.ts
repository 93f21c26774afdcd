import { defineModule } from '#storage/writes/module.js';
import { apiKeyAuditEvents } from './audit-events.js';
import { apiKeys } from './contract.js';

export const apiKeysModule = defineModule({
  contract: apiKeys,
  settings: [],
  stored: { journal: ['api-keys'] },
  auditEvents: apiKeyAuditEvents,
  writes: { create: ['api-key.created'], revoke: ['api-key.revoked'] },
});

declare module '#identity/secrets.js' {
  interface SecretKinds {
    /** An API key, which only admissions accept. */
    key: true;
  }
}
