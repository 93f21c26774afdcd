/** House rules about tests: names, assertions, properties, timeouts and child processes. */
import * as ts from 'typescript-native/ast';
import { importsOf } from './imports.js';
import {
  lineOf,
  type SourceUnit,
  type TreeRule,
  type UnitRule,
  type Violation,
  walk,
} from './source.js';

interface NamedTest {
  readonly name: string;
  readonly line: number;
  /**
   * The block that registers the test. Names are unique per block, and top-level names globally.
   */
  readonly block: ts.Node;
}

const isTestFile = (unit: SourceUnit): boolean => unit.path.endsWith('.test.ts');

/** Every `test('name', …)` and `t.test('name', …)` whose name is a plain string. */
function testsOf(unit: SourceUnit): NamedTest[] {
  const found: NamedTest[] = [];
  walk(unit.tree, [ts.SyntaxKind.CallExpression], (node) => {
    if (!ts.isCallExpression(node)) return;
    const [name] = node.arguments;
    if (name === undefined || !ts.isStringLiteralLikeNode(name)) return;
    const { expression } = node;
    const called = ts.isPropertyAccessExpression(expression) ? expression.name : expression;
    if (!ts.isIdentifier(called) || called.text !== 'test') return;
    found.push({ name: name.text, line: lineOf(unit, node), block: blockOf(node) });
  });
  return found;
}

function blockOf(node: ts.Node): ts.Node {
  let block = node.parent;
  while (!ts.isBlock(block) && !ts.isSourceFile(block)) block = block.parent;
  return block;
}

const uniqueTestNames: TreeRule = {
  name: 'unique-test-names',
  check: (units) => {
    const places = new Map<string, string>();
    const blocks = new Map<ts.Node, number>();
    return units.filter(isTestFile).flatMap((unit) =>
      testsOf(unit).flatMap(({ name, line, block }) => {
        if (!blocks.has(block)) blocks.set(block, blocks.size);
        const scope = ts.isSourceFile(block) ? 'top' : blocks.get(block);
        const key = `${scope} ${name}`;
        const first = places.get(key);
        places.set(key, first ?? `${unit.path}:${line}`);
        if (first === undefined) return [];
        return [{ path: unit.path, line, message: `“${name}” is also the name at ${first}` }];
      }),
    );
  },
};

