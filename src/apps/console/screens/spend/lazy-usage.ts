import type { ComponentProps } from 'preact';
import { lazyCard } from '../../lazy-card.js';
import type { Usage } from './usage.js';

export const LazyUsage = lazyCard<ComponentProps<typeof Usage>>('spend', 'Usage');
