/** Lets a screen embed another feature's component without adding it to the screen's own bundle. */

import type { FunctionComponent, VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { importBundle } from './assets.js';

/**
 * Returns a component that downloads the bundle of `screens/<folder>/index.tsx`, and then renders
 * its export `name`. Until then it renders nothing.
 */
export function lazyCard<Props extends object>(
  folder: string,
  name: string,
): FunctionComponent<Props> {
  type Bundle = Readonly<Record<string, FunctionComponent<Props>>>;
  return function LazyCard(props): VNode | null {
    const [bundle, setBundle] = useState<Bundle>();
    // A failed download is ignored, because the rest of the screen works without the card.
    useEffect(() => void importBundle<Bundle>(folder).then(setBundle, () => undefined), []);
    const Card = bundle?.[name];
    return Card === undefined ? null : <Card {...props} />;
  };
}
