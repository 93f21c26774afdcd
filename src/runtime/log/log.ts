/**
 * The runtime's structured logging interface, implemented with pino when a process or thread
 * starts. Fields are not filtered, so callers must omit secrets and request bodies.
 */

/** Plain data; each entry becomes a JSON property. */
export type LogFields = Readonly<Record<string, unknown>>;

/** The message is a constant full sentence. Variable data goes in the fields. */
export interface Log {
  debug(fields: LogFields, message: string): void;
  info(fields: LogFields, message: string): void;
  warn(fields: LogFields, message: string): void;
  error(fields: LogFields, message: string): void;
}

export const silentLog: Log = {
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
};
