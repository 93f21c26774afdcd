/** The demo's sample data. A feature adds its data and traffic with one entry here. */
import { agentSample } from './agents.js';
import { apiKeySample } from './api-keys.js';
import { coverageSample } from './coverage.js';
import { decisionSample } from './decisions.js';
import type { Sample } from './demo.js';
import { findingSample } from './findings.js';
import { fleetSample } from './fleet.js';
import { gatewaySample } from './gateways.js';
import { hookSample } from './hooks.js';
import { mandateSample } from './mandates.js';
import { accessSample, deviceSample, userSample } from './people.js';
import { profileSample } from './profiles.js';
import { releaseSample } from './releases.js';
import { exceptionSample, trialSample } from './rule-changes.js';
import { seatSample } from './seats.js';
import { spendingSample } from './spending.js';
import { teamSample } from './teams.js';

/** Seeded in this order. */
export const SAMPLES: readonly Sample[] = [
  userSample,
  teamSample,
  deviceSample,
  fleetSample,
  coverageSample,
  profileSample,
  gatewaySample,
  spendingSample,
  seatSample,
  apiKeySample,
  findingSample,
  decisionSample,
  mandateSample,
  accessSample,
  agentSample,
  trialSample,
  exceptionSample,
  hookSample,
  releaseSample,
];
