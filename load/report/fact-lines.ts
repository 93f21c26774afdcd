/** Prints a report's facts in words and with units. */
import { figure } from './figures.js';
import { RECORD_COLUMNS } from './record-columns.js';
import type { LoadReport } from './report.js';

/** By the last words of a fact's name. The first match applies. */
const UNITS = Object.entries({
  'mb per hour': 'MB/h',
  'mib per second': 'MiB/s',
  'per second': 'a second',
  seconds: 's',
  ms: 'ms',
  us: 'µs',
  mb: 'MB',
  mib: 'MiB',
  bytes: 'bytes',
});

/** A fact is called as on the performance page, or else by the words of its name. */
export function factLines({ facts, options }: LoadReport): string[] {
  return Object.entries(facts).map(([name, value]) => {
    const column = RECORD_COLUMNS[options.profile].find(([, of]) => of.fact === name);
    const title = column?.[0].replaceAll('`', '') ?? titleOf(name);
    const [, label = title, named] = /^(.*[^/]) \(([^)]+)\)$/.exec(title) ?? [];
    const unit = named ?? (/ \/ |ratio$/.test(label) ? 'times' : '');
    return `${label}: ${figure(value)} ${Number.isNaN(value) ? '' : unit}`.trimEnd();
  });
}

function titleOf(name: string): string {
  const words = name.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
  const [ending, unit] = UNITS.find(([one]) => words.endsWith(` ${one}`)) ?? [];
  const title =
    ending === undefined
      ? words.replace(/^of /, 'Halos of ').replace(' of ', ' / ')
      : `${words.slice(0, -ending.length)}(${unit})`;
  return title.replace(/\b(cpu|rss|http)\b|^./g, (part) => part.toUpperCase());
}
