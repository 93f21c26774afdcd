/** House rules that keep tests on Node as it is shipped: no replaced functions, no V8 flags. */
import { isBuiltin } from 'node:module';
import * as ts from 'typescript-native/ast';
import { mustRunSync } from '../fixtures/programs/child.js';
import {
  lineOf,
  parseUnit,
  type SourceUnit,
  STRING_KINDS,
  type UnitRule,
  type Violation,
  walk,
} from './source.js';

/** The one flag that any test may use. */
const ALLOWED_FLAG = '--expose-gc';
/** By file, the other flag that it may use. */
const FLAG_EXCEPTIONS: Readonly<Record<string, string>> = {
  // The manual tells users to size the heap with this flag, and the test checks what it promises.
  'test/apps/server/store-full.long.test.ts': '--max-old-space-size',
};
/** V8's other one-word flags, such as `--log`, are also options of many programs. */
const ONE_WORD_FLAGS = ['--jitless', '--harmony', '--predictable', '--prof', '--maglev', '--opt'];

/** Calls that change their first argument. */
const MUTATORS = [
  /^Object\.(assign|defineProperty|defineProperties|setPrototypeOf)$/,
  /^Reflect\.(set|defineProperty|deleteProperty)$/,
  /\.(intercept|capture|mock\.(method|getter|setter))$/,
];
/** Calls whose only purpose is to replace Node's functions. */
const REPLACERS = /(^|\.)(syncBuiltinESMExports|mock\.timers\.enable)$/;
/** State that programs are meant to set. */
const SETTABLE = /^process\.(env\.|exitCode$)/;
/** A string with one of these words may be a script for a child process. */
const SCRIPT = /\b(import|require|global|globalThis|process|prototype)\b/;

/** The rules' own files contain the flags and scripts that they reject. */
const applies = ({ path }: SourceUnit): boolean =>
  path.startsWith('test/') && !path.startsWith('test/house-rules/');

/** The text of a string or template, with a placeholder for each substitution. */
function textOf(node: ts.Node): string | undefined {
  if (ts.isStringLiteralLikeNode(node)) return node.text;
  if (!ts.isTemplateExpression(node)) return undefined;
  return [node.head, ...node.templateSpans.map((span) => span.literal)]
    .map(({ text }) => text)
    .join('x');
}

const isScope = (node: ts.Node): boolean =>
  ts.isBlock(node) ||
  ts.isFunctionLike(node) ||
  ts.isIterationStatement(node, false) ||
  ts.isSourceFile(node);

/** The innermost declaration that is visible at `use`. */
function declarationOf(use: ts.Identifier): ts.Node | undefined {
  const byScope = new Map<ts.Node | undefined, ts.Node>();
  walk(use.getSourceFile(), [ts.SyntaxKind.Identifier], (node) => {
    if (!ts.isIdentifier(node) || node.text !== use.text) return;
    const { parent } = node;
    const declares =
      ts.isVariableDeclaration(parent) ||
      ts.isParameterDeclaration(parent) ||
      ts.isBindingElement(parent) ||
      ts.isImportClause(parent) ||
      ts.isImportSpecifier(parent) ||
      ts.isNamespaceImport(parent) ||
      ts.isFunctionDeclaration(parent) ||
      ts.isClassDeclaration(parent);
    if (declares && parent.name === node)
      byScope.set(ts.findAncestor(parent.parent, isScope), parent);
  });
  return byScope.get(ts.findAncestor(use, (node) => byScope.has(node)));
}

function builtinNamed(specifier: ts.Node | undefined): string | undefined {
  const name = specifier && textOf(specifier);
  return name !== undefined && isBuiltin(name) ? name.replace('node:', '') : undefined;
}

/** What a declared name stands for, if that belongs to Node. */
function declaredPath(declaration: ts.Node): string | undefined {
  const imported = ts.findAncestor(declaration, ts.isImportDeclaration);
  if (imported !== undefined) {
    const module = builtinNamed(imported.moduleSpecifier);
    if (module === undefined || !ts.isImportSpecifier(declaration)) return module;
    return `${module}.${(declaration.propertyName ?? declaration.name).text}`;
  }
  if (ts.isBindingElement(declaration)) {
    const owner = declaredPath(declaration.parent.parent);
    return owner && `${owner}.${(declaration.propertyName ?? declaration.name)?.getText()}`;
  }
  const isConstant = declaration.parent.flags & ts.NodeFlags.Const;
  const value = ts.isVariableDeclaration(declaration) && isConstant && declaration.initializer;
  return value ? nodePath(value) : undefined;
}

