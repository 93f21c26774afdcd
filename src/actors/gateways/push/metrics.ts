import type { MetricFamily, Sample } from '#http/metrics/families.js';
import type { PushSnapshot } from './counts.js';

/** Returns the kill list push metrics of all HTTP threads, or none until a thread has reported. */
export function pushFamilies(
  threads: ReadonlyArray<{ readonly push: PushSnapshot }>,
): MetricFamily[] {
  const pushes = threads.map(({ push }) => push);
  if (pushes.length === 0) return [];
  const sum = (of: (push: PushSnapshot) => number): number =>
    pushes.reduce((total, push) => total + of(push), 0);
  const max = (of: (push: PushSnapshot) => number): number => Math.max(...pushes.map(of));
  return [
    one(
      'gauge',
      'halo_push_streams',
      'Open WebSocket connections.',
      sum(({ streams }) => streams),
    ),
    one(
      'gauge',
      'halo_push_gateways',
      'Connected gateways, counted per HTTP thread.',
      sum(({ gateways }) => gateways),
    ),
    one(
      'gauge',
      'halo_push_gateways_behind',
      'Connected gateways that have not acknowledged the newest version.',
      sum(({ gatewaysBehind }) => gatewaysBehind),
    ),
    one(
      'gauge',
      'halo_kill_list_age_seconds',
      'Time since the kill list was last confirmed current; the maximum across HTTP threads.',
      max(({ silentMs }) => silentMs) / 1000,
    ),
    one(
      'gauge',
      'halo_kill_list_version',
      'The kill list version being served; the minimum across HTTP threads, or -1 without a list.',
      -max(({ version }) => -version),
    ),
    opened(pushes),
    one(
      'counter',
      'halo_push_frames_sent_total',
      'Frames sent to WebSocket clients.',
      sum(({ framesSent }) => framesSent),
    ),
    one(
      'counter',
      'halo_push_bytes_sent_total',
      'Bytes in the frames sent to WebSocket clients.',
      sum(({ bytesSent }) => bytesSent),
    ),
    one(
      'counter',
      'halo_push_frames_received_total',
      'Frames received from WebSocket clients.',
      sum(({ framesReceived }) => framesReceived),
    ),
    closed(pushes),
  ];
}

function one(type: 'counter' | 'gauge', name: string, help: string, value: number): MetricFamily {
  return { name, help, type, samples: [{ labels: {}, value }] };
}

/** A connection counts as resumed if its client already had a version. */
function opened(pushes: readonly PushSnapshot[]): MetricFamily {
  const all = pushes.reduce((total, push) => total + push.opened, 0);
  const resumed = pushes.reduce((total, push) => total + push.resumed, 0);
  return {
    name: 'halo_push_streams_opened_total',
    help: 'WebSocket connections opened, by whether the client resumed from a version.',
    type: 'counter',
    samples: [
      { labels: { resumed: 'true' }, value: resumed },
      { labels: { resumed: 'false' }, value: all - resumed },
    ],
  };
}

function closed(pushes: readonly PushSnapshot[]): MetricFamily {
  const byCode = new Map<string, number>();
  for (const push of pushes) {
    for (const [code, count] of Object.entries(push.closed)) {
      byCode.set(code, (byCode.get(code) ?? 0) + count);
    }
  }
  const samples: Sample[] = [...byCode].map(([code, value]) => ({ labels: { code }, value }));
  return {
    name: 'halo_push_closed_total',
    help:
      'WebSocket connections closed by the server, by close code; silent means an unresponsive ' +
      'peer.',
    type: 'counter',
    samples,
  };
}
