/** Daily usage as a chart or a table, and as CSV. */
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { useLocation } from 'preact-iso/router';
import { DAY_MS } from '#runtime/time/units.js';
import { api, get } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import type { Budget, History } from '../../api/types.js';
import { importBundle } from '../../assets.js';
import type { drawBars } from '../../chart.js';
import { nowMs } from '../../clock.js';
import { DownloadButton } from '../../components/download-button.js';
import { Tabs } from '../../components/filters.js';
import { Card, Empty } from '../../components/layout.js';
import { type Column, Rows } from '../../components/table.js';
import { View } from '../../components/view.js';
import { appearance } from '../../shell/theme.js';
import { useStore } from '../../store.js';
import { csv } from '../../text/download.js';
import { amount, compactAmount, inputAmount, type Unit } from '../../text/format.js';

type Day = History['days'][number];

const RANGES = [
  ['7', '7 days'],
  ['', '30 days'],
  ['90', '90 days'],
] as const;
const LABEL = new Intl.DateTimeFormat('en-US', { month: 'short', day: 'numeric', timeZone: 'UTC' });

const labelOf = ({ date }: Day): string => LABEL.format(new Date(date));
const usedOn = ({ used }: Day, unit: Unit): string =>
  used === null ? 'No data' : amount(used, unit);

/** The name of a budget's unit in a CSV heading. */
export const csvUnit = (unit: Unit): string => (unit === 'microusd' ? 'usd' : unit);

function Chart({ days, unit }: { readonly days: readonly Day[]; readonly unit: Unit }): VNode {
  const element = useRef<HTMLDivElement>(null);
  const [bundle, setBundle] = useState<{ drawBars: typeof drawBars } | 'failed'>();
  const [hovered, onHover] = useState<number>();
  const theme = useStore(appearance);
  const values = days.map(({ used }) => used);
  useEffect(
    () =>
      void importBundle<{ drawBars: typeof drawBars }>('chart').then(setBundle, () =>
        setBundle('failed'),
      ),
    [],
  );
  useEffect(() => {
    if (typeof bundle !== 'object' || element.current === null) return;
    const format = (value: number): string => compactAmount(value, unit);
    const emptyMax = 10 / inputAmount(1, unit);
    return bundle.drawBars(element.current, {
      labels: days.map(labelOf),
      values,
      emptyMax,
      format,
      onHover,
    });
  }, [bundle, theme, values.join(), days[0]?.date]);
  if (bundle === 'failed') {
    return (
      <Empty icon="warning" title="The chart could not be loaded">
        Halos may have been upgraded.{' '}
        <a href={location.href} target="_top">
          Reload the console
        </a>
      </Empty>
    );
  }
  const day = days[hovered ?? -1];
  const total = values.reduce((sum: number, used) => sum + (used ?? 0), 0);
  return (
    <>
      <p>
        <strong class="figure">{day ? usedOn(day, unit) : amount(total, unit)}</strong>{' '}
        <span class="muted">{day ? `on ${labelOf(day)}` : `reported in ${days.length} days`}</span>
      </p>
      <div
        class="chart"
        ref={element}
        role="img"
        aria-label="Bar chart of daily usage. The table below has the same values."
      />
    </>
  );
}

/** The first of the last `days` days in the budget's time zone. */
function firstDay(zone: string | undefined, days: number): string {
  const today = new Date(nowMs()).toLocaleDateString('sv-SE', { timeZone: zone ?? 'UTC' });
  return new Date(Date.parse(today) - (days - 1) * DAY_MS).toISOString().slice(0, 10);
}

/** The history of one subject, or of all together. */
export function DailyUsage({
  budget,
  subject,
}: {
  readonly budget: Budget;
  readonly subject?: string;
}): VNode {
  const { name, unit, zone } = budget;
  const { days: chosen } = useLocation().query;
  const length = Number(RANGES.find(([value]) => value === chosen)?.[0] || 30);
  const url = api('GET /api/v1/budgets/{name}/history', {
    path: { name },
    query: { subject, from: firstDay(zone, length) },
  });
  const history = useResource(url);
  const load = async (): Promise<Blob> => {
    const all = await get(url);
    const rows = all.days.map(({ date, used, adjusted }) => [
      date,
      all.zone,
      subject ?? '',
      used === null ? '' : inputAmount(used, unit),
      inputAmount(adjusted, unit),
    ]);
    return csv([
      ['date', 'zone', 'subject', `used_${csvUnit(unit)}`, `adjusted_${csvUnit(unit)}`],
      ...rows,
    ]);
  };
  const columns: Column<Day>[] = [
    ['Day', ({ date }) => date],
    ['Reported usage', (day) => usedOn(day, unit), 'number'],
    ['Adjustments', ({ adjusted }) => (adjusted === 0 ? '—' : amount(adjusted, unit)), 'number'],
  ];
  const actions = (
    <>
      <Tabs name="days" label="Range" choices={RANGES} />
      <DownloadButton name={`${name}-daily.csv`} load={load}>
        Export CSV
      </DownloadButton>
    </>
  );
  return (
    <Card
      title="Daily usage"
      note={`Days in ${history.data?.zone ?? zone ?? 'UTC'}. A gap is a day without data.`}
      actions={actions}
    >
      <View of={history}>
        {({ days }) => (
          <div class="pad">
            <Chart days={days} unit={unit} />
            <details>
              <summary>Show as a table</summary>
              <Rows
                label="Daily usage"
                columns={columns}
                keyOf={({ date }) => date}
                rows={days.toReversed()}
              />
            </details>
          </div>
        )}
      </View>
    </Card>
  );
}
