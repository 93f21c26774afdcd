/**
 * The actions into which the hook splits a coding agent's tool call. Policies decide each action,
 * and the strictest result applies. For example, `cat a > b` is a `shell:run`, a `file:read` and a
 * `file:write`.
 */
import { hash } from 'node:crypto';
import type { JsonObject } from '#audit/format/canonical-json.js';
import type { Facts } from './facts.js';

export const RESOURCE_TYPES = {
  'shell:run': 'Program',
  'file:read': 'File',
  'file:write': 'File',
  egress: 'Host',
  'tool:call': 'Tool',
} as const;

/** The most actions per call. Each blocks other decisions for a fraction of a millisecond. */
export const ACTIONS_MAX = 512;
/**
 * The most arguments per command. It leaves the rest of the context capacity within `VALUES_MAX`.
 */
export const ARGS_MAX = 900;
/**
 * The largest command, without its here-documents. An audit record contains it up to three times.
 */
export const COMMAND_BYTES_MAX = 64 * 1024;
/** `PATH_MAX` on Linux. */
export const PATH_LENGTH_MAX = 4_096;
/** The most variables that a call may assign or export. Each assignment copies them. */
export const ASSIGNED_MAX = 1_000;

/**
 * One thing that a tool call does. The resource's type follows from the action. The other fields
 * become its context.
 */
export type LocalAction = Facts & {
  readonly action: keyof typeof RESOURCE_TYPES;
  readonly resource: string;
  /** One simple command, without quotes. */
  readonly command?: string | undefined;
  readonly args?: readonly string[] | undefined;
  /** Whether a file is in the project. */
  readonly inside?: boolean | undefined;
  /** Part of the command or path is known only at run time. */
  readonly computed?: boolean | undefined;
  /** The action happens on another machine, behind `ssh`. */
  readonly remote?: boolean | undefined;
};

export interface LocalCall {
  readonly actions: readonly LocalAction[];
  /** The arguments that an approval is bound to, and that its approver sees. */
  readonly arguments: JsonObject;
}

/** A call that cannot be evaluated. The message tells the model what to change. */
export class UnusableCall extends Error {}

export function requireFewVariables(count: number): void {
  if (count <= ASSIGNED_MAX) return;
  throw new UnusableCall(`it sets more than ${ASSIGNED_MAX} variables: split it up`);
}

export function tooDeep(): UnusableCall {
  return new UnusableCall('the command is nested too deeply: simplify it');
}

/** Returns the size and digest that stand in for file contents, which never leave the device. */
export function summaryOf(content: string): string {
  return `[${Buffer.byteLength(content)} bytes, sha256:${hash('sha256', content)}]`;
}

/** Matches the digest in each result of `summaryOf`. */
export const SUMMARY_DIGEST = /(?<=\d bytes, )sha256:[0-9a-f]{64}(?=\])/g;

/** The distinct actions of one call, in order. */
export class ActionList {
  private readonly byText = new Map<string, LocalAction>();

  get all(): LocalAction[] {
    return [...this.byText.values()];
  }

  add(action: LocalAction): void {
    this.byText.set(JSON.stringify(action), action);
    if (this.byText.size <= ACTIONS_MAX) return;
    throw new UnusableCall(`it has more than ${ACTIONS_MAX} commands and files: split it up`);
  }
}
