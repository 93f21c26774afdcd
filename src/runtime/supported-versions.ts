/** The oldest programs that this release works with. No code exists for anything older. */

/** The previous release, beside which a server runs during a rolling upgrade. */
export const REPLICA_VERSION_MIN = '2.0.0';

/** Laptops are updated by hand, so raise this only when that lets code be deleted. */
export const HALOD_VERSION_MIN = '1.3.0';
