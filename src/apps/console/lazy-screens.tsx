/** Loads a feature's screens when one of them is first opened. */
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { importBundle } from './assets.js';
import { after } from './clock.js';
import { Loading } from './components/view.js';
import type { Screen } from './feature.js';
import { Store, useStore } from './store.js';

/** The delay before preloading, which leaves the network to the first screen and its data. */
const PRELOAD_DELAY_MS = 2_000;

/** The exports of a feature's `index.tsx`, by name. */
type Module = Readonly<Record<string, Screen | undefined>>;

const loaders: (() => Promise<void>)[] = [];

/** Returns a function that creates a lazy screen from an export of `screens/<folder>/index.tsx`. */
export function lazyScreens(folder: string): (name: string) => Screen {
  const loaded = new Store<Module | undefined>(undefined);
  const load = async (): Promise<void> => {
    if (loaded.value === undefined) loaded.set(await importBundle<Module>(folder));
  };
  loaders.push(load);
  return (name) =>
    function LazyScreen({ params }): VNode {
      const module = useStore(loaded);
      const Loaded = module?.[name];
      const [hasFailed, setFailed] = useState(false);
      useEffect(() => void load().catch(() => setFailed(true)), []);
      if (Loaded !== undefined) return <Loaded params={params} />;
      if (module !== undefined) throw new Error(`${folder} has no screen ${name}`);
      if (hasFailed) throw new Error('The screen could not be loaded');
      return <Loading />;
    };
}

/** Loads every screen in the background, so that an open tab survives an outage or an upgrade. */
export function usePreloadedScreens(): void {
  useEffect(() => after(PRELOAD_DELAY_MS, preload), []);
}

async function preload(): Promise<void> {
  // A screen that fails here is loaded again when it is opened.
  for (const load of loaders) await load().catch(() => undefined);
}
