import { defineOptions } from '#command-line/options/module-options.js';
import type { GivenOptions, OptionSpec } from '#command-line/options/option-table.js';
import { parseWholeNumber } from '#command-line/options/option-values.js';

/** How long and how many call records are kept. Daily totals do not depend on it. */
export interface CallRetention {
  readonly days?: number | undefined;
  readonly recordsMax?: number | undefined;
}

const group = 'Activity log';

const FLAGS = [
  { name: 'call-records-days', value: 'N', group, help: 'Days to keep call records (default 7)' },
  {
    name: 'call-records-max',
    value: 'N',
    group,
    help: 'Most call records to keep (default 2000000); successful calls are dropped first',
  },
] as const satisfies readonly OptionSpec<string>[];

type Name = (typeof FLAGS)[number]['name'];

export const callOptions = defineOptions({
  name: 'callRetention',
  flags: FLAGS,
  parse: readCallRetention,
  forActors: (retention) => retention,
});

function readCallRetention(given: GivenOptions<Name>): CallRetention {
  const read = (name: Name, max: number): number | undefined => {
    const text = given.text(name);
    if (text === undefined) return undefined;
    return parseWholeNumber(given.origin(name), text, { min: 1, max });
  };
  return { days: read('call-records-days', 400), recordsMax: read('call-records-max', 10_000_000) };
}
