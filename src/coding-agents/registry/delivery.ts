/** How `halod` applies a profile to each coding agent. */
import { delivery as claudeCode } from '../claude-code/delivery.js';
import { delivery as codex } from '../codex/delivery.js';

import type { PerProfileAgent } from '../names.js';
import type { DeliveryPart } from '../parts/delivery.js';

export const DELIVERY_PARTS: PerProfileAgent<DeliveryPart> = {
  'claude-code': claudeCode,
  codex,
};
