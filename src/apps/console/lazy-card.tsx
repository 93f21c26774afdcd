/** A card for other features' screens, whose first download does not include it. */
import type { FunctionComponent, VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { importBundle } from './assets.js';

/** `name` is an export of `index.tsx` in that folder of `screens`. */
export function lazyCard<Props extends object>(
  folder: string,
  name: string,
): FunctionComponent<Props> {
  type Bundle = Readonly<Record<string, FunctionComponent<Props>>>;
  return function LazyCard(props): VNode | null {
    const [bundle, setBundle] = useState<Bundle>();
    // The rest of the screen works without it.
    useEffect(() => void importBundle<Bundle>(folder).then(setBundle, () => undefined), []);
    const Card = bundle?.[name];
    return Card === undefined ? null : <Card {...props} />;
  };
}
