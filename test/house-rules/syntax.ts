/** House rules about the language: types, exports, injected time. */
import * as ts from 'typescript-native/ast';
import { lineOf, type SourceUnit, type UnitRule, type Violation, walk } from './source.js';

const isTest = (unit: SourceUnit): boolean => unit.path.startsWith('test/');
const isSource = (unit: SourceUnit): boolean => unit.path.startsWith('src/');
/** The plugin for OpenCode runs inside that program, without the runtime's parser and clock. */
const hasRuntime = (unit: SourceUnit): boolean =>
  isSource(unit) && !unit.path.startsWith('src/coding-agents/opencode/plugin/');

/** Builds a rule about single nodes. `validate` returns a message for a node that violates it. */
function nodeRule(
  name: string,
  applies: (unit: SourceUnit) => boolean,
  kinds: readonly ts.SyntaxKind[],
  validate: (node: ts.Node, unit: SourceUnit) => string | undefined,
): UnitRule {
  return {
    name,
    check: (unit) => {
      const found: Violation[] = [];
      if (!applies(unit)) return found;
      walk(unit.tree, kinds, (node) => {
        const message = validate(node, unit);
        if (message !== undefined) {
          found.push({ path: unit.path, line: lineOf(unit, node), message });
        }
      });
      return found;
    },
  };
}

const outsideTests = (unit: SourceUnit): boolean => !isTest(unit);

/** Biome forbids the `!` of an expression, but not that of a declaration. */
const noDefiniteAssignment = nodeRule(
  'no-definite-assignment',
  outsideTests,
  [ts.SyntaxKind.PropertyDeclaration, ts.SyntaxKind.VariableDeclaration],
  (node) => {
    const isAsserted = ts.isPropertyDeclaration(node)
      ? node.postfixToken?.kind === ts.SyntaxKind.ExclamationToken
      : ts.isVariableDeclaration(node) && node.exclamationToken !== undefined;
    return isAsserted ? 'give it a value instead of `!`' : undefined;
  },
);

function unwrapped(node: ts.Expression): ts.Expression {
  const isWrapper = ts.isParenthesizedExpression(node) || ts.isAsExpression(node);
  return isWrapper ? unwrapped(node.expression) : node;
}

/** These forms only keep the formatter from giving each value its own line. */
const plainLiterals = nodeRule(
  'plain-literals',
  () => true,
  [ts.SyntaxKind.SpreadAssignment, ts.SyntaxKind.SpreadElement, ts.SyntaxKind.VariableDeclaration],
  (node) => {
    if (ts.isSpreadAssignment(node) || ts.isSpreadElement(node)) {
      const spread = unwrapped(node.expression);
      const isLiteral = ts.isObjectLiteralExpression(spread) || ts.isArrayLiteralExpression(spread);
      return isLiteral ? 'write the items of this literal without a spread' : undefined;
    }
    if (!ts.isVariableDeclaration(node) || !ts.isArrayBindingPattern(node.name)) return undefined;
    const value = node.initializer && unwrapped(node.initializer);
    if (value === undefined || !ts.isArrayLiteralExpression(value)) return undefined;
    return value.elements.some(ts.isSpreadElement) ? undefined : 'declare each variable separately';
  },
);

/** The console only displays what the server has parsed. */
const oneJsonParser = nodeRule(
  'one-json-parser',
  (unit) => hasRuntime(unit) && !/^src\/(runtime\/json\.ts|apps\/console\/)/.test(unit.path),
  [ts.SyntaxKind.PropertyAccessExpression],
  (node) => {
    const isParser = node.getText() === 'JSON.parse';
    return isParser ? 'use fromJson, because JSON.parse can misread keys' : undefined;
  },
);

const UNTYPED_DISPATCH = new Set(['ActorHandlers', 'ActorCall', 'defineActor', 'isWriteOf']);

/** A cast or an untyped handler would still compile after the contract has changed. */
const typedPayloads = nodeRule(
  'typed-payloads',
  (unit) => unit.path.startsWith('src/actors/'),
  [ts.SyntaxKind.AsExpression, ts.SyntaxKind.ImportSpecifier],
  (node) => {
    const isUntyped = ts.isImportSpecifier(node)
      ? UNTYPED_DISPATCH.has((node.propertyName ?? node.name).text)
      : ts.isAsExpression(node) && /(^|\.)payload$/.test(unwrapped(node).getText());
    return isUntyped
      ? 'take payload types from the contract: use streamActor or plainActor, and WriteOf'
      : undefined;
  },
);

/** The only modules that may touch the real clock and the system's randomness. */
const PROVIDERS = new Set([
  'src/runtime/time/clock.ts',
  'src/runtime/random.ts',
  'src/apps/console/clock.ts',
]);
const BARE_NAMES = new Set(['setTimeout', 'setInterval', 'setImmediate']);
const BARE_RANDOM = new Set(['randomUUID', 'randomBytes', 'randomInt', 'getRandomValues']);
const BARE_MEMBERS = new Set([
  'Date.now',
  'Math.random',
  'performance.now',
  'process.hrtime',
  'AbortSignal.timeout',
]);
const TIMER_MODULES = new Set(['node:timers', 'node:timers/promises', 'timers', 'timers/promises']);

