/**
 * Estimates what a `jq` or `yq` expression leaves of a file, without parsing that file. An
 * expression that only assigns or deletes keys keeps every line that does not belong to such a key.
 */

const PATH = String.raw`(?:\.[\w-]+|\.?"[^"]*"|\.?\[(?:\d*|"[^"]*")\])+`;
const ASSIGNMENT = new RegExp(String.raw`^(${PATH})\s*[+|]?=(?!=)`);
const DELETION = new RegExp(String.raw`^del\((${PATH})\)$`);
/** The parts of an expression between its pipes. */
const STAGE = /(?:"(?:\\.|[^"\\])*"|\|=|[^|"])+/gs;

/** Throws if the expression does anything else. */
export function withoutChangedKeys(expression: string, text: string): string {
  const stages = (expression.match(STAGE) ?? []).map((stage) => stage.trim());
  const keys = stages.filter((stage) => stage !== '.').map(changedKeyOf);
  return keys.reduce(withoutKey, text);
}

function changedKeyOf(stage: string): string {
  const path = (ASSIGNMENT.exec(stage) ?? DELETION.exec(stage))?.[1] ?? '';
  const names = path.replace(/\[\d*\]/g, '').match(/(?<=")[^"]+(?="(?:$|[\].[]))|[\w-]+/g);
  const key = names?.at(-1);
  if (key === undefined) throw new Error('the expression is unknown');
  return key;
}

/** Removes each line that has the key, at any depth, and the lines of its value. */
function withoutKey(text: string, key: string): string {
  const hasKey = new RegExp(String.raw`(?<![\w-])${RegExp.escape(key)}["']?\s*[:=]`);
  let keyIndent: number | undefined;
  const kept = text.split('\n').filter((line) => {
    // In YAML, the dash of a list's item can have the indentation of the list's key.
    const indent = line.search(/[^\s-]|$/);
    if (keyIndent !== undefined && (indent > keyIndent || line.trim() === '')) return false;
    keyIndent = hasKey.test(line) ? indent : undefined;
    return keyIndent === undefined;
  });
  return kept.join('\n');
}
