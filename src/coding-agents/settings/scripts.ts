/**
 * Treats the scripts that setup writes as tables, so that they are recorded, compared, updated and
 * removed like any other settings. A plugin has one key, and a shell script one per variable.
 */
import { shellWord } from '#command-line/program/shell-word.js';
import type { Table } from './table.js';

/** The key of a plugin's whole text. */
export const SOURCE = 'source';

interface ScriptFormat {
  parse(text: string): Table;
  render(table: Table): string;
}

const HEADING = '# Written by halod setup, which keeps only the variables in this file.\n';

const PLUGIN: ScriptFormat = {
  parse: (text) => (text === '' ? {} : { [SOURCE]: text }),
  render: (table) => String(table[SOURCE] ?? ''),
};
const SHELL = variables(
  /^export (\w+)=(.*)$/gm,
  (word) => word.replace(/'([^']*)'|"([^"]*)"|\\(')/g, '$1$2$3'),
  (name, value) => `export ${name}=${shellWord(value)}`,
);
const POWERSHELL = variables(
  /^\$env:(\w+) = '(.*)'$/gm,
  (word) => word.replace(/(['\u2018-\u201b])\1/g, '$1'),
  (name, value) => `$env:${name} = '${value.replace(/['\u2018-\u201b]/g, '$&$&')}'`,
);
const FORMATS = new Map([
  ['js', PLUGIN],
  ['sh', SHELL],
  ['ps1', POWERSHELL],
]);

/** Returns a script's format by its extension. Undefined for JSON and TOML. */
export function scriptFormatOf(file: string): ScriptFormat | undefined {
  return FORMATS.get(file.slice(file.lastIndexOf('.') + 1));
}

function variables(
  assignment: RegExp,
  unquote: (word: string) => string,
  assign: (name: string, value: string) => string,
): ScriptFormat {
  return {
    parse: (text) =>
      Object.fromEntries(
        [...text.matchAll(assignment)].map(([, name, word = '']) => [name, unquote(word)]),
      ),
    render: (table) =>
      HEADING +
      Object.entries(table)
        .map(([name, value]) => `${assign(name, String(value))}\n`)
        .join(''),
  };
}
