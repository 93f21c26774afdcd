/** The error of a command's request to a server. */
import type { Outage } from '#client/repeats/outage.js';

/** A problem (RFC 9457), a missing or malformed response, or an unusable token file. */
export class ApiError extends Error {
  constructor(
    message: string,
    readonly problem: {
      readonly status?: number;
      readonly code?: string;
      /** A cause that is more specific than the code, such as `disk_full`. */
      readonly condition?: string | undefined;
      readonly requestId?: string;
      readonly retryable?: boolean;
      /** Absent if a repetition would fail in the same way. */
      readonly outage?: Outage | undefined;
    } = {},
  ) {
    super(message);
    this.name = 'ApiError';
  }
}
