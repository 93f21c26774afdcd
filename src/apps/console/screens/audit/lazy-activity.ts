/** The audit log's cards, for screens that show them below everything else. */
import type { ComponentProps } from 'preact';
import { lazyCard } from '../../lazy-card.js';
import type { Activity, PolicyChanges } from './activity.js';

export const LazyActivity = lazyCard<ComponentProps<typeof Activity>>('audit', 'Activity');
export const LazyPolicyChanges = lazyCard<ComponentProps<typeof PolicyChanges>>(
  'audit',
  'PolicyChanges',
);
