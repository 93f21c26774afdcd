/**
 * Models a fleet with device churn, and the valid responses for each device at any time. Pure: the
 * generator reports each change as it is requested or acknowledged.
 */

import type { HttpResponse } from '../generators/http-connections.js';
import type { LoadDevice } from './devices.js';

/** While a revocation is in flight, either outcome is valid. Once acknowledged, it is permanent. */
type DeviceState = 'live' | 'being-revoked' | 'revoked';

export interface FleetDevice {
  readonly device: LoadDevice;
  state: DeviceState;
}

/** An authentication to send, to check that a change is visible on the given replica. */
export interface PendingCheck {
  readonly known: FleetDevice;
  readonly replica: number;
}

export class ChurnFleet {
  private readonly live: FleetDevice[];
  private readonly revokedDevices: LoadDevice[] = [];
  private readonly pendingChecks: PendingCheck[] = [];

  constructor(
    devices: readonly LoadDevice[],
    private readonly replicas: number,
  ) {
    this.live = devices.map((device) => ({ device, state: 'live' }));
  }

  get liveDevices(): LoadDevice[] {
    return this.live.map(({ device }) => device);
  }

  get revoked(): readonly LoadDevice[] {
    return this.revokedDevices;
  }

  /** Picks an active device. `fraction` is a random number in [0, 1). */
  pick(fraction: number): FleetDevice | undefined {
    return this.live[Math.floor(fraction * this.live.length)];
  }

  /** The oldest pending check. */
  nextPendingCheck(): PendingCheck | undefined {
    return this.pendingChecks.shift();
  }

  /** Call before sending a revocation: from then on, the device may be allowed or denied. */
  revoking(known: FleetDevice): void {
    const at = this.live.indexOf(known);
    const last = this.live.pop();
    if (at >= 0 && last !== undefined && last !== known) this.live[at] = last;
    known.state = 'being-revoked';
  }

  /** The revocation was acknowledged: every replica must deny requests that start later. */
  wasRevoked(known: FleetDevice): void {
    known.state = 'revoked';
    this.revokedDevices.push(known.device);
    for (let replica = 0; replica < this.replicas; replica += 1)
      this.pendingChecks.push({ known, replica });
  }

  /** Replica `by` acknowledged the enrollment: the others must accept the device too. */
  wasEnrolled(device: LoadDevice, by: number): void {
    const known: FleetDevice = { device, state: 'live' };
    this.live.push(known);
    for (let replica = 0; replica < this.replicas; replica += 1) {
      if (replica !== by || this.replicas === 1) this.pendingChecks.push({ known, replica });
    }
  }
}

/**
 * Describes an incorrect authentication response, or returns ''. `sentAs` is the device's state
 * when the request was sent.
 */
export function faultOf(known: FleetDevice, sentAs: DeviceState, response: HttpResponse): string {
  const { id, user } = known.device;
  const allowed =
    response.status === 200 && response.body === JSON.stringify({ device: { id, user } });
  const denied = response.status === 403 && response.body.includes('"code":"device_revoked"');
  if (sentAs === 'revoked') return denied ? '' : fault('A revoked device', response);
  if (known.state === 'live') return allowed ? '' : fault('An active device', response);
  return allowed || denied ? '' : fault('A device that is being revoked', response);
}

function fault(who: string, { status, body }: HttpResponse): string {
  return `${who} got ${status} ${body}`;
}
