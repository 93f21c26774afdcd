/** The demo's sample data. A feature adds its data and traffic with one entry here. */
import { agentSample } from './agents.js';
import { decisionSample } from './decisions.js';
import type { Sample } from './demo.js';
import { fleetSample } from './fleet.js';
import { gatewaySample } from './gateways.js';
import { hookSample } from './hooks.js';
import { mandateSample } from './mandates.js';
import { accessSample, deviceSample, userSample } from './people.js';
import { releaseSample } from './releases.js';
import { spendingSample } from './spending.js';

/** Seeded in this order. */
export const SAMPLES: readonly Sample[] = [
  userSample,
  deviceSample,
  fleetSample,
  gatewaySample,
  spendingSample,
  decisionSample,
  mandateSample,
  accessSample,
  agentSample,
  hookSample,
  releaseSample,
];
