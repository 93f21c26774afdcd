/**
 * Tells whether the output of a PowerShell pipeline's commands reaches the model, for the facts
 * `printed` and `environment`. `../output.ts` does the same for POSIX shells.
 *
 * A stage is one command of a pipeline. `Get-Content .env | Select-String KEY` shows the file, but
 * with `Measure-Object` as its last stage it does not.
 */
import { areHarmlessNames, printsInput } from '../output.js';
import { cmdletOf } from './cmdlets.js';
import { literalOf, type Operation, type Stage } from './syntax.js';

const PRINTERS = new RegExp(
  '^(?:(?:select|where|sort|group|tee|foreach)-object|select-string|get-unique|findstr|' +
    String.raw`format-(?:table|list|wide|hex|custom)|out-(?:string|host|default)|write-\w+|` +
    'convert(?:to|from)-(?:json|csv|stringdata))$',
);
/** The usual ways to load a `.env` file, or to list its names without their values. */
const HIDES_VALUES = /SetEnvironmentVariable|env:|\[0\]|=\)?\.[*+]|\$_\.(?:Name|Key)\s*\}/i;
const TESTS = /^(?:!|-(?:not|and|or|is\w*|[ci]?(?:eq|[gl][te]|(?:not)?(?:contains|in))))$/;
const ONLY_NAMES = /^\S+\s+(?:-\w+\s+)?(?:Name|Key)\s*$/i;

/** Returns the cmdlet that a stage calls. Empty for an expression or a computed name. */
export function cmdletIn({ node }: Stage): string {
  return node.type === 'command' ? cmdletOf(literalOf(node.name)?.toLowerCase() ?? '') : '';
}

/** Whether its standard output goes to a file. */
export function isRedirected({ redirects }: Stage): boolean {
  return redirects.some(({ operator }) => /^[1*]?>/.test(operator));
}

/** Whether a later part of a pipeline shows what it gets. `text` is its source. */
export function passesOn(stage: Stage, text: string): boolean {
  const cmdlet = cmdletIn(stage);
  if (stage.node.type !== 'command' || isRedirected(stage)) return false;
  if (cmdlet === 'foreach-object') return !HIDES_VALUES.test(text);
  if (cmdlet === 'select-string') return !/\s-q/i.test(text);
  const words = stage.node.args.map((arg) => ({
    value: arg.type === 'parameter' ? `-${arg.name}` : (literalOf(arg) ?? ''),
  }));
  return PRINTERS.test(cmdlet) || printsInput(cmdlet, words);
}

/** Whether it selects only names, or only variables such as `PATH`, which hold no secret. */
export function selectsNoSecrets(stage: Stage, text: string): boolean {
  const cmdlet = cmdletIn(stage);
  if (/^(?:select-object|format-\w+)$/.test(cmdlet)) return ONLY_NAMES.test(text);
  if (!/^(?:where-object|select-string|findstr)$/.test(cmdlet) || isNegated(text)) return false;
  const pattern = text.replace(/^\S+|\$_\.\w+|\s[-/]\w+|\bName\b/gi, ' ');
  return areHarmlessNames(pattern.match(/\w+/g) ?? []);
}

/** The name or pattern of a filter that tests nothing else. */
export function selectedName(text: string): string | undefined {
  const filter =
    /^\S+ [{ ]*(?:\$_\.)?(?:process)?name -i?(?:eq|like|match) ['"]?([\w.*|-]+)['"} ]*$/i;
  return filter.exec(text)?.[1];
}

/** Whether a filter names what it leaves out, and so passes nearly everything. */
export function isNegated(text: string): boolean {
  return /[\s{(](?:-[ci]?(?:not|ne\b)|!)/i.test(text);
}

/**
 * Whether an operation's result shows its operands. False for a test, and for `-replace '=.*'`,
 * which leaves only the names of a `.env` file.
 */
export function showsOperands({ operators, operands }: Operation): boolean {
  const texts = operands.flatMap((one) => (one.type === 'list' ? one.items : one)).map(literalOf);
  return !operators.some((one) => TESTS.test(one)) && !texts.some((one) => one?.includes('=.*'));
}
