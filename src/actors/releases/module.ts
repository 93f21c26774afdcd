import { defineModule } from '#storage/writes/module.js';
import { releaseAuditEvents } from './audit-events.js';
import { releases } from './contract.js';
import { releasesFile } from './settings.js';

export const releasesModule = defineModule({
  contract: releases,
  settings: [releasesFile],
  stored: {
    journal: ['releases'],
    documents: [
      'finished-run',
      'release-history',
      'release-kill',
      'release-notice',
      'release-proposal',
      'release-proposal-job',
      'verdict',
    ],
  },
  auditEvents: releaseAuditEvents,
  writes: {
    command: ['release.changed'],
    configure: ['release.configured', 'release.changed'],
    conclude: ['release.changed'],
  },
});
