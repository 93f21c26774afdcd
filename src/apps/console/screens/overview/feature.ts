import type { Feature } from '../../feature.js';
import { lazyScreens } from '../../lazy-screens.js';

const screen = lazyScreens('overview');

export const overview: Feature = {
  label: 'Overview',
  icon: 'overview',
  needs: 'viewer',
  screens: { '/console': screen('OverviewScreen') },
};
