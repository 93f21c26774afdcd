/** What coverage counts. Code outside functions runs on import, and so shows nothing. */
import * as ts from 'typescript-native/ast';
import type { SourceUnit } from '../../house-rules/source.js';

export interface Statement {
  /** `src/FILE:LINE:COLUMN`. */
  readonly position: string;
  readonly firstLine: string;
}

const COUNTED = [
  ts.isExpressionStatement,
  ts.isVariableStatement,
  ts.isIfStatement,
  ts.isReturnStatement,
  ts.isThrowStatement,
  ts.isBreakStatement,
  ts.isContinueStatement,
];

/** The statements in functions, and both arms of each conditional expression there. */
export function statementsOf({ path, tree }: SourceUnit): Statement[] {
  const statements: Statement[] = [];
  const add = (node: ts.Node): void => {
    const text = node.getText(tree);
    // Compilers drop parentheses, so a position is that of the first other token.
    const start = node.getStart(tree) + text.search(/[^(\s]/);
    const { line, character } = tree.getLineAndCharacterOfPosition(start);
    const position = `${path}:${line + 1}:${character + 1}`;
    statements.push({ position, firstLine: text.split('\n')[0]! });
  };
  const visit = (node: ts.Node): void => {
    if (isCounted(node) && ts.findAncestor(node.parent, ts.isFunctionLike) !== undefined) add(node);
    node.forEachChild(visit);
  };
  visit(tree);
  return statements;
}

function isCounted(node: ts.Node): boolean {
  const { parent } = node;
  if (parent === undefined || ts.isFunctionLike(node)) return false;
  if (ts.isConditionalExpression(parent)) {
    return node === parent.whenTrue || node === parent.whenFalse;
  }
  if (ts.isArrowFunction(parent)) return node === parent.body && !ts.isBlock(node);
  // The bundler maps no position to the `if` of an `else if`.
  if (ts.isIfStatement(node) && ts.isIfStatement(parent)) return false;
  return COUNTED.some((isKind) => isKind(node));
}
