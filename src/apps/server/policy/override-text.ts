/** Describes stored overrides, and writes the `halo` commands that move or remove them. */
import type { StoredOverride } from '#actors/budgets/contract.js';
import { shellWord } from '#command-line/program/shell-word.js';
import { dollarsText } from '#runtime/text/dollars.js';
import { shortList } from '#runtime/text/short-list.js';

/** The most overrides that one message names. */
const NAMED_MAX = 10;

/** Such as `ann to $0.00, bob to $5.00 until 2027-01-31T12:00:00.000Z and 3 more`. */
export function overridesText(overrides: readonly StoredOverride[]): string {
  const first = overrides
    .slice(0, NAMED_MAX)
    .map((one) => `${one.subject} to ${overrideAmount(one)}`);
  return shortList(first, NAMED_MAX, overrides.length);
}

export function overrideAmount({ limit, unit, untilMs }: StoredOverride): string {
  const amount = unit === 'microusd' ? dollarsText(limit) : `${limit} ${unit}`;
  return untilMs === undefined ? amount : `${amount} until ${new Date(untilMs).toISOString()}`;
}

/** The commands that repeat one subject's overrides. A later one hides the earlier ones. */
export function setCommands(
  overrides: readonly StoredOverride[],
  renamed: Partial<StoredOverride>,
  ...options: string[]
): string {
  const commands = overrides.toReversed().map((one) => {
    const { budget, subject, limit, unit, untilMs } = { ...one, ...renamed };
    const amount = unit === 'microusd' ? dollarsText(limit).replaceAll(',', '') : String(limit);
    const until = untilMs === undefined ? [] : ['--until', new Date(untilMs).toISOString()];
    const words = [budget, subject, amount, ...until, '--reason', 'Renamed', ...options];
    return `\`${limitCommand(...words)}\``;
  });
  return commands.join(', ');
}

export function removeCommand({ budget, subject }: StoredOverride): string {
  return limitCommand(budget, subject, '--remove');
}

function limitCommand(...words: string[]): string {
  return `halo budget limit ${words.map(shellWord).join(' ')}`;
}
