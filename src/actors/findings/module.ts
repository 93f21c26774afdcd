/**
 * Declares the findings module, which tracks the secrets that gateways have seen in model calls,
 * and the conversations that a provider’s safety system has stopped. The declaration lists what the
 * module stores and what it records in the audit log.
 */

import { defineModule } from '#storage/writes/module.js';
import { BY_EVENTS } from '#storage/writes/stored-data.js';
import { findingAuditEvents } from './audit-events.js';
import { secretFindings } from './contract.js';
import { secretFormatsFile } from './settings.js';

const FINDINGS = { reported: 'the findings of secrets' } as const;

export const findingsModule = defineModule({
  contract: secretFindings,
  settings: [secretFormatsFile],
  stored: {
    documents: {
      'open-findings': FINDINGS,
      'closed-findings': FINDINGS,
      'hidden-findings': FINDINGS,
      'finding-details': FINDINGS,
      'harmless-values': BY_EVENTS,
      'fingerprint-key': { harmless: 'It never changes, and a backup without it has no marks.' },
      'safety-stops': { reported: 'the list of stopped conversations' },
    },
  },
  auditEvents: findingAuditEvents,
  // Each write lists the audit events that it records.
  writes: {
    note: ['finding.opened'],
    close: ['finding.closed', 'finding.marked'],
    unmark: ['finding.unmarked'],
    createFingerprintKey: 'The key is created once, and changes no access.',
    noteStop: ['conversation.stopped'],
  },
});
