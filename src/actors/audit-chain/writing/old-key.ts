import { keyAfter } from '#storage/chain-linker.js';
import type { EvidenceStore } from '#storage/evidence-store.js';
import type { AuditChainerEnvironment } from '../environment.js';

/**
 * Stores the current signing key before a rotation replaces it, because earlier backups need it. A
 * failure is only logged: a read-only key file must not prevent replacing a key that has leaked.
 */
export async function keepOldKey(
  chain: EvidenceStore,
  { chaining, log }: Pick<AuditChainerEnvironment, 'chaining' | 'log'>,
): Promise<void> {
  const head = await chain.head();
  const [last] = await chain.page(head.seq - 1, 1);
  if (last === undefined || chaining.keyring.keys.length < 2) return;
  const { id } = keyAfter(chaining.keyring, { ...head, record: last.text, chainId: '' });
  await chaining.keepKey?.(id).catch((error: unknown) => {
    const message = 'The old signing key cannot be stored. Keep a copy of it for earlier backups.';
    log.warn({ keyId: id, error: String(error) }, message);
  });
}