/** A file's duration depends on what runs concurrently, so only the runner sets a timeout. */
const noFileTimeouts: UnitRule = {
  name: 'no-file-timeouts',
  check: (unit) =>
    !isTestFile(unit)
      ? []
      : unit.tree.statements
          .filter((statement) => /^\w+\.setTimeout\(/.test(statement.getText(unit.tree)))
          .map((statement) => ({
            path: unit.path,
            line: lineOf(unit, statement),
            message: 'the runner limits the time of a file; set TAP_TIMEOUT for a longer run',
          })),
};

/** tap's assertions that compare their second argument loosely. */
const LOOSE = /(^|\.)t\.(match\w*|has|hasStrict|notHas\w*|resolveMatch|rejects|throws)$/;

/** These equate `0` with `false`, `'1'` with `1` and `{}` with `[]`, whatever their arguments. */
const LOOSE_EQUALITY = /(^|\.)t\.(same|notSame)$/;

const strictEquality: UnitRule = {
  name: 'strict-equality',
  check: (unit) => {
    const found: Violation[] = [];
    walk(unit.tree, [ts.SyntaxKind.PropertyAccessExpression], (node) => {
      if (!LOOSE_EQUALITY.test(node.getText())) return;
      const message = `${node.getText()} compares loosely: use strictSame or strictNotSame`;
      found.push({ path: unit.path, line: lineOf(unit, node), message });
    });
    return found;
  },
};

/** Whether tap compares this argument as a reader expects. */
function isUnambiguous(method: string, pattern: ts.Expression): boolean {
  const text = pattern.getText();
  if (ts.isRegularExpressionLiteral(pattern) || /^(new RegExp|containing)\(/.test(text))
    return true;
  // These two also take an error class, or the assertion's own message.
  const isMessage = ts.isStringLiteralLikeNode(pattern) || ts.isTemplateExpression(pattern);
  return /(rejects|throws)$/.test(method) && (isMessage || /^\w*Error$/.test(text));
}

const exactMatches: UnitRule = {
  name: 'exact-matches',
  check: (unit) => {
    const found: Violation[] = [];
    walk(unit.tree, [ts.SyntaxKind.CallExpression], (node) => {
      if (!ts.isCallExpression(node) || !ts.isPropertyAccessExpression(node.expression)) return;
      const pattern = node.arguments[1];
      const method = node.expression.getText();
      if (pattern === undefined || !LOOSE.test(method) || isUnambiguous(method, pattern)) return;
      const message = `${method} compares loosely: use test/fixtures/match.ts`;
      found.push({ path: unit.path, line: lineOf(unit, node), message });
    });
    return found;
  },
};

/** The functions of fast-check that return a promise. */
const PROPERTY_RUNNERS = new Set([
  'assert',
  'check',
  'sample',
  'statistics',
  'asyncModelRun',
  'scheduledModelRun',
]);

/** The only import that lets the rule find every use of fast-check by its name. */
const FAST_CHECK_IMPORT = /^import (\* as fc|type .*) from /s;

/** Assertions that call a function, and ignore the promise that it returns. */
const SYNCHRONOUS_ASSERTIONS = /\.(doesNotThrow|throws)$/;
/** Assertions that wait for a promise. */
const PROMISE_ASSERTIONS = /\.(resolves|rejects)$/;

const isCallOf = (names: RegExp, node: ts.Node): boolean =>
  ts.isCallExpression(node) && names.test(node.expression.getText());

/** Returning the promise does not count, because the rule cannot see whether a caller awaits it. */
function isAwaitedCall(callee: ts.Node): boolean {
  const call = callee.parent;
  if (!ts.isCallExpression(call) || call.expression !== callee) return false;
  if (ts.findAncestor(call, (node) => isCallOf(SYNCHRONOUS_ASSERTIONS, node))) return false;
  const promise = isCallOf(PROMISE_ASSERTIONS, call.parent) ? call.parent : call;
  return ts.isAwaitExpression(promise.parent);
}

/** What is wrong with an import of fast-check, or with a use of the name `fc`. */
function propertyFault(node: ts.Node): string | undefined {
  if (ts.isStringLiteral(node)) {
    const isHidden = node.text === 'fast-check' && !FAST_CHECK_IMPORT.test(node.parent.getText());
    return isHidden ? "write import * as fc from 'fast-check'" : undefined;
  }
  if (!ts.isIdentifier(node) || node.text !== 'fc') return undefined;
  const { parent } = node;
  if (ts.isNamespaceImport(parent) || ts.isQualifiedName(parent)) return undefined;
  if (!ts.isPropertyAccessExpression(parent)) return 'use fast-check only as fc.NAME';
  if (!PROPERTY_RUNNERS.has(parent.name.text) || isAwaitedCall(parent)) return undefined;
  return `write await ${parent.getText()}(…), or the test passes before its property has run`;
}

const awaitedProperties: UnitRule = {
  name: 'awaited-properties',
  check: (unit) => {
    const found: Violation[] = [];
    if (!importsOf(unit).some(({ library }) => library === 'fast-check')) return found;
    walk(unit.tree, [ts.SyntaxKind.StringLiteral, ts.SyntaxKind.Identifier], (node) => {
      const message = propertyFault(node);
      if (message !== undefined) found.push({ path: unit.path, line: lineOf(unit, node), message });
    });
    return found;
  },
};

const CHILD_FIXTURE = 'test/fixtures/programs/child.ts';
const MAY_SPAWN = [
  CHILD_FIXTURE,
  // The runner supervises the test processes themselves.
  'test/run.ts',
  'test/runner/',
  // This program is copied into a guest machine, without the fixture.
  'test/deploy/machine/guest/agent.ts',
  // This test passes Node's `spawnSync` to the code under test, and starts nothing itself.
  'test/apps/halod/node-finder.test.ts',
];

/** Private code for starting and stopping programs repeats the races that the fixture handles. */
const childProcesses: UnitRule = {
  name: 'child-processes',
  check: (unit) => {
    const { path } = unit;
    if (!path.startsWith('test/') || MAY_SPAWN.some((start) => path.startsWith(start))) return [];
    return importsOf(unit)
      .filter(({ library = '' }) => /^(node:)?child_process$/.test(library))
      .map(({ line }) => ({ path, line, message: `start programs through ${CHILD_FIXTURE}` }));
  },
};

export const testNameRules: readonly UnitRule[] = [
  noFileTimeouts,
  exactMatches,
  strictEquality,
  awaitedProperties,
  childProcesses,
];

export const testNameTreeRules: readonly TreeRule[] = [uniqueTestNames];