/** The dotted path of an expression that is a global, a built-in module or a member of one. */
function nodePath(node: ts.Node): string | undefined {
  if (
    ts.isParenthesizedExpression(node) ||
    ts.isAsExpression(node) ||
    ts.isNonNullExpression(node) ||
    ts.isAwaitExpression(node)
  ) {
    return nodePath(node.expression);
  }
  if (ts.isPropertyAccessExpression(node) || ts.isElementAccessExpression(node)) {
    const owner = nodePath(node.expression);
    return owner && `${owner}.${ts.isPropertyAccessExpression(node) ? node.name.text : '*'}`;
  }
  if (ts.isCallExpression(node)) {
    const isLoad = /^(require|import)$/.test(node.expression.getText());
    return isLoad ? builtinNamed(node.arguments[0]) : undefined;
  }
  if (!ts.isIdentifier(node)) return undefined;
  const declaration = declarationOf(node);
  if (declaration !== undefined) return declaredPath(declaration);
  // `node --eval` offers the built-in modules as globals.
  return node.text in globalThis || isBuiltin(node.text) ? node.text : undefined;
}

/** What the node replaces or deletes, if that belongs to Node. */
function replacedBy(node: ts.Node): string | undefined {
  if (ts.isDeleteExpression(node)) return nodePath(node.expression);
  if (ts.isBinaryExpression(node)) {
    const { kind } = node.operatorToken;
    const assigns = kind >= ts.SyntaxKind.FirstAssignment && kind <= ts.SyntaxKind.LastAssignment;
    return assigns ? nodePath(node.left) : undefined;
  }
  if (!ts.isCallExpression(node)) return undefined;
  const called = node.expression.getText();
  if (REPLACERS.test(called)) return 'a built-in module';
  const [first, second] = node.arguments;
  if (/\.mock(Import|Require)$/.test(called) && second && ts.isObjectLiteralExpression(second)) {
    return second.properties.map((one) => builtinNamed(ts.getNameOfDeclaration(one))).find(Boolean);
  }
  const owner = first && MUTATORS.some((one) => one.test(called)) ? nodePath(first) : undefined;
  return owner && `${owner}.*`;
}

const REPLACING_KINDS = [
  ts.SyntaxKind.DeleteExpression,
  ts.SyntaxKind.BinaryExpression,
  ts.SyntaxKind.CallExpression,
  ...STRING_KINDS,
];

function replacements(unit: SourceUnit): Violation[] {
  const found: Violation[] = [];
  walk(unit.tree, REPLACING_KINDS, (node) => {
    const add = (message: string) =>
      found.push({ path: unit.path, line: lineOf(unit, node), message });
    const replaced = replacedBy(node);
    if (replaced !== undefined && !SETTABLE.test(replaced)) {
      add(`this replaces ${replaced}: inject a dependency, or cause a real fault`);
    }
    const text = textOf(node);
    if (text === undefined || !SCRIPT.test(text)) return;
    for (const { message } of replacements(parseUnit(unit.path, text))) add(message);
  });
  return found;
}

const noReplacedBuiltIns: UnitRule = {
  name: 'no-replaced-built-ins',
  check: (unit) => (applies(unit) ? replacements(unit) : []),
};

let v8Flags: ReadonlySet<string> | undefined;

function isV8Flag(flag: string): boolean {
  v8Flags ??= new Set([
    ...ONE_WORD_FLAGS,
    ...(mustRunSync(process.execPath, ['--v8-options']).match(/(?<=^ {2})--\w+-[\w-]+/gm) ?? []),
  ]);
  return v8Flags.has(flag) || v8Flags.has(flag.replace(/^--no-?/, '--'));
}

/** The V8 flags in a string, or whatever a call of `setFlagsFromString` sets. */
function flagsIn(node: ts.Node): string[] {
  if (ts.isCallExpression(node) && /(^|\.)setFlagsFromString$/.test(node.expression.getText())) {
    return node.arguments.map((argument) => textOf(argument) ?? argument.getText());
  }
  const options = textOf(node)?.match(/(?<![\w-])--\w[\w-]*/g) ?? [];
  return options.map((option) => option.replaceAll('_', '-')).filter(isV8Flag);
}

const noV8Flags: UnitRule = {
  name: 'no-v8-flags',
  check: (unit) => {
    const found: Violation[] = [];
    if (!applies(unit)) return found;
    walk(unit.tree, [ts.SyntaxKind.CallExpression, ...STRING_KINDS], (node) => {
      for (const flag of flagsIn(node)) {
        if (flag === ALLOWED_FLAG || flag === FLAG_EXCEPTIONS[unit.path]) continue;
        const message = `${flag} is a V8 flag, and tests may use only ${ALLOWED_FLAG}`;
        found.push({ path: unit.path, line: lineOf(unit, node), message });
      }
    });
    return found;
  },
};

export const plainNodeRules: readonly UnitRule[] = [noReplacedBuiltIns, noV8Flags];
