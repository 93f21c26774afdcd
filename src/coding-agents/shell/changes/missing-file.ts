/** Finds the commands that run only if a file is missing, as in `[ -f .env ] || cp sample .env`. */
import type { SyntaxNode } from 'unbash';

const FILE_TEST = /^(! )?(?:test|\[\[?) (! )?-[efs] (["']?)([\w./-]+)\3(?: \]\]?)?;?$/;

export interface MissingFileBranch {
  readonly path: string;
  readonly branch: SyntaxNode;
}

export function missingFileBranchOf(
  node: SyntaxNode,
  source: string,
): MissingFileBranch | undefined {
  if (node.type !== 'AndOr' && node.type !== 'If') return undefined;
  const test = node.type === 'If' ? node.clause : node.commands[0];
  const [, outerNot, innerNot, , path] =
    FILE_TEST.exec(source.slice(test?.pos, test?.end).trim()) ?? [];
  if (path === undefined) return undefined;
  const isNegated = (outerNot === undefined) !== (innerNot === undefined);
  if (node.type === 'If') {
    const branch = isNegated ? node.then : node.else;
    return branch && { path, branch };
  }
  const branch = node.operators[0] === (isNegated ? '&&' : '||') ? node.commands[1] : undefined;
  return branch && { path, branch };
}
