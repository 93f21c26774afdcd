/** House rules about sizes, names, comments, and the hosts, paths and pages that files mention. */
import * as ts from 'typescript-native/ast';
import { hasSyntaxErrors, parse } from '../fixtures/compiler.js';
import {
  commentsOf,
  kindsBetween,
  lineOf,
  type TextFile,
  type TextRule,
  type TreeRule,
  type UnitRule,
  type Violation,
  walk,
} from './source.js';

/** Sizes count statements, so that writing a value on fewer lines gains nothing. */
const FUNCTION_STATEMENTS_MAX = 70;
/** A file that is larger rarely has one job. Tests are more repetitive and may be longer. */
const SOURCE_FILE_STATEMENTS_MAX = 300;
const TEST_FILE_STATEMENTS_MAX = 500;
/** Fits two files side by side on one screen. */
const LINE_COLUMNS_MAX = 100;

/** Blocks and imports do not count. */
const STATEMENT_KINDS = kindsBetween(ts.SyntaxKind.Unknown, ts.SyntaxKind.Count).filter(
  (kind) =>
    kind !== ts.SyntaxKind.Block &&
    kind !== ts.SyntaxKind.ImportDeclaration &&
    ts.isStatement({ kind } as ts.Node),
);

const functionLength: UnitRule = {
  name: 'function-length',
  check: (unit) => {
    // Each test is measured separately, so it does not count toward the function that registers it.
    const isTest = (node: ts.Node): boolean =>
      unit.path.startsWith('test/') &&
      ts.isCallExpression(node) &&
      /(^|\.)test$/.test(node.expression.getText(unit.tree));
    const counts = new Map<ts.Node, number>();
    walk(unit.tree, STATEMENT_KINDS, (statement) => {
      for (let node = statement.parent; node !== unit.tree && !isTest(node); node = node.parent) {
        if (ts.isFunctionLike(node)) counts.set(node, (counts.get(node) ?? 0) + 1);
      }
    });
    return [...counts]
      .filter(([, count]) => count > FUNCTION_STATEMENTS_MAX)
      .map(([node, count]) => ({
        path: unit.path,
        line: lineOf(unit, node),
        message: `a function of ${count} statements; at most ${FUNCTION_STATEMENTS_MAX}`,
      }));
  },
};

const fileLength: UnitRule = {
  name: 'file-length',
  check: (unit) => {
    const isTest = unit.path.startsWith('test/');
    const most = isTest ? TEST_FILE_STATEMENTS_MAX : SOURCE_FILE_STATEMENTS_MAX;
    let count = 0;
    walk(unit.tree, STATEMENT_KINDS, () => {
      count += 1;
    });
    if (count <= most) return [];
    return [{ path: unit.path, line: 1, message: `${count} statements; at most ${most}` }];
  },
};

const lineLength: UnitRule = {
  name: 'line-length',
  check: (unit) =>
    unit.text.split('\n').flatMap((text, index) => {
      if (text.length <= LINE_COLUMNS_MAX) return [];
      const columns = [...text].length;
      // The formatter does not wrap an import of one name.
      if (columns <= LINE_COLUMNS_MAX || /^import (type )?\{ \w+ \} from /.test(text)) return [];
      const message = `${columns} columns; at most ${LINE_COLUMNS_MAX}`;
      return [{ path: unit.path, line: index + 1, message }];
    }),
};

const KEBAB_FOLDER = /^[a-z0-9]+(-[a-z0-9]+)*$/;
const VAGUE_NAMES = new Set(['util', 'utils', 'common', 'helper', 'helpers', 'manager', 'misc']);

const fileNames: UnitRule = {
  name: 'file-names',
  check: (unit) => {
    const parts = unit.path.split('/').slice(0, -1);
    const found: Violation[] = [];
    const say = (message: string): void => {
      found.push({ path: unit.path, line: 1, message });
    };
    if (!parts.every((part) => KEBAB_FOLDER.test(part))) say('a folder name is in kebab-case');
    for (const word of unit.path.split(/[/.-]/)) {
      if (VAGUE_NAMES.has(word)) say(`“${word}” says nothing: name what the file is about`);
    }
    return found;
  },
};

const declaredNames: UnitRule = {
  name: 'declared-names',
  check: (unit) => {
    const found: Violation[] = [];
    walk(
      unit.tree,
      [
        ts.SyntaxKind.ClassDeclaration,
        ts.SyntaxKind.FunctionDeclaration,
        ts.SyntaxKind.InterfaceDeclaration,
      ],
      (node) => {
        const { name } = node as
          | ts.ClassDeclaration
          | ts.FunctionDeclaration
          | ts.InterfaceDeclaration;
        if (name === undefined) return;
        const words = name.text.split(/(?=[A-Z])|_/).map((word) => word.toLowerCase());
        const empty = words.find((word) => VAGUE_NAMES.has(word));
        if (empty === undefined) return;
        const message = `“${empty}” in ${name.text} says nothing`;
        found.push({ path: unit.path, line: lineOf(unit, node), message });
      },
    );
    return found;
  },
};

const REASONED_TODO = /\b(TODO|FIXME)\(issue \d+\): \S+ \S+/;
const ANY_TODO = /\b(TODO|FIXME|XXX|HACK)\b/;

const reasonedTodos: UnitRule = {
  name: 'reasoned-todos',
  check: (unit) =>
    commentsOf(unit)
      .filter((comment) => ANY_TODO.test(comment.text) && !REASONED_TODO.test(comment.text))
      .map(({ line }) => ({
        path: unit.path,
        line,
        message: 'open work without a reason: write “(issue N): what and why” or finish it',
      })),
};

