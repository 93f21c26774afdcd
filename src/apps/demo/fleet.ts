/** Sample posture: rules, a signed release in a local registry, and devices that report. */

import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { signPointer } from '#actors/fleet/pointer/jws.js';
import { operation, type ResponseOf } from '#client/api/operations.js';
import { publicKeyOf } from '#command-line/files/signing-key.js';
import { packageVersion } from '#command-line/program/version.js';
import { systemClock } from '#runtime/time/clock.js';
import { DAY_SECONDS } from '#runtime/time/units.js';
import type { Demo, Sample } from './demo.js';

const DIGESTS = { current: 'sha256:9f2c41d7', previous: 'sha256:5be80a13', old: 'sha256:17c4e6f0' };
const REPORT_EVERY_MS = 5 * 60_000;

/** Device 12, the demo employee's laptop, fails the encryption rule. Device 7 is outdated. */
function factsOf(index: number): Record<string, unknown> {
  const age = index % 23 === 7 ? 2 : index % 4 === 1 ? 1 : 0;
  return {
    halodVersion: index === 7 ? '1.2.0' : packageVersion(),
    releaseDigest: Object.values(DIGESTS)[age],
    diskEncrypted: index % 41 !== 12,
    screenLockMinutes: index % 52 === 30 ? 60 : 5,
  };
}

/** Serves the signed release pointer, and returns its URL. It does not keep the process alive. */
async function startRegistry(jws: string): Promise<string> {
  const server = createServer((_request, response) => response.end(jws)).unref();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/stable.jws`;
}

/** Sends a fleet report as the device with this credential. */
export function report(
  demo: Demo,
  credential: string,
  kind: string,
  data: Record<string, unknown>,
): Promise<ResponseOf<'POST /api/v1/fleet/reports'>> {
  const at = new Date(systemClock.wallMs()).toISOString();
  return demo.call(
    operation('POST /api/v1/fleet/reports', { body: { kind, at, data } }),
    credential,
  );
}

/** Most devices in use are compliant. Idle devices report no posture. */
export const fleetSample: Sample = {
  async preparePolicy() {
    const { privateKey } = generateKeyPairSync('ed25519');
    const now = Math.floor(systemClock.wallMs() / 1000);
    const previous = [{ digest: DIGESTS.previous, until: now + 7 * DAY_SECONDS }];
    const release = { channel: 'stable', sequence: 42, version: '2.8.0', digest: DIGESTS.current };
    const jws = await signPointer(
      { ...release, exp: now + 30 * DAY_SECONDS, previous },
      privateKey,
    );
    return {
      'posture.yaml': `maxAge: 30m
require:
  - { fact: diskEncrypted, op: eq, value: true, hint: Turn on disk encryption. }
  - { fact: screenLockMinutes, op: lte, value: 15, hint: Lock the screen after 15 minutes or less. }
release:
  url: ${await startRegistry(jws)}
  allowPrivate: true
  channel: stable
  keys: ["${publicKeyOf(privateKey)}"]
`,
    };
  },
  async seed(demo) {
    const reportAll = (): Promise<unknown>[] =>
      demo.deviceCredentials.map((credential, index) =>
        report(demo, credential, 'device', factsOf(index)),
      );
    await Promise.all(reportAll());
    demo.every(REPORT_EVERY_MS, () => Promise.allSettled(reportAll()));
  },
};
