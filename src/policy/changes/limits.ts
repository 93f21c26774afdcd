/** Bounds the settings that a process reports, and so the document that stores them. */
export const SETTINGS_LIMITS = { count: 4_000, name: 256, value: 8_192, bytes: 400_000 } as const;
