/** Declares the API keys module: its stored data and the audit events of each write. */
import { defineModule } from '#storage/writes/module.js';
import { apiKeyAuditEvents } from './audit-events.js';
import { apiKeys } from './contract.js';

export const apiKeysModule = defineModule({
  contract: apiKeys,
  settings: [],
  stored: { journal: ['api-keys'] },
  auditEvents: apiKeyAuditEvents,
  writes: {
    create: ['api-key.created'],
    change: ['api-key.changed'],
    rotate: ['api-key.rotated'],
    repeatRotation: ['api-key.rotated'],
    revoke: ['api-key.revoked'],
    noteUse: 'It stores only the time of a call, which has its own record.',
    setLimit: ['budget.limit-set'],
    removeLimit: ['budget.limit-removed'],
    copyLimits: 'It changes no limit.',
  },
});

declare module '#identity/secrets.js' {
  interface SecretKinds {
    /** An API key, which only admissions accept. */
    key: true;
  }
}
