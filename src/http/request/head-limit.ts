/** The size limit of the request line plus headers; a larger head gets 431. */

/**
 * The limit allows for cookies shared with sibling hosts, and the original URL that proxies add.
 */
const HEAD_BYTES_MAX = 16 * 1024;
/** The native library reads this variable when it loads. */
const VARIABLE = 'UWS_HTTP_MAX_HEADERS_SIZE';

/**
 * Sets the native library's limit, unless the user has. Call it on the main thread before the
 * library first loads, because only that thread's `process.env` is the real environment.
 */
export function raiseHeadLimit(): void {
  process.env[VARIABLE] ??= String(HEAD_BYTES_MAX);
}

/** The same limit as the native library's, for the portable front end. */
export function headBytesMax(): number {
  return Number(process.env[VARIABLE] ?? HEAD_BYTES_MAX);
}
