import { defineModule } from '#storage/writes/module.js';
import { catalogs } from './contract.js';

export const catalogModule = defineModule({
  contract: catalogs,
  settings: [],
  stored: { documents: ['gateway-catalog'] },
  auditEvents: {},
  writes: { publish: 'It describes a gateway’s files, and allows nothing.' },
});
