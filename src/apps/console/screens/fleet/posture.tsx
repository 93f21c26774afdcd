/**
 * Shows a device's posture (whether it meets the rules of `posture.yaml`) and how to fix it, on the
 * Fleet, device and My access screens.
 */

import type { VNode } from 'preact';
import { api } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import type { DevicePosture } from '../../api/types.js';
import {
  Badge,
  Card,
  Facts,
  InlineCode,
  Named,
  Notice,
  type Tone,
} from '../../components/layout.js';
import { type Column, Rows } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { View } from '../../components/view.js';
import { sentenceCase } from '../../text/format.js';

type Verdict = Pick<DevicePosture, 'posture' | 'reasons'>;

export const POSTURE_TONES = {
  compliant: 'ok',
  noncompliant: 'danger',
  unknown: 'warning',
} as const satisfies Record<Verdict['posture'], Tone>;

/** A posture's badge, in the same color as its bar in the chart. */
export function PostureBadge({ posture }: Pick<Verdict, 'posture'>): VNode {
  return <Badge tone={POSTURE_TONES[posture]}>{sentenceCase(posture)}</Badge>;
}

/** Shows each reason's remediation hint above its detail. */
function Fixes({ reasons }: Pick<Verdict, 'reasons'>): VNode {
  return (
    <div class="stack tight">
      {reasons.map(({ detail, hint }, at) => (
        <Named key={at} sub={hint && detail}>
          <InlineCode text={hint ?? detail} />
        </Named>
      ))}
    </div>
  );
}

const FACT_COLUMNS: Column<[string, unknown]>[] = [
  ['Reported fact', ([name]) => name],
  ['Value', ([, value]) => <code>{JSON.stringify(value)}</code>],
];

export function DevicePostureCard({ id }: { readonly id: string }): VNode {
  const resource = useResource(api('GET /api/v1/devices/{id}/posture', { path: { id } }));
  const query = { kind: 'device', reporter: id };
  const reports = useResource(api('GET /api/v1/fleet/reports', { query }));
  const facts = Object.entries(reports.data?.items[0]?.data ?? {});
  return (
    <Card title="Posture" note="As the device reports it.">
      <View of={resource}>
        {({ posture, release, reportedAt, reasons }) => (
          <div class="pad">
            <Facts
              of={{
                Posture: <PostureBadge posture={posture} />,
                'Last report': <Time at={reportedAt} />,
                Release: release !== 'unknown' && sentenceCase(release),
              }}
            />
            {reasons.length > 0 && (
              <Notice tone={reasons[0]?.code === 'no_policy' ? 'info' : POSTURE_TONES[posture]}>
                <Fixes reasons={reasons} />
              </Notice>
            )}
          </div>
        )}
      </View>
      {facts.length > 0 && (
        <Rows label="Reported facts" columns={FACT_COLUMNS} rows={facts} keyOf={([name]) => name} />
      )}
    </Card>
  );
}

/** The caller's devices that are not compliant. Shows nothing without a posture policy. */
export function OwnPosture(): VNode | null {
  const all =
    useResource(api('GET /api/v1/me/posture', { query: { limit: 500 } })).data?.items ?? [];
  const checked = all.filter(({ reasons }) => reasons.every(({ code }) => code !== 'no_policy'));
  const failing = checked.filter(({ posture }) => posture !== 'compliant');
  if (checked.length === 0) return null;
  if (failing.length === 0) return <Notice tone="ok" title="Your devices are compliant" />;
  return (
    <Card
      title="Fix your devices"
      note="Some services reject these devices. A fix counts as soon as halod reports it."
    >
      <ul class="list">
        {failing.map(({ id, name, platform, posture, reasons }) => (
          <li key={id}>
            <Named sub={platform}>{name}</Named>
            <Fixes reasons={reasons} />
            <PostureBadge posture={posture} />
          </li>
        ))}
      </ul>
    </Card>
  );
}
