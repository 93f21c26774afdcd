/** Compares our parser with PowerShell's own, which parses the commands and runs none of them. */
import t from 'tap';
import { cmdletOf } from '#coding-agents/shell/powershell/cmdlets.js';
import { parsePowerShell } from '#coding-agents/shell/powershell/parser.js';
import { type Command, literalOf } from '#coding-agents/shell/powershell/syntax.js';
import { COMMANDS } from '../../apps/halo/fixtures/shell-commands.js';
import { requirePrograms } from '../../fixtures/installed.js';
import { mustRunSync } from '../../fixtures/programs/child.js';
import { EVERYDAY, HARMFUL, SYNTAX } from './fixtures/powershell-commands.js';

/** Null for a source with errors. Otherwise, its commands and the targets of its redirections. */
type Reading = string[] | null;

const PARSE = `
using namespace System.Management.Automation.Language
[Console]::InputEncoding = [Console]::OutputEncoding = [Text.UTF8Encoding]::new($false)
function Show($node) {
  if ($node -is [StringConstantExpressionAst]) { $node.Value }
  elseif ($node -is [ConstantExpressionAst]) { $node.Extent.Text }
  elseif ($node -is [ArrayLiteralAst]) { ($node.Elements | % { Show $_ }) -join '␟' }
  elseif ($node -isnot [CommandParameterAst]) { '…' }
  elseif ($node.Argument) { "-$($node.ParameterName):$(Show $node.Argument)" }
  else { "-$($node.ParameterName)" }
}
$readings = foreach ($source in [Console]::In.ReadToEnd() | ConvertFrom-Json) {
  $errors = $null
  $tree = [Parser]::ParseInput($source, [ref]$null, [ref]$errors)
  $found = foreach ($node in $tree.FindAll({ $true }, $true)) {
    if ($node -is [CommandAst]) { ($node.CommandElements | % { Show $_ }) -join '␞' }
    if ($node -is [FileRedirectionAst]) { ">$(Show $node.Location)" }
  }
  @{ hasErrors = $errors.Count -gt 0; found = @($found) }
}
$aliases = Get-Alias | % { , @($_.Name, $_.Definition) }
@{ readings = $readings; aliases = $aliases } | ConvertTo-Json -Depth 4 -Compress
`;

function show(node: Command['args'][number]): string {
  if (node.type === 'list') return node.items.map(show).join('␟');
  if (node.type !== 'parameter') return literalOf(node) ?? '…';
  return node.value ? `-${node.name}:${show(node.value)}` : `-${node.name}`;
}

function ourReading(source: string): Reading {
  const { tree, hasErrors } = parsePowerShell(source);
  const found: string[] = [];
  const visit = (node: any): void => {
    if (typeof node !== 'object') return;
    if (node.type === 'command') found.push([node.name, ...node.args].map(show).join('␞'));
    for (const { target } of node.redirects ?? []) found.push(`>${show(target)}`);
    Object.values(node).forEach(visit);
  };
  visit(tree);
  return hasErrors ? null : found.sort();
}

/**
 * Two differences are intended. PowerShell keeps the text after `--%` whole, and we split it as the
 * program will. It splits `-out=a.b` before the dot, and we keep the word that the author meant.
 */
function theirReading({ hasErrors, found }: { hasErrors: boolean; found: string[] }): Reading {
  const split = (_: string, rest: string): string => rest.trim().replaceAll(' ', '␞');
  return hasErrors
    ? null
    : found.map((one) => one.replace(/--%␞(.*)/, split).replace(/(␞-\w+=\w+)␞\./, '$1.')).sort();
}

if (requirePrograms(t, 'pwsh')) {
  const own = [...SYNTAX, ...[...EVERYDAY, ...HARMFUL].map(({ powerShell }) => powerShell)];
  const sources = [...own, ...Object.values(COMMANDS).flat()];
  const env = { PATH: process.env['PATH'], HOME: t.testdir(), POWERSHELL_TELEMETRY_OPTOUT: '1' };
  const options = { env, input: JSON.stringify(sources) };
  const output = mustRunSync('pwsh', ['-NoProfile', '-Command', PARSE], options);
  const { readings, aliases } = JSON.parse(output);

  t.test('both parsers find the same errors, commands, arguments and redirections', async (t) => {
    t.ok(new Set(own).size >= 300, `${own.length} PowerShell commands, ${sources.length} in all`);
    const differences = sources.flatMap((source, at) => {
      const ours = JSON.stringify(ourReading(source));
      const theirs = JSON.stringify(theirReading(readings[at]));
      return ours === theirs ? [] : `${source} → ${ours}, not ${theirs}`;
    });
    t.strictSame(differences, []);
  });

  t.test('every alias of a cmdlet that we know leads to that cmdlet', async (t) => {
    const all: string[][] = aliases.map((pair: string[]) => pair.map((one) => one.toLowerCase()));
    const known = new Set(all.map(([name]) => cmdletOf(name!)));
    const wrong = all.filter(([name, cmdlet]) => {
      const isOurs = known.has(cmdlet!) || cmdletOf(name!) !== name;
      return isOurs && cmdletOf(name!) !== cmdletOf(cmdlet!);
    });
    t.ok(all.length > 50);
    t.strictSame(wrong, []);
  });
}
