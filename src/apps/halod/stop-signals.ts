/** The signals with which a coding agent or a service manager stops `halod`. */
export const STOP_SIGNALS = ['SIGTERM', 'SIGINT'] as const;
