/** The admin and SCIM client token files, which are reloaded when they change. */

import type { RejectedFile } from '#actors/leader/contract.js';
import type { AdminToken } from '#http/callers/authorization.js';
import { digestOf, mintSecret } from '#identity/secrets.js';
import type { Log } from '#runtime/log/log.js';
import type { Random } from '#runtime/random.js';
import type { Clock } from '#runtime/time/clock.js';
import { type AdminTokensWatch, watchAdminTokens } from '#startup/admin-tokens.js';
import type { ServeOptions } from './options.js';

export interface KnownTokens {
  readonly adminTokens: readonly AdminToken[];
  /** SCIM client tokens, whose file has the same format. */
  readonly directoryTokens: readonly AdminToken[];
}

export interface TokenFilesEnvironment {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** Called after the initial load of each file, and after every change. */
  readonly onTokens: () => void;
}

export class TokenFiles {
  /** The tokens that the files contain. */
  loaded: KnownTokens = { adminTokens: [], directoryTokens: [] };
  private readonly internal: AdminToken[] = [];
  private readonly watches = new Map<string, AdminTokensWatch>();

  /** All tokens that the server accepts. */
  get known(): KnownTokens {
    return { ...this.loaded, adminTokens: [...this.loaded.adminTokens, ...this.internal] };
  }

  get rejected(): RejectedFile[] {
    return [...this.watches].flatMap(([file, watch]) => {
      const reason = watch.rejection()?.replace(`${file}: `, '');
      return reason === undefined ? [] : { file, reason };
    });
  }

  /** Returns a new admin token that exists only in this process's memory. */
  issueInternal(name: string, random: Random): string {
    const token = mintSecret('admin', random);
    this.internal.push({ name, digest: digestOf(token), isInternal: true });
    return token;
  }

  /** Creates missing files. Rejects with `CodedError` `admin_tokens_invalid`. */
  async open(
    { adminTokenFile, scimTokenFile }: Pick<ServeOptions, 'adminTokenFile' | 'scimTokenFile'>,
    { onTokens, ...environment }: TokenFilesEnvironment,
  ): Promise<void> {
    const watch = async (
      path: string,
      kind: 'admin' | 'scim',
      name: keyof KnownTokens,
    ): Promise<void> => {
      const setTokens = (tokens: readonly AdminToken[]): void => {
        this.loaded = { ...this.loaded, [name]: tokens };
        onTokens();
      };
      this.watches.set(
        path,
        await watchAdminTokens({ path, kind, ...environment, onTokens: setTokens }),
      );
    };
    await watch(adminTokenFile, 'admin', 'adminTokens');
    if (scimTokenFile !== null) await watch(scimTokenFile, 'scim', 'directoryTokens');
  }

  /** Idempotent. */
  close(): void {
    for (const watch of this.watches.values()) watch.close();
  }
}
