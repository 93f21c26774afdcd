/**
 * Calls the server for the hook of a CI job or a pod. It is the counterpart of `Device`, and
 * authenticates with the job's saved token, which it renews when needed.
 */
import { HOOKS_AUDIENCE } from '#identity/job.js';
import { attempt } from '../attempt.js';
import type { Host } from '../host.js';
import { GUARDED_GATEWAY, JobTokens } from '../job/tokens.js';
import {
  CallError,
  type DeviceRequest,
  isOutage,
  isRejected,
  type ServerClient,
} from '../server-client.js';
import type { StateDirectory } from '../state.js';
import type { Workload } from '../workload.js';

/**
 * A 503 that is no outage: the job's issuer has failed, and the server has not checked for a kill.
 */
const KEYS_UNAVAILABLE = 'workload_keys_unavailable';

type Call<Response> = Omit<DeviceRequest<Response>, 'credential'>;

export class JobClient {
  readonly client: ServerClient;
  readonly url: string;
  /** The options with which another process is the same workload. */
  readonly options: readonly string[];
  private readonly state: StateDirectory;
  private readonly folder: Workload['folder'];
  private readonly tokens: JobTokens;

  constructor(workload: Workload, host: Host) {
    this.state = workload.state;
    this.folder = workload.folder;
    this.tokens = new JobTokens(workload, host);
    this.client = workload.client;
    this.url = workload.url;
    this.options = workload.options;
  }

  /** Whether `halod finish` has run, after which no process may obtain a token for the job. */
  get isFinished(): boolean {
    return this.folder?.record()?.isFinished === true;
  }

  /** The job's last token for a gateway that declares the guard, if it has obtained one. */
  guardedToken(): Promise<string | undefined> {
    return this.tokens.last(GUARDED_GATEWAY);
  }

  /** Calls the server. After a rejection, such as for a kill, an outage no longer allows calls. */
  async call<T>(call: Call<T>, timeoutMs?: number): Promise<Partial<T>> {
    try {
      return await this.callWithToken<T>(call, timeoutMs);
    } catch (error) {
      if (!(error instanceof CallError) || isOutage(error)) throw error;
      if ([401, 403].includes(error.status) || isRejected(error, 'exchange_rejected')) {
        attempt(() => {
          this.state.allowsDuringOutage = false;
        });
      }
      throw error;
    }
  }

  private async callWithToken<T>(call: Call<T>, timeoutMs?: number) {
    const saved = await this.tokens.fresh(HOOKS_AUDIENCE);
    try {
      if (saved) return await this.client.call<T>({ credential: saved, ...call }, timeoutMs);
    } catch (error) {
      // The clock was changed, or the server's signing key was.
      if (!isRejected(error, 'agent_token_expired', 'agent_token_invalid')) throw error;
    }
    // The issuer's failure is no outage of Halos, which may have killed this job.
    const credential = await this.tokens.renewed(HOOKS_AUDIENCE, timeoutMs).catch((error) => {
      if (!isRejected(error, KEYS_UNAVAILABLE)) throw error;
      throw new Error('Halos cannot fetch the keys of the job’s issuer');
    });
    return this.client.call<T>({ credential, ...call }, timeoutMs);
  }
}
