import type { Feature } from '../../feature.js';
import { lazyScreens } from '../../lazy-screens.js';

const screen = lazyScreens('fleet');

export const HOME = '/console/fleet';

const openFleet = () => ['Open fleet', HOME] as const;

export const fleet: Feature = {
  label: 'Fleet',
  icon: 'fleet',
  section: 'Advanced',
  needs: 'viewer',
  screens: { [HOME]: screen('FleetScreen') },
  problems: {
    devices_noncompliant: () => ['Open fleet', `${HOME}?show=noncompliant`],
    halod_outdated: openFleet,
    release_pointer_invalid: openFleet,
    release_pointer_expiring: openFleet,
    release_pointer_failing: openFleet,
  },
};