const injectedTime = nodeRule(
  'injected-time',
  (unit) => hasRuntime(unit) && !PROVIDERS.has(unit.path),
  [
    ts.SyntaxKind.ImportDeclaration,
    ts.SyntaxKind.NewExpression,
    ts.SyntaxKind.PropertyAccessExpression,
    ts.SyntaxKind.Identifier,
  ],
  (node) => {
    const use = bareUse(node);
    return use === undefined ? undefined : `${use} is injected: take a Clock or a Random`;
  },
);

function bareUse(node: ts.Node): string | undefined {
  if (ts.isImportDeclaration(node) && ts.isStringLiteral(node.moduleSpecifier)) {
    return TIMER_MODULES.has(node.moduleSpecifier.text) ? node.moduleSpecifier.text : undefined;
  }
  if (ts.isNewExpression(node) && node.expression.getText() === 'Date') {
    return node.arguments?.length ? undefined : 'new Date()';
  }
  if (ts.isPropertyAccessExpression(node)) {
    const text = node.getText();
    if (BARE_MEMBERS.has(text)) return text;
    const globally = node.expression.getText() === 'globalThis' && BARE_NAMES.has(node.name.text);
    return globally || BARE_RANDOM.has(node.name.text) ? text : undefined;
  }
  if (!ts.isIdentifier(node)) return undefined;
  const isBare = BARE_NAMES.has(node.text) || BARE_RANDOM.has(node.text);
  return isBare && !isMemberOrDeclaredName(node) ? node.text : undefined;
}

/** Whether the identifier names a member, a field or a type, not the global function itself. */
function isMemberOrDeclaredName(node: ts.Identifier): boolean {
  const { parent } = node;
  if (ts.isTypeQueryNode(parent)) return true;
  if (ts.isPropertyAccessExpression(parent)) return parent.name === node;
  const names =
    ts.isPropertyAssignment(parent) ||
    ts.isMethodDeclaration(parent) ||
    ts.isMethodSignatureDeclaration(parent) ||
    ts.isPropertySignatureDeclaration(parent) ||
    ts.isPropertyDeclaration(parent) ||
    ts.isParameterDeclaration(parent);
  return names && parent.name === node;
}

function hasModifier(node: ts.Node, kind: ts.SyntaxKind): boolean {
  return node.getModifiers()?.some((one) => one.kind === kind) ?? false;
}

function isHidden(member: ts.MethodDeclaration | ts.GetAccessorDeclaration): boolean {
  return ts.isPrivateIdentifier(member.name) || hasModifier(member, ts.SyntaxKind.PrivateKeyword);
}

/** A module's exported functions, exported arrow functions, and members of exported classes. */
function exportedFunctions(statement: ts.Statement): ts.SignatureDeclaration[] {
  if (!hasModifier(statement, ts.SyntaxKind.ExportKeyword)) return [];
  if (ts.isFunctionDeclaration(statement)) return [statement];
  if (ts.isVariableStatement(statement)) {
    return statement.declarationList.declarations.flatMap(({ initializer, type }) => {
      if (type !== undefined || initializer === undefined) return [];
      const given = ts.isArrowFunction(initializer) || ts.isFunctionExpression(initializer);
      return given ? [initializer] : [];
    });
  }
  if (!ts.isClassDeclaration(statement)) return [];
  return statement.members.flatMap((member) => {
    const gives = ts.isMethodDeclaration(member) || ts.isGetAccessorDeclaration(member);
    return gives && !isHidden(member) ? [member] : [];
  });
}

/** The inferred type of a route is what the compiler checks its callers against. */
function returnsRoutes({ path }: SourceUnit, given: ts.SignatureDeclaration): boolean {
  const named = ts.isVariableDeclaration(given.parent) ? given.parent : given;
  const name = ts.getNameOfDeclaration(named)?.getText() ?? '';
  return /routes?\.ts$/.test(path) && /Routes?$/.test(name);
}

const exportedReturnTypes: UnitRule = {
  name: 'exported-return-types',
  check: (unit) =>
    unit.tree.statements
      .flatMap(exportedFunctions)
      .filter((given) => given.type === undefined && !returnsRoutes(unit, given))
      .map((given) => ({
        path: unit.path,
        line: lineOf(unit, given),
        message: 'an exported function needs an explicit return type',
      })),
};

export const syntaxRules: readonly UnitRule[] = [
  noDefiniteAssignment,
  plainLiterals,
  oneJsonParser,
  typedPayloads,
  injectedTime,
  exportedReturnTypes,
];
