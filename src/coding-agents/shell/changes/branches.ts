/** Finds the commands that run only under a condition, as in `[ -f .env ] || cp sample .env`. */
import type { AndOr, If, SyntaxNode } from 'unbash';

const FILE_TEST = /^(! )?(?:test|\[\[?) (! )?-[defrs] (["']?)([\w./~${}-]+)\3(?: \]\]?)?;?$/;
/** Any other command is expected to succeed, so what follows its `&&` is no branch. */
const TEST = /^(?:! |\[|\(\(|(?:test|grep|cmp|diff|which|command -v) )/;

export interface FileTest {
  readonly path: string;
  /** The branch runs if the file is missing, and not if it exists. */
  readonly isMissing: boolean;
}

/** Consecutive children of a node that run together or not at all. */
export interface Branch {
  readonly first: SyntaxNode;
  readonly last: SyntaxNode;
  readonly test?: FileTest | undefined;
}

export function branchesOf(node: SyntaxNode, source: string): Branch[] {
  if (node.type === 'If') return branchesOfIf(node, source);
  if (node.type === 'AndOr') return branchesOfList(node, source);
  return node.type === 'Case' ? node.items.map((item) => ({ first: item, last: item })) : [];
}

function branchesOfIf(node: If, source: string): Branch[] {
  const clause = textOf(node.clause, source);
  return [node.then, ...node.elif, ...(node.else ? [node.else] : [])].map((child) => ({
    first: child,
    last: child,
    test: fileTestOf(clause, child === node.then),
  }));
}

function branchesOfList({ commands, operators }: AndOr, source: string): Branch[] {
  const branches: Branch[] = [];
  let last: SyntaxNode | undefined;
  // The list is read backward, because a branch after `&&` lasts until the next `||`.
  for (const [at, operator] of [...operators.entries()].reverse()) {
    const before = commands[at];
    const first = commands[at + 1];
    if (before === undefined || first === undefined) continue;
    const clause = textOf(before, source);
    const test = fileTestOf(clause, operator === '&&');
    last = operator === '&&' ? (last ?? first) : undefined;
    // After a longer list, `||` also runs its command if an earlier one has failed.
    if (last === undefined) branches.push({ first, last: first, test: at > 0 ? undefined : test });
    else if (TEST.test(clause)) branches.push({ first, last, test });
  }
  return branches;
}

function fileTestOf(clause: string, hasSucceeded: boolean): FileTest | undefined {
  const [, outerNot, innerNot, , path] = FILE_TEST.exec(clause) ?? [];
  const isNegated = (outerNot === undefined) !== (innerNot === undefined);
  return path === undefined ? undefined : { path, isMissing: isNegated === hasSucceeded };
}

function textOf({ pos, end }: SyntaxNode, source: string): string {
  return source.slice(pos, end).trim();
}
