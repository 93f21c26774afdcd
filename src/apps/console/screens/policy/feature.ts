import type { Feature } from '../../feature.js';
import { lazyScreens } from '../../lazy-screens.js';

const screen = lazyScreens('policy');

export const POLICY_HOME = '/console/policy';

export const policy: Feature = {
  label: 'Policy',
  icon: 'policy',
  needs: 'viewer',
  screens: { [POLICY_HOME]: screen('PolicyScreen'), '/console/policy/:id': screen('OneRule') },
};
