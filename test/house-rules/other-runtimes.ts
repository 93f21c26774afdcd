/**
 * A house rule for the code that Node does not run: the console in browsers, and the plugin in
 * OpenCode's Bun. The bundler lowers newer syntax for them, but adds no missing function. The
 * compiler's `lib` cannot exclude those functions, because the console imports the server's types.
 */
import { basename, resolve } from 'node:path';
import * as ts from 'typescript-native/ast';
import type { Symbol as DeclaredSymbol } from 'typescript-native/sync';
import { compile, compiler } from '../fixtures/compiler.js';
import { importsOf } from './imports.js';
import { lineOf, type SourceUnit, type TreeRule, type Violation } from './source.js';

const CONSOLE = 'src/apps/console/';
const PLUGIN = 'src/coding-agents/opencode/plugin/';
/** The libraries that every browser in `scripts/bundle-console.mjs` implements. */
const SUPPORTED_LIBRARY = /^lib\.(es5|es201\d|es202[0-3]|es2024\.string|dom|decorators)\./;

/** The console's and the plugin's files, and every module that their bundles contain. */
function bundledUnits(units: readonly SourceUnit[]): Set<SourceUnit> {
  const byPath = new Map(units.map((unit) => [unit.path, unit]));
  const bundled = new Set(
    units.filter(({ path }) => path.startsWith(CONSOLE) || path.startsWith(PLUGIN)),
  );
  for (const unit of bundled) {
    for (const { target = '', isTypeOnly } of importsOf(unit)) {
      const imported = byPath.get(target);
      if (imported !== undefined && !isTypeOnly) bundled.add(imported);
    }
  }
  return bundled;
}

/** Whether the compiler's libraries declare the symbol, and no supported one does. */
function isTooNew(symbol: DeclaredSymbol | undefined): boolean {
  const files = symbol?.declarations.map(({ path }) => basename(path)) ?? [];
  const libraries = files.filter((file) => file.startsWith('lib.'));
  return libraries.length > 0 && !libraries.some((file) => SUPPORTED_LIBRARY.test(file));
}

/** The name by which the node can reach a built-in function, as in `a.name` or `new Name()`. */
function usedName(node: ts.Node): ts.Node | undefined {
  if (ts.isPropertyAccessExpression(node)) return node.name;
  return ts.isNewExpression(node) ? node.expression : undefined;
}

function descendantsOf(tree: ts.SourceFile): ts.Node[] {
  const nodes: ts.Node[] = [];
  const add = (node: ts.Node): void => {
    nodes.push(node);
    node.forEachChild(add);
  };
  add(tree);
  return nodes;
}

/** `await using` has this flag too. Both need `Symbol.dispose`. */
const isUsing = (node: ts.Node): boolean =>
  ts.isVariableDeclarationList(node) && (node.flags & ts.NodeFlags.Using) !== 0;

function newerFeatures(units: readonly SourceUnit[]): Violation[] {
  const bundled = bundledUnits(units);
  const { fileNames, options } = compiler().parseConfigFile(resolve(CONSOLE, 'tsconfig.json'));
  const texts = Object.fromEntries([...bundled].map(({ path, text }) => [resolve(path), text]));
  // The project's other files declare the types of the API's responses.
  const known = new Set(units.map(({ path }) => resolve(path)));
  const rootFiles = known.intersection(new Set(fileNames)).union(new Set(Object.keys(texts)));
  using compilation = compile([...rootFiles], options, texts);
  const { program, checker } = compilation;
  return [...bundled].flatMap((unit) => {
    const nodes = descendantsOf(program.getSourceFile(resolve(unit.path))!);
    const names = nodes.flatMap((node) => usedName(node) ?? []);
    const symbols = checker.getSymbolAtLocation(names);
    const used = names.filter((_, index) => isTooNew(symbols[index]));
    return [...used, ...nodes.filter(isUsing)].map((node) => {
      const feature = isUsing(node) ? 'using' : node.getText();
      const message = `this file runs in browsers or in Bun, which may lack \`${feature}\``;
      return { path: unit.path, line: lineOf(unit, node), message };
    });
  });
}

export const otherRuntimeRules: readonly TreeRule[] = [
  { name: 'browser-features', check: newerFeatures },
];
