/**
 * Issues and verifies the tokens with which devices report seat usage, and limits each device's
 * rate of reports. A token carries an HMAC, so every replica verifies it without storage.
 */
import { BoundedCache } from '#runtime/collections/bounded-cache.js';
import { failure, toError } from '#runtime/failure.js';
import type { Clock } from '#runtime/time/clock.js';
import { DAY_MS, MINUTE_MS } from '#runtime/time/units.js';
import type { EvidenceRecorder } from '#storage/writes/audit-recorder.js';
import { callProblems } from '../problems.js';

const LABEL = 'usage-token';
const TOKEN = /^(halo_usage_([\w-]{1,64})\.(\d{1,15}))\.([\da-f.]{1,128})$/;
/** A token's lifetime outlasts a long weekend, so that a client's start rarely needs the server. */
const TOKEN_TTL_MS = 7 * DAY_MS;
/** A busy session exports every five seconds, so this serves 25 of them. */
export const EXPORTS_PER_MINUTE_MAX = 300;
/** The devices that export within one minute. */
const DEVICES_MAX = 50_000;

export class UsageTokens {
  private readonly windows = new BoundedCache<string, { endMs: number; count: number }>(
    DEVICES_MAX,
  );

  constructor(
    private readonly keys: Pick<EvidenceRecorder, 'hmac' | 'isHmac'>,
    private readonly clock: Pick<Clock, 'wallMs' | 'monotonicMs'>,
  ) {}

  issue(device: string): { readonly token: string; readonly expiresAtMs: number } {
    const expiresAtMs = Math.floor(this.clock.wallMs()) + TOKEN_TTL_MS;
    const claims = `halo_usage_${device}.${expiresAtMs}`;
    return { token: `${claims}.${this.keys.hmac(LABEL, claims)}`, expiresAtMs };
  }

  /** Returns the token's device, or null if it is invalid. Throws `seat_rate_exceeded`. */
  admit(token: string): string | null {
    const [, claims = '', device, expiresAtMs, hmac = ''] = TOKEN.exec(token) ?? [];
    if (device === undefined || Number(expiresAtMs) <= this.clock.wallMs()) return null;
    if (!this.keys.isHmac(LABEL, claims, hmac)) return null;
    const nowMs = this.clock.monotonicMs();
    let window = this.windows.get(device);
    if (window === undefined || window.endMs <= nowMs) {
      window = { endMs: nowMs + MINUTE_MS, count: 0 };
      this.windows.set(device, window);
    }
    window.count += 1;
    if (window.count <= EXPORTS_PER_MINUTE_MAX) return device;
    const { code, detail } = callProblems.seat_rate_exceeded;
    throw toError(failure(code, detail, Math.ceil((window.endMs - nowMs) / 1_000)));
  }
}
