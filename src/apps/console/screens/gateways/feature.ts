import { path } from '../../api/client.js';
import type { Feature } from '../../feature.js';
import { lazyScreens } from '../../lazy-screens.js';

const screen = lazyScreens('gateways');

export const hrefOf = (id: string): string => path`/console/gateways/${id}`;

export const gateways: Feature = {
  label: 'Gateways',
  icon: 'gateway',
  section: 'Operations',
  needs: 'viewer',
  screens: {
    '/console/gateways': screen('GatewayList'),
    '/console/gateways/:id': screen('OneGateway'),
  },
  results: { gateway: hrefOf },
  problems: {
    gateway_lagging: (id) => ['Open gateway', hrefOf(id)],
    gateway_disconnected: (id) => ['Open gateway', hrefOf(id)],
  },
};
