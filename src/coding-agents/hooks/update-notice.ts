/** The ID of the notice about an outdated `halod`, to which a device adds how to update it. */
export const UPDATE_NOTICE = 'halod-update';
