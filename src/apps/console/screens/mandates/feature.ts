import type { Feature } from '../../feature.js';
import { lazyScreens } from '../../lazy-screens.js';

const screen = lazyScreens('mandates');

export const mandates: Feature = {
  label: 'Mandates',
  icon: 'mandate',
  section: 'Advanced',
  needs: 'viewer',
  screens: { '/console/mandates': screen('Mandates') },
};
