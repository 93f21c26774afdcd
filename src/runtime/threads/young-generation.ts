/**
 * For every long-lived worker. Node 24's default of 192 MiB lets each busy thread keep over 100 MB
 * of garbage, and with it the buffers that this garbage refers to.
 */
export const YOUNG_GENERATION = { maxYoungGenerationSizeMb: 24 };
