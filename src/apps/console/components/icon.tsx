/** Line icons on a 24-unit grid. Screen readers skip them, so each needs a label next to it. */
import type { VNode } from 'preact';

const RING = 'M3 12a9 9 0 1 0 18 0a9 9 0 1 0-18 0';
const PATHS = {
  overview: 'M4 4h6v8H4zM14 4h6v4h-6zM14 12h6v8h-6zM4 16h6v4H4z',
  stop: 'M8.5 3h7L21 8.5v7L15.5 21h-7L3 15.5v-7zM8.5 12h7',
  device: 'M5 5h14v11H5zM2 19.5h20',
  fleet: 'M12 3l7.5 3v6q0 6-7.5 9q-7.5-3-7.5-9V6zM8.7 12l2.4 2.4l4.2-4.8',
  people:
    'M5.5 8a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0-7 0' +
    'M3 20a6 5.5 0 0 1 12 0M16 5a3.2 3.2 0 0 1 0 6M18 15q3 1.5 3 5',
  team: 'M9 3h6v5H9zM3 16h6v5H3zM15 16h6v5h-6zM12 8v4M6 16v-4h12v4',
  inbox: 'M3 13l3-8h12l3 8v6H3zM3 13h5l1.5 3h5l1.5-3h5',
  mandate: 'M6 3h13v18H6zM9.5 8h6M9.5 14.5l2 2l4-4.5',
  chart: 'M4 4v16h16M9 16v-4M13.5 16V7M18 16v-6',
  coin: `${RING}M14.5 9.5C13 7.5 9.5 8 9.5 10c0 2.5 5 1.5 5 4c0 2-3.5 2.5-5 .5M12 6.5v11`,
  activity: 'M3 12h4l3-7l4 14l3-7h4',
  log: 'M6 3h9l4 4v14H6zM9.5 11h6M9.5 15h6',
  agent: 'M5 8h14v11H5zM12 4v4M9.5 13v1M14.5 13v1M2.5 12v3M21.5 12v3',
  policy: 'M12 4v16M7 20h10M5 7h14M5 7l-3 7h6zM19 7l-3 7h6z',
  model: 'M12 3l8 4.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5l8-4.5M12 12v9',
  gateway: 'M4 8h15M15 4l4 4l-4 4M20 16H5M9 12l-4 4l4 4',
  system: 'M4 4h16v7H4zM4 13h16v7H4zM7.5 7.5h.1M7.5 16.5h.1',
  key: 'M3 15a4.5 4.5 0 1 0 9 0a4.5 4.5 0 1 0-9 0M11 12l9-8M16.5 7.5l3 3',
  search: 'M4 10.5a6.5 6.5 0 1 0 13 0a6.5 6.5 0 1 0-13 0M15.5 15.5L20 20',
  ok: `${RING}M8 12.5l2.7 2.7L16 9.5`,
  info: `${RING}M12 11v5M12 8v.1`,
  todo: RING,
  warning: 'M12 4l9.5 16h-19zM12 10v4.5M12 17.3v.1',
  lock: 'M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3',
  menu: 'M4 6h16M4 12h16M4 18h16',
  close: 'M6 6l12 12M18 6L6 18',
} as const;

export type IconName = keyof typeof PATHS;

/** Inherits the color and size of the surrounding text. */
export function Icon({ name }: { readonly name: IconName }): VNode {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}

export function Logo(): VNode {
  return (
    <span class="logo">
      <svg viewBox="0 0 32 32" aria-hidden="true">
        <rect width="32" height="32" rx="8" fill="#4f46e5" />
        <ellipse cx="16" cy="10.5" rx="8.5" ry="3.3" fill="none" stroke="#fff" stroke-width="2.2" />
        <circle cx="16" cy="21.5" r="4.5" fill="#fff" />
      </svg>
      Halos
    </span>
  );
}
