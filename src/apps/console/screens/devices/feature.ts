import { path } from '../../api/client.js';
import type { Feature } from '../../feature.js';
import { lazyScreens } from '../../lazy-screens.js';

const screen = lazyScreens('devices');

export const deviceHref = (id: string): string => path`/console/devices/${id}`;

export const devices: Feature = {
  label: 'Devices',
  icon: 'device',
  section: 'Identity',
  needs: 'viewer',
  screens: {
    '/console/devices': screen('DeviceList'),
    '/console/devices/:id': screen('OneDevice'),
  },
  results: { device: deviceHref },
  problems: {
    hook_missing: (id, kind) =>
      kind === 'workload'
        ? ['Open agents', '/console/agents']
        : ['Open device', id ? deviceHref(id) : '/console/devices'],
  },
};
