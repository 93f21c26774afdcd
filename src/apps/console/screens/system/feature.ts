import type { Feature } from '../../feature.js';
import { lazyScreens } from '../../lazy-screens.js';

const screen = lazyScreens('system');

const open = (): [string, string] => ['Open system', '/console/system'];

export const system: Feature = {
  label: 'System',
  icon: 'system',
  section: 'Operations',
  needs: 'viewer',
  screens: { '/console/system': screen('System') },
  problems: {
    replica_unready: open,
    replica_vanished: open,
    replica_setting_missing: open,
    replicas_differ: open,
    database_login_rejected: open,
    database_dns_failing: open,
    policy_rejected: open,
    policy_differs: open,
    audit_stopped: open,
    audit_backlog: open,
    audit_sink_failing: open,
    delivery_failing: open,
    prices_estimated: open,
    prices_outdated: open,
    price_updates_failing: open,
  },
};
