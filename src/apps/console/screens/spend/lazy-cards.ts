import type { ComponentProps } from 'preact';
import { lazyCard } from '../../lazy-card.js';
import type { SeatUsage } from './seats.js';
import type { Usage } from './usage.js';

export const LazyUsage = lazyCard<ComponentProps<typeof Usage>>('spend', 'Usage');
export const LazySeatUsage = lazyCard<ComponentProps<typeof SeatUsage>>('spend', 'SeatUsage');
