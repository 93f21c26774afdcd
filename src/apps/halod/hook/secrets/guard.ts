/**
 * The hook's part of the guard against dropped secrets. The hook finds out whether a call would
 * drop one, and reports only that fact. The server then decides whether the user must confirm.
 *
 * If no server has applied the guard, as during an outage, the hook asks on its own: a gateway
 * keeps hiding secrets for as long as the agent's token lasts.
 */
import { isDeepStrictEqual } from 'node:util';
import type { HookResult } from '#actors/decisions/hooks/responses.js';
import { SECRET_VERDICTS } from '#actors/decisions/hooks/secret-verdicts.js';
import { isWithin } from '#coding-agents/hooks/places.js';
import type { OwnFormat } from '#secrets/own-formats.js';
import type { StateDirectory } from '../../state.js';
import { realPathOf } from '../disk.js';
import type { CallChanges, HookBody } from '../event.js';
import type { SecretCheck } from './dropped-secrets.js';

/** The parameters of the hook's request. They name no file, because a firewall may reject that. */
interface GuardQuery {
  readonly drops?: string;
  readonly drops_by?: 'rewrite' | 'deletion';
  readonly keeps?: string;
}

export class SecretGuard {
  private check: SecretCheck = { safePaths: new Set() };
  private formats: readonly OwnFormat[] = [];
  /** The server's last response has revealed a drop, which its decision therefore ignores. */
  private isUnreported = false;

  constructor(
    private readonly body: HookBody,
    private readonly changes: CallChanges,
    private readonly state: StateDirectory,
  ) {}

  get query(): GuardQuery {
    const { actions, replaces = [] } = this.body;
    const { dropped, safePaths } = this.check;
    // The server guards these actions by the file's name, unless its content shows them to be safe.
    const safe = actions.flatMap(({ deletes, remote, resource }, at) => {
      const isGuardedByName = !remote && (deletes || replaces.includes(at));
      return isGuardedByName && safePaths.has(localPathOf(resource)) ? at : [];
    });
    return {
      ...(dropped && { drops: `${this.causeOf(dropped.path)}`, drops_by: dropped.kind }),
      ...(safe.length > 0 && { keeps: safe.join('.') }),
    };
  }

  /** Inspects the call's files, with the company's formats as the server last sent them. */
  async inspect(formats = this.state.secretFormats): Promise<void> {
    this.formats = formats;
    if (!this.changes.readings.some((changes) => changes.length > 0)) return;
    const { checkSecrets } = await import('./dropped-secrets.js');
    const { readings, projects, environment } = this.changes;
    this.check = await checkSecrets(readings, { projects, environment, formats });
  }

  /**
   * Saves the formats in a response, and inspects the call with them. The call is not sent again,
   * because its decision is already recorded, and may have used an approval.
   */
  async learnFormats({ secretFormats }: HookResult): Promise<void> {
    this.isUnreported = false;
    if (secretFormats === undefined || isDeepStrictEqual(secretFormats, this.formats)) return;
    this.state.secretFormats = secretFormats;
    const before = this.check.dropped?.kind;
    await this.inspect(secretFormats);
    this.isUnreported = before !== 'rewrite' && this.check.dropped?.kind !== before;
  }

  /**
   * Returns the call's final result. A server that applies this guard always sends the formats.
   * `mayHide` returns whether a gateway relies on this guard to hide secrets from the agent.
   */
  async apply(result: HookResult, mayHide: () => Promise<boolean>): Promise<HookResult> {
    const { dropped } = this.check;
    if (dropped === undefined) return result;
    const { rules, message } = SECRET_VERDICTS.byContent[dropped.kind];
    const secretFile = dropped.path;
    if (result.message?.startsWith(message)) return { ...result, secretFile };
    const isUnguarded = this.isUnreported || result.secretFormats === undefined;
    if (!isUnguarded || (result.decision !== 'allow' && result.decision !== 'confirm'))
      return result;
    const isEnforced = this.isUnreported && !result.observed && !result.isInJob;
    if (!(isEnforced && dropped.kind === 'rewrite') && !(await mayHide())) return result;
    if (result.decision === 'confirm') {
      return { ...result, message: `${message} ${result.message ?? ''}`.trim(), secretFile };
    }
    const own = { message, secretFile, ...(result.isInJob && { isInJob: true }) };
    // A job has no user to confirm, even if its client could ask.
    const canConfirm = this.body.canConfirm && !result.isInJob;
    if (canConfirm) return { decision: 'confirm', reasons: [...rules], ...own };
    return { decision: 'deny', reasons: ['confirmation_required', ...rules], ...own };
  }

  /** Returns the index of the action that writes the path, or else that of the first action. */
  private causeOf(path: string): number {
    const at = this.body.actions.findIndex(
      ({ action, resource, remote }) =>
        action === 'file:write' && !remote && isWithin(path, localPathOf(resource)),
    );
    return Math.max(at, 0);
  }
}

/** A path on a Windows share is not looked up, which would sign the user in to its server. */
function localPathOf(resource: string): string {
  return resource.startsWith('//') ? resource : realPathOf(resource);
}
