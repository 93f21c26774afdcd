/** Selects the actions of a hook's call that could lose a hidden secret. */
import type { SecretRisk } from '#actors/decisions/hooks/contract.js';
import type { LocalAction } from '#coding-agents/hooks/actions.js';
import type { CodingAgent } from '#coding-agents/names.js';
import { PRODUCTS } from '#coding-agents/registry/product.js';
import { DOWNLOADED_SCRIPT, UNKNOWN_PROGRAM } from '#coding-agents/shell/programs.js';
import type { CanonicalRequest } from '#policy/request/request.js';

const SHELL_WITHOUT_SCRIPT = /^(?:(?:ba|z|da|k|fi|t?c)?sh|pwsh|powershell|cmd|su|sudo)(?: -\S*)*$/;

/** What a hook has found out about the files of a call. Each number is the index of an action. */
export interface FileFacts {
  /** The actions that replace a whole file. */
  readonly replaces?: readonly number[] | undefined;
  /** The actions that replace or delete a file, but lose none of its secrets. */
  readonly keeps?: readonly number[] | undefined;
  /** An action that drops a secret which Git cannot restore. */
  readonly drops?: { readonly at: number; readonly kind: 'rewrite' | 'deletion' } | undefined;
}

interface Call extends FileFacts {
  readonly agent: CodingAgent;
  readonly actions: readonly LocalAction[];
}

export function secretRisksOf(
  { agent, actions, replaces, keeps, drops }: Call,
  requestOf: (action: LocalAction) => CanonicalRequest,
): SecretRisk[] {
  const replacing = new Set(replaces);
  const keeping = new Set(keeps);
  const mayOpenShell = PRODUCTS[agent].typesWithoutHook && actions.some(isShellWithoutScript);
  const risks = actions.flatMap((action, at): SecretRisk[] => {
    if (action.remote || keeping.has(at)) return [];
    if (action.action === 'file:write' && (action.deletes || replacing.has(at))) {
      const kind = replacing.has(at) ? 'rewrite' : 'deletion';
      return [{ kind, request: requestOf(action), read: requestOf(shownFileOf(action)) }];
    }
    const isOpen = mayOpenShell && isShellInput(action);
    return isOpen ? [{ kind: 'openShell', request: requestOf(action) }] : [];
  });
  const dropping = drops && (actions[drops.at] ?? actions[0]);
  return drops && dropping ? [{ kind: drops.kind, request: requestOf(dropping) }, ...risks] : risks;
}

function isShellWithoutScript({ command = '' }: LocalAction): boolean {
  return SHELL_WITHOUT_SCRIPT.test(command);
}

/** Returns the action that would show the written file to the model. */
function shownFileOf(write: LocalAction): LocalAction {
  const { deletes: _1, recursive: _2, discardsWork: _3, unrecoverable: _4, ...file } = write;
  return { ...file, action: 'file:read', printed: true };
}

/** A shell that reads its commands from its input runs an unknown program without arguments. */
function isShellInput({ action, command, subcommands = [] }: LocalAction): boolean {
  const isUnknown = action === 'shell:run' && command === UNKNOWN_PROGRAM;
  return isUnknown && !subcommands.includes(DOWNLOADED_SCRIPT);
}
