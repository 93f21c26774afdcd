import type { ComponentProps } from 'preact';
import { lazyCard } from '../../lazy-card.js';
import type { SeatUsage } from './seats.js';

export const LazySeatUsage = lazyCard<ComponentProps<typeof SeatUsage>>('spend', 'SeatUsage');
