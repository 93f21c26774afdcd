/** Loads a feature's screens when one of them is first opened. */
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { importBundle } from './assets.js';
import { Loading } from './components/view.js';
import type { Screen } from './feature.js';
import { Store, useStore } from './store.js';

/** Leaves the network to the first screen and its data. */
const PRELOAD_DELAY_MS = 2_000;

type ScreenName<Module> = {
  [Name in keyof Module]: Module[Name] extends Screen ? Name : never;
}[keyof Module];

const loaders: (() => Promise<void>)[] = [];

/** `folder` is the feature's folder in `screens`, and `Module` the type of its `index.tsx`. */
export function lazyScreens<Module>(folder: string): (name: ScreenName<Module>) => Screen {
  const loaded = new Store<Module | undefined>(undefined);
  const load = async (): Promise<void> => {
    if (loaded.value === undefined) loaded.set(await importBundle<Module>(folder));
  };
  loaders.push(load);
  return (name) =>
    function LazyScreen({ params }): VNode {
      const Loaded = useStore(loaded)?.[name] as Screen | undefined;
      const [hasFailed, setFailed] = useState(false);
      useEffect(() => void load().catch(() => setFailed(true)), []);
      if (Loaded !== undefined) return <Loaded params={params} />;
      if (hasFailed) throw new Error('The screen could not be loaded');
      return <Loading />;
    };
}

/** Loads every screen in the background, so that an open tab survives an outage or an upgrade. */
export function usePreloadedScreens(): void {
  useEffect(() => {
    const timer = setTimeout(async () => {
      // A screen that fails here is loaded again when it is opened.
      for (const load of loaders) await load().catch(() => undefined);
    }, PRELOAD_DELAY_MS);
    return () => clearTimeout(timer);
  }, []);
}
