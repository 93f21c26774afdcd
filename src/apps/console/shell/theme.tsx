/** The theme follows the system unless the user chooses one. */
import type { VNode } from 'preact';
import { Store, useStore } from '../store.js';

const STORAGE_KEY = 'halos-theme';
const theme = new Store('auto');

/** Incremented when the colors may have changed, so that charts redraw: a canvas ignores CSS. */
export const appearance = new Store(0);
const repaint = (): void => appearance.set(appearance.value + 1);
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', repaint);

function apply(name: string): void {
  theme.set(name);
  document.documentElement.dataset.theme = name;
  repaint();
}

/**
 * Uses `localStorage`. If site data is blocked it throws, and the choice lasts as long as the tab.
 */
function withStorage<T>(use: (storage: Storage) => T): T | undefined {
  try {
    return use(localStorage);
  } catch {
    return undefined;
  }
}

apply(withStorage((storage) => storage.getItem(STORAGE_KEY)) ?? 'auto');

/** Persists the choice in `localStorage`. */
export function ThemeSelect(): VNode {
  const choose = (name: string): void => {
    apply(name);
    withStorage((storage) => storage.setItem(STORAGE_KEY, name));
  };
  return (
    <select
      aria-label="Theme"
      value={useStore(theme)}
      onChange={(event) => choose(event.currentTarget.value)}
    >
      <option value="auto">Auto theme</option>
      <option value="light">Light</option>
      <option value="dark">Dark</option>
    </select>
  );
}
