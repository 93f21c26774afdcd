/** Marks where each branch of a script starts and ends among the recorded changes. */
import type { SyntaxNode } from 'unbash';
import type { Condition } from '../../hooks/file-changes.js';
import type { Files } from '../../hooks/files.js';
import { known, type Variables } from '../variables.js';
import { branchesOf, type FileTest } from './branches.js';

type Visit = (child: SyntaxNode) => void;

interface Scope {
  readonly files: Files;
  readonly flow: { readonly variables: Variables };
}

/** Returns a function that calls `visit` for a child of `node`, inside that child's branches. */
export function inBranches(node: SyntaxNode, source: string, scope: Scope, visit: Visit): Visit {
  const { lists } = scope.files.changes;
  const branches = lists ? branchesOf(node, source) : [];
  if (lists === undefined || branches.length === 0) return visit;
  const starting = new Map(branches.map((branch) => [branch.first, branch]));
  const ending = Map.groupBy(branches, ({ last }) => last);
  return (child) => {
    const branch = starting.get(child);
    if (branch) lists.enterBranch(branch.test ? conditionOf(branch.test, scope) : {});
    visit(child);
    for (const _ of ending.get(child) ?? []) lists.leaveBranch();
  };
}

function conditionOf({ path, isMissing }: FileTest, { files, flow }: Scope): Condition {
  const name = /^\$\{?(\w+)\}?$/.exec(path)?.[1];
  const file = (name === undefined ? undefined : flow.variables.get(name)) ?? known(path);
  const paths = files.changes.targetsOf(file).map((target) => target.path);
  const exists = (one: string): boolean => files.exists(known(one));
  if (!isMissing) return { certain: paths.filter((one) => one.includes('*') || exists(one)) };
  return { intact: paths.filter(exists), certain: paths.filter((one) => !exists(one)) };
}
