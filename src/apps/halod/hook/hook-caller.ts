/**
 * The identity with which the hook calls the server: an enrolled device, or a CI job with a
 * workload's token.
 */
import type { Device } from '../device.js';
import type { JobClient } from './job-client.js';

export type HookCaller = Device | JobClient;

/** Avoids `instanceof`, so that a device's hook does not load the token exchange. */
export function isDevice(caller: HookCaller): caller is Device {
  return 'identity' in caller;
}
