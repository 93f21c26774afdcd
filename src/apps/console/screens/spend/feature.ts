import { withQuery } from '../../api/client.js';
import type { Feature } from '../../feature.js';
import { lazyScreens } from '../../lazy-screens.js';

const screen = lazyScreens('spend');

export const spend: Feature = {
  label: 'Spend',
  icon: 'coin',
  needs: 'viewer',
  screens: { '/console/spend': screen('SpendScreen') },
  results: { model: (model) => withQuery('/console/spend', { model }) },
};
