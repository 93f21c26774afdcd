/**
 * A grant is a user's decrypted tokens, with all that is needed to refresh them. `Grants` gives one
 * thread the vault that decrypts grants, and the OAuth requests to their authorization servers.
 */
import type { OutboundClient } from '#http/outbound/client.js';
import { HostLookup } from '#http/outbound/host-lookup.js';
import type { Log } from '#runtime/log/log.js';
import type { Random } from '#runtime/random.js';
import type { Clock } from '#runtime/time/clock.js';
import type { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import { reasonOf } from './oauth/failure.js';
import type { OAuthRequests } from './oauth/requests.js';
import type { ConnectionSettings } from './options.js';
import { connectionsFile, type DeclaredServer } from './settings.js';
import { type Sealed, Vault } from './vault.js';

/** The timeout of a revocation, which a user who disconnects waits for. */
const REVOCATION_MS = 5_000;
const ID_BYTES = 16;

export interface GrantServices {
  readonly outbound: OutboundClient;
  readonly settings: AcceptedSettings;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

export class Grants {
  readonly vault: Vault;
  /** A separate DNS queue, so that names which MCP servers choose cannot delay the audit export. */
  private readonly hosts = new HostLookup();

  constructor(
    private readonly options: ConnectionSettings,
    private readonly services: GrantServices,
  ) {
    this.vault = new Vault(options.keys, services.random);
  }

  newId(bytes = ID_BYTES): string {
    return Buffer.from(this.services.random.bytes(bytes)).toString('base64url');
  }

  /**
   * Runs requests that share a deadline. The libraries are loaded on first use, so a server without
   * connections pays nothing for them.
   */
  async withRequests<T>(
    server: DeclaredServer,
    withinMs: number,
    work: (requests: OAuthRequests) => Promise<T>,
  ): Promise<T> {
    const { clock, outbound } = this.services;
    const deadline = new AbortController();
    const timer = clock.schedule(() => deadline.abort(), withinMs);
    try {
      const { OAuthRequests } = await import('./oauth/requests.js');
      const { filesDir } = this.options;
      const { signal } = deadline;
      const reach = { server, filesDir, hosts: this.hosts, outbound, signal };
      return await work(new OAuthRequests(reach, clock));
    } finally {
      timer.cancel();
    }
  }

  /**
   * Revokes the tokens at their authorization server, and never rejects. `impossible` means that
   * there are no readable tokens, or no revocation endpoint.
   */
  async revoke(connection: Sealed): Promise<'revoked' | 'impossible' | 'failed'> {
    const { settings, log } = this.services;
    const { user, server, url } = connection;
    const grant = this.vault.openGrant(connection);
    if (grant?.authority.revocationEndpoint === undefined) return 'impossible';
    const declared = settings.of(connectionsFile).get(server);
    const route = declared?.url === url ? declared : grant.declared;
    try {
      await this.withRequests(route, REVOCATION_MS, (requests) => requests.revoke(grant));
      return 'revoked';
    } catch (error) {
      log.warn({ user, server, reason: reasonOf(error) }, 'A connection could not be revoked.');
      return 'failed';
    }
  }
}
