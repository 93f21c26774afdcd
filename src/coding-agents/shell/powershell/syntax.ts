/** The parts of PowerShell's syntax that decide which commands run, and with which arguments. */

export interface Span {
  readonly pos: number;
  readonly end: number;
}

/** A string or a bare word. Its nodes are the variables and subexpressions that it expands. */
export interface TextNode {
  readonly type: 'text';
  readonly parts: readonly (string | Node)[];
  /** The body of a here-string. */
  readonly document?: Span;
}

export interface Parameter {
  readonly type: 'parameter';
  /** Without the dash. */
  readonly name: string;
  /** As in `-Name:value`. */
  readonly value?: Node;
}

export interface Command {
  readonly type: 'command';
  readonly name: Node;
  readonly args: readonly (Node | Parameter)[];
}

export interface Redirect {
  /** Such as `>`, `2>>` or `*>`. */
  readonly operator: string;
  readonly target: Node;
}

export interface Stage extends Span {
  readonly node: Node | Command;
  readonly redirects: readonly Redirect[];
}

export interface Pipeline {
  readonly type: 'pipeline';
  readonly stages: readonly Stage[];
}

/** A property, a method call, or an index, whose name is `[]`. */
export interface Member {
  readonly type: 'member';
  readonly target: Node;
  /** In lowercase. Empty if it is computed. */
  readonly name: string;
  readonly args?: readonly Node[];
}

/** Operators are in lowercase, as written. A prefix has one operand. `@(…)` is `,`. */
export interface Operation {
  readonly type: 'operation';
  readonly operators: readonly string[];
  readonly operands: readonly Node[];
}

export interface Assignment {
  readonly type: 'assignment';
  readonly target: Node;
  readonly operator: string;
  readonly value: Node;
}

/** A statement whose `bodies` may or may not run. Its `heads` are conditions or inputs. */
export interface Control extends Span {
  readonly type: 'control';
  readonly heads: readonly Node[];
  readonly bodies: readonly Node[];
  readonly repeats: boolean;
  /** The variable that takes each value of the heads. */
  readonly variable?: string;
}

export type Node =
  | TextNode
  | Pipeline
  | Member
  | Operation
  | Assignment
  | Control
  /** The name is in lowercase, with a drive such as `env:` but without a scope. */
  | { readonly type: 'variable'; readonly name: string; readonly isSplat?: boolean }
  /** Items that commas separate. */
  | { readonly type: 'list'; readonly items: readonly Node[] }
  /** Statements that run in place, as in `(…)` and `$(…)`. In a string, it has `source`. */
  | { readonly type: 'group'; readonly statements: readonly Node[]; readonly source?: string }
  /** A script block or a function, which runs later, if at all. */
  | { readonly type: 'block'; readonly body: Node }
  | { readonly type: 'table'; readonly entries: readonly (readonly [Node, Node])[] }
  /** A type's name in lowercase, or a cast to it. */
  | { readonly type: 'type'; readonly name: string; readonly operand?: Node }
  | {
      readonly type: 'chain';
      readonly pipelines: readonly Node[];
      readonly operators: readonly string[];
    };

export type Group = Extract<Node, { type: 'group' }>;

export function literal(value: string): TextNode {
  return { type: 'text', parts: [value] };
}

/** Returns the node's text, or undefined unless it is a text that expands nothing. */
export function literalOf(node: Node | Parameter): string | undefined {
  const isLiteral = node.type === 'text' && node.parts.every((part) => typeof part === 'string');
  return isLiteral ? node.parts.join('') : undefined;
}
