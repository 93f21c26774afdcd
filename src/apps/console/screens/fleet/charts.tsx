/** Bar charts of the fleet, and its required release. Labels filter the device list. */
import type { VNode } from 'preact';
import { type Query, withQuery } from '../../api/client.js';
import type { Fleet } from '../../api/types.js';
import { Badge, Card, Facts, type Tone } from '../../components/layout.js';
import { Time } from '../../components/time.js';
import { counted, sentenceCase } from '../../text/format.js';
import { POSTURE_TONES } from './posture.js';

const BARS_MAX = 6;
/** The API's name for all values beyond those that it lists. */
const OTHER = 'other';

interface Bar {
  readonly label: string;
  readonly devices: number;
  readonly tone: Tone;
  readonly filter?: Query;
}

export function Bars({
  title,
  bars,
}: {
  readonly title: string;
  readonly bars: readonly Bar[];
}): VNode {
  const total = Math.max(
    1,
    bars.reduce((sum, { devices }) => sum + devices, 0),
  );
  return (
    <Card title={title}>
      <ul class="list ranking bars">
        {bars.map(({ label, devices, tone, filter }) => (
          <li key={label}>
            <div>
              <div class="spread">
                {filter ? (
                  <a
                    class="sentence"
                    href={withQuery('/console/fleet', { show: 'all', ...filter })}
                  >
                    {label}
                  </a>
                ) : (
                  <span>{label}</span>
                )}
                <span class="number">{devices.toLocaleString('en-US')}</span>
              </div>
              <div class={`meter ${tone}`}>
                <span style={{ width: `${(100 * devices) / total}%` }} />
              </div>
            </div>
          </li>
        ))}
      </ul>
    </Card>
  );
}

/** The most common values, and one bar for the rest. */
export function tallied(tally: Fleet['versions'], parameter?: string): Bar[] {
  const shown = tally.filter(({ name }) => name !== OTHER).slice(0, BARS_MAX);
  const bars: Bar[] = shown.map(({ name, devices }) => ({
    label: name,
    devices,
    tone: name === 'unknown' ? 'neutral' : 'info',
    ...(parameter && { filter: { [parameter]: name } }),
  }));
  const rest = tally.reduce((sum, one) => sum + (shown.includes(one) ? 0 : one.devices), 0);
  return rest === 0 ? bars : [...bars, { label: OTHER, devices: rest, tone: 'neutral' }];
}

function Release({ of }: { readonly of: NonNullable<Fleet['pointer']> }): VNode {
  const { state, channel, version, sequence, digest, expiresAt, previous = [] } = of;
  return (
    <Card
      title="Required release"
      actions={<Badge tone={state === 'valid' ? 'ok' : 'danger'}>{sentenceCase(state)}</Badge>}
    >
      <div class="pad">
        <Facts
          of={{
            Version: version ? `${version} (${channel}, sequence ${sequence})` : 'Unknown',
            Digest: digest && <code>{digest}</code>,
            Expiry: expiresAt && <Time at={expiresAt} />,
          }}
        />
        {previous.length > 0 && (
          <details>
            <summary>{counted(previous.length, 'older release')} still accepted</summary>
            {previous.map((one) => (
              <p key={one.digest} class="small">
                <code>{one.digest}</code> becomes outdated <Time at={one.until} />
              </p>
            ))}
          </details>
        )}
      </div>
    </Card>
  );
}

/**
 * The fleet's charts. There are at most three, so that the device list stays in view: a required
 * release replaces the chart of platforms.
 */
export function Charts({ of }: { readonly of: Fleet }): VNode {
  const { posture, versions, platforms, pointer } = of;
  const postures = (['compliant', 'noncompliant', 'unknown'] as const).map((one) => ({
    label: sentenceCase(one),
    devices: posture[one],
    tone: POSTURE_TONES[one],
    filter: { show: one },
  }));
  return (
    <div class="columns thirds">
      <Bars title="Posture" bars={postures} />
      <Bars title="halod versions" bars={tallied(versions, 'version')} />
      {pointer ? (
        <Release of={pointer} />
      ) : (
        <Bars title="Platforms" bars={tallied(platforms, 'platform')} />
      )}
    </div>
  );
}
