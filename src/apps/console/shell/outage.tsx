/**
 * The outage notice. Its instructions are bundled, because nothing can be loaded during an outage.
 */
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { ApiError } from '../api/client.js';
import { deadline } from '../clock.js';
import { Notice } from '../components/layout.js';

const PROBE_WITHIN_MS = 2_500;

async function readiness(): Promise<string> {
  try {
    const response = await fetch('/readyz', { signal: deadline(PROBE_WITHIN_MS) });
    const { reasons = [], status } = await response.json().catch(() => ({}));
    return `${response.status} ${reasons.join(', ') || (status ?? '')}`;
  } catch {
    return 'no response';
  }
}

/**
 * Shows the notice with the result of `/readyz`. Each failed poll passes a new `error`, which
 * repeats that probe.
 */
export function Outage({
  error,
  isOpen,
}: {
  readonly error: ApiError;
  readonly isOpen?: boolean;
}): VNode {
  const [probe, setProbe] = useState('checking…');
  useEffect(() => void readiness().then(setProbe), [error]);
  return (
    <div role="alert">
      <Notice
        tone="danger"
        title={error.status === 0 ? 'Halos is not reachable' : 'Halos is unavailable'}
      >
        <p>
          Gateways keep enforcing their last kill list. New kills and other changes fail until Halos
          recovers. This page retries automatically.
        </p>
        <p>
          Readiness (<code>/readyz</code>): <code>{probe}</code>
        </p>
        <details open={isOpen}>
          <summary>Emergency instructions</summary>
          <ul>
            <li>
              To stop an agent now, stop its process or its gateway, or revoke its key at the model
              provider.
            </li>
            <li>
              Check that the replicas are running and can reach PostgreSQL, or that the data
              directory’s disk has space.
            </li>
            <li>Proxies that ask Halos on every request reject all devices and users meanwhile.</li>
            <li>
              During a storage outage, an admin token still reads the last known devices, requests
              and gateways.
            </li>
            <li>
              When Halos is back, repeat any kill that failed and wait for the gateways to confirm
              it.
            </li>
          </ul>
        </details>
      </Notice>
    </div>
  );
}
