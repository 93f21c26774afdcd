/** The card of seat usage for other screens, whose first download does not include it. */
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { importBundle } from '../../assets.js';
import type { SeatUsage } from './seats.js';

interface Bundle {
  readonly SeatUsage: typeof SeatUsage;
}

export function LazySeatUsage(props: Parameters<typeof SeatUsage>[0]): VNode | null {
  const [bundle, setBundle] = useState<Bundle>();
  // The rest of the screen works without it.
  useEffect(() => void importBundle<Bundle>('spend').then(setBundle, () => undefined), []);
  return bundle === undefined ? null : <bundle.SeatUsage {...props} />;
}