const SUPPRESSION = /@ts-(ignore|nocheck|expect-error)|(biome|eslint)-(ignore|disable)/;

const suppressions: UnitRule = {
  name: 'suppressions',
  check: (unit) =>
    commentsOf(unit)
      .filter((comment) => SUPPRESSION.test(comment.text))
      .map(({ line }) => ({
        path: unit.path,
        line,
        message: 'a silenced checker: change the code, or the rule for everyone',
      })),
};

const commentedOutCode: UnitRule = {
  name: 'commented-out-code',
  check: (unit) =>
    commentsOf(unit).flatMap((comment) => {
      if (comment.text.startsWith('/**')) return [];
      const body = comment.text.replace(/^\/\/|^\/\*|\*\/$/g, '').trim();
      if (!looksLikeCode(body)) return [];
      return [{ path: unit.path, line: comment.line, message: 'commented-out code: delete it' }];
    }),
};

/**
 * Whether a comment parses as code with an effect. Prose does not parse. A lone word, a number or
 * `label: word` does, but is not treated as code.
 */
function looksLikeCode(text: string): boolean {
  if (!/[;{}()=]/.test(text)) return false;
  const closed = text.endsWith('{') ? `${text}}` : text;
  const wrapped = `async function example() {\n${closed}\n}`;
  const [outer, ...others] = parse('comment.ts', wrapped).statements;
  if (outer === undefined || others.length > 0 || !ts.isFunctionDeclaration(outer)) return false;
  const hasEffect = outer.body?.statements.some((statement) => isRealStatement(statement, text));
  return hasEffect === true && !hasSyntaxErrors(wrapped);
}

function isRealStatement(statement: ts.Statement, text: string): boolean {
  if (ts.isLabeledStatement(statement) || ts.isEmptyStatement(statement)) return false;
  if (!ts.isExpressionStatement(statement)) return true;
  const { expression } = statement;
  const acts =
    ts.isCallExpression(expression) ||
    ts.isAwaitExpression(expression) ||
    (ts.isBinaryExpression(expression) &&
      expression.operatorToken.kind === ts.SyntaxKind.EqualsToken);
  return acts && text.endsWith(';');
}

/** A TypeScript file as comments name it: with or without folders, and `*` for any name. */
const NAMED_FILE = /`((?:[\w.*-]+\/)*[\w*-][\w.*-]*\.tsx?)`/g;

/** Comments must not refer to files that have moved or been deleted. */
const namedFilesExist: TreeRule = {
  name: 'named-files-exist',
  check: (units) => {
    const paths = units.map(({ path }) => `/${path}`);
    const isThere = (name: string): boolean => {
      const pattern = name
        .replace(/^(\.\.?\/)+/, '')
        .replace(/\./g, '\\.')
        .replace(/\*/g, '[^/]*');
      const ending = new RegExp(`/${pattern}$`);
      return paths.some((path) => ending.test(path));
    };
    return units.flatMap((unit) =>
      commentsOf(unit).flatMap(({ line, text }) =>
        [...text.matchAll(NAMED_FILE)]
          .map(([, name = '']) => name)
          .filter((name) => !isThere(name))
          .map((name) => ({ path: unit.path, line, message: `there is no file ${name}` })),
      ),
    );
  },
};

/** Written in pieces so that this file does not break its own rule. */
const PACKAGE_HOST = new RegExp(
  ['registry\\.npm', 'npmjs\\.(org|com)/', 'deb\\.debian\\.', 'pypi\\.', 'proxy\\.golang\\.'].join(
    '|',
  ),
);
const MACHINE_PATH = new RegExp(`(^|[\\s"'\`(=:])/(${['work', 'root', 'home'].join('|')})/`);

const noMachineFacts: TextRule = {
  name: 'no-machine-facts',
  check: (file) => [
    ...linesThatMatch(file, PACKAGE_HOST, 'names the host of a package registry'),
    ...linesThatMatch(file, MACHINE_PATH, 'names a path that only one machine has'),
  ],
};

/** The uppercase Markdown files that may be cited. */
const OWN_PAGES = 'README|CONTRIBUTING|CHANGELOG|SECURITY';
/** Matches ADR numbers, section references, and uppercase pages that are not in the repository. */
const OUTSIDE_DOCUMENT = new RegExp(
  `\\bADR-\\d|\\b[A-Z]+ §\\d|\\bSTYLE\\b points?|\\b(?!(?:${OWN_PAGES})\\.)[A-Z]+\\.md\\b`,
);

const documentsAreHere: TextRule = {
  name: 'documents-are-here',
  check: (file) =>
    linesThatMatch(file, OUTSIDE_DOCUMENT, 'cites what no reader has: name a page in docs/'),
};

const lockWithoutAddresses: TextRule = {
  name: 'lock-without-addresses',
  check: (file) =>
    file.path.endsWith('package-lock.json')
      ? linesThatMatch(file, /"resolved": *"(http|git)/, 'write the lock file with .npmrc in force')
      : [],
};

function linesThatMatch(file: TextFile, pattern: RegExp, message: string): Violation[] {
  if (!pattern.test(file.text)) return [];
  return file.text
    .split('\n')
    .flatMap((text, index) =>
      pattern.test(text) ? [{ path: file.path, line: index + 1, message }] : [],
    );
}

export const textUnitRules: readonly UnitRule[] = [
  functionLength,
  fileLength,
  lineLength,
  fileNames,
  declaredNames,
  reasonedTodos,
  suppressions,
  commentedOutCode,
];

export const textTreeRules: readonly TreeRule[] = [namedFilesExist];

export const textRules: readonly TextRule[] = [
  noMachineFacts,
  documentsAreHere,
  lockWithoutAddresses,
];
