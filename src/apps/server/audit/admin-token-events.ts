/**
 * Audits changes to admin tokens. Changes apply immediately, because a leaked token must be
 * revocable even while the audit log is unavailable; the event is recorded as soon as possible.
 */
import type { TokensChange } from '#actors/audit-chain/contract.js';
import type { AdminToken } from '#http/callers/authorization.js';

/** One per replica. Compares the active tokens with the last audited set. */
export class AdminTokenAuditor {
  private isRecording = false;

  constructor(
    /** The tokens that need no further audit event: initially those read at startup. */
    private known: readonly AdminToken[],
    /** Rejects if the event was not recorded. */
    private readonly record: (change: TokensChange) => Promise<unknown>,
  ) {}

  /** Records the changes since the last successful call. Never rejects. */
  async recordChanges(active: readonly AdminToken[]): Promise<void> {
    if (this.isRecording || active === this.known) return;
    this.isRecording = true;
    try {
      await this.record(diffTokens(this.known, active));
      this.known = active;
    } catch {
      // The next call retries. The audit chainer reports why recording fails.
    } finally {
      this.isRecording = false;
    }
  }
}

function diffTokens(before: readonly AdminToken[], after: readonly AdminToken[]): TokensChange {
  const old = digestsByName(before);
  const now = digestsByName(after);
  return {
    added: [...now.keys()].filter((name) => !old.has(name)),
    replaced: [...now.keys()].filter((name) => old.has(name) && old.get(name) !== now.get(name)),
    removed: [...old.keys()].filter((name) => !now.has(name)),
  };
}

/** A name can have several tokens during rotation. A role change counts as a replacement. */
function digestsByName(tokens: readonly AdminToken[]): Map<string, string> {
  const found = new Map<string, string>();
  const sorted = [...tokens].sort((one, other) => (one.digest < other.digest ? -1 : 1));
  for (const { name, role = 'admin', digest } of sorted) {
    found.set(name, `${found.get(name) ?? ''} ${role} ${digest}`);
  }
  return found;
}
