/**
 * The option of every undici pool and connector, which would otherwise offer HTTP/2. The gateway
 * reads raw headers, and follows each request on its own socket to know whether it was received.
 */
export const HTTP_1_ONLY = { allowH2: false } as const;
