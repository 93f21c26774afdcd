/**
 * The REST calls that a pull request needs, on GitHub and on Gitea or Forgejo. The two APIs differ
 * in headers, in creating branches and files, and in finding pull requests.
 */
import type { OutboundClient } from '#http/outbound/client.js';
import { fetchWith } from '#http/outbound/fetch.js';
import { isStalled, reasonOf } from '#http/outbound/outbound-error.js';
import { CodedError } from '#runtime/failure.js';
import { fromJson } from '#runtime/json.js';
import type { Clock } from '#runtime/time/clock.js';
import { retryAfterMs } from '#runtime/time/retry-after.js';

/** The contents of `--forge-file`. */
export interface ForgeSettings {
  readonly type: 'github' | 'gitea';
  /** The root of the REST API, without a trailing slash. */
  readonly apiUrl: string;
  /** `owner/name`. */
  readonly repository: string;
  readonly base: string;
  /** The policy directory within the repository; '' for its root. */
  readonly directory: string;
  readonly tokenFile: string;
}

export interface PullRequest {
  readonly number: number;
  readonly url: string;
  readonly state: 'open' | 'closed' | 'merged';
}

/** Credentials and cancellation for one attempt. */
export interface ForgeSession {
  readonly token: string;
  readonly outbound: OutboundClient;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Checked before each call, so that a deposed leader stops in the middle of an effect. */
  isTrusted(): boolean;
}

interface Reply {
  readonly status: number;
  readonly body: Readonly<Record<string, unknown>>;
}

const TIMEOUT_MS = 10_000;
const RETRY_AFTER_MAX_SECONDS = 3_600;
/** A branch or pull request that already exists, or a file that changed meanwhile. */
const CONFLICTS = [409, 422];

/**
 * A client for one repository. Rejects with `forge_unreachable`, `forge_refused` or `term_over`.
 */
export class Forge {
  constructor(
    readonly settings: ForgeSettings,
    private readonly session: ForgeSession,
  ) {}

  /** The pull request from that branch, including a closed or merged one. */
  async findPullRequest(branch: string): Promise<PullRequest | undefined> {
    const { type, repository, base } = this.settings;
    if (type === 'gitea') {
      // Gitea ignores the `head` filter of the list.
      const { status, body } = await this.call(
        'GET',
        `pulls/${encodeURIComponent(base)}/${branch}`,
        undefined,
        [404],
      );
      return status === 404 ? undefined : pullRequestOf(body);
    }
    const head = encodeURIComponent(`${repository.split('/')[0]}:${branch}`);
    const { body } = await this.call('GET', `pulls?state=all&head=${head}`);
    if (!Array.isArray(body)) throw unexpected();
    return body.length === 0 ? undefined : pullRequestOf(body[0] as Reply['body']);
  }

  /**
   * Opens a pull request. Returns undefined on a conflict, such as an open one from that branch.
   */
  async openPullRequest(
    head: string,
    title: string,
    text: string,
  ): Promise<PullRequest | undefined> {
    const request = { title, body: text, head, base: this.settings.base };
    const { status, body } = await this.call('POST', 'pulls', request, CONFLICTS);
    return CONFLICTS.includes(status) ? undefined : pullRequestOf(body);
  }

  async closePullRequest({ number }: PullRequest): Promise<PullRequest> {
    return pullRequestOf((await this.call('PATCH', `pulls/${number}`, { state: 'closed' })).body);
  }

  /** Creates the branch from the base branch, unless it exists. */
  async ensureBranch(branch: string): Promise<void> {
    const { type, base } = this.settings;
    if (await this.hasBranch(branch)) return;
    if (type === 'gitea') {
      await this.call('POST', 'branches', { new_branch_name: branch, old_ref_name: base }, [409]);
      return;
    }
    const { body } = await this.call('GET', `git/ref/heads/${pathOf(base)}`);
    const sha = (body['object'] as { sha?: unknown } | undefined)?.sha;
    if (typeof sha !== 'string') throw unexpected();
    await this.call('POST', 'git/refs', { ref: `refs/heads/${branch}`, sha }, [422]);
  }

  async hasBranch(branch: string): Promise<boolean> {
    return (await this.call('GET', `branches/${pathOf(branch)}`, undefined, [404])).status !== 404;
  }

  /** A file of the policy directory; undefined if it does not exist on that branch. */
  async readFile(
    name: string,
    branch: string,
  ): Promise<{ readonly bytes: Buffer; readonly sha: string } | undefined> {
    const path = `${this.contentsPath(name)}?ref=${encodeURIComponent(branch)}`;
    const { status, body } = await this.call('GET', path, undefined, [404]);
    if (status === 404) return undefined;
    const { content, encoding, sha, type } = body;
    // Files over 1 MB come without content, and must not be mistaken for empty ones.
    if (
      type !== 'file' ||
      encoding !== 'base64' ||
      typeof content !== 'string' ||
      typeof sha !== 'string'
    ) {
      throw new CodedError('forge_refused', `${name} is not a regular file, or is too large`);
    }
    return { bytes: Buffer.from(content, 'base64'), sha };
  }

  /** Commits a file in place of the version `sha`. Returns false if the file changed meanwhile. */
  async writeFile(
    name: string,
    bytes: Buffer,
    commit: { readonly branch: string; readonly message: string; readonly sha: string | undefined },
  ): Promise<boolean> {
    const method = this.settings.type === 'gitea' && commit.sha === undefined ? 'POST' : 'PUT';
    const request = { ...commit, content: bytes.toString('base64') };
    const { status } = await this.call(method, this.contentsPath(name), request, CONFLICTS);
    return !CONFLICTS.includes(status);
  }

  private contentsPath(name: string): string {
    const { directory } = this.settings;
    return `contents/${pathOf(directory === '' ? name : `${directory}/${name}`)}`;
  }

  private async call(
    method: string,
    path: string,
    request?: object,
    tolerated: readonly number[] = [],
  ): Promise<Reply> {
    const { clock } = this.session;
    if (!this.session.isTrusted()) throw new CodedError('term_over', 'the leadership term ended');
    const { response, text } = await this.send(method, path, request);
    const { status, headers } = response;
    if (tolerated.includes(status)) return { status, body: {} };
    if (!response.ok) {
      const waitMs = retryAfterMs(headers.get('retry-after') ?? undefined, clock.wallMs()) ?? 0;
      const retryAfterSeconds = Math.min(Math.ceil(waitMs / 1_000), RETRY_AFTER_MAX_SECONDS);
      const message = `the forge returned status ${status} for ${method} ${path.split(/[/?]/)[0]}`;
      throw new CodedError('forge_refused', message, { retryAfterSeconds });
    }
    try {
      return { status, body: (fromJson(text) ?? {}) as Reply['body'] };
    } catch {
      throw unexpected();
    }
  }

  private async send(
    method: string,
    path: string,
    request?: object,
  ): Promise<{ response: Response; text: string }> {
    const { apiUrl, repository, type } = this.settings;
    const { token, outbound, clock, signal } = this.session;
    const stop = new AbortController();
    const abort = (): void => stop.abort();
    const timer = clock.schedule(abort, TIMEOUT_MS);
    signal.addEventListener('abort', abort);
    try {
      const response = await fetchWith(outbound)(`${apiUrl}/repos/${repository}/${path}`, {
        method,
        headers: {
          authorization: `${type === 'gitea' ? 'token' : 'Bearer'} ${token}`,
          accept: type === 'gitea' ? 'application/json' : 'application/vnd.github+json',
          ...(request && { 'content-type': 'application/json' }),
        },
        ...(request && { body: JSON.stringify(request) }),
        signal: stop.signal,
      });
      return { response, text: await response.text() };
    } catch (error) {
      if (signal.aborted) throw new CodedError('term_over', 'the leadership term ended');
      const late = `no response within ${TIMEOUT_MS / 1_000} s`;
      const why = isStalled(error, stop.signal) ? late : reasonOf(error);
      throw new CodedError('forge_unreachable', `the forge is unreachable (${why})`);
    } finally {
      timer.cancel();
      signal.removeEventListener('abort', abort);
    }
  }
}

function pullRequestOf({ number, html_url: url, state, merged_at }: Reply['body']): PullRequest {
  // Accept only HTTP(S), because the console links to this URL.
  if (typeof number !== 'number' || typeof url !== 'string' || !/^https?:\/\//.test(url))
    throw unexpected();
  return { number, url, state: merged_at ? 'merged' : state === 'open' ? 'open' : 'closed' };
}

function pathOf(path: string): string {
  return path.split('/').map(encodeURIComponent).join('/');
}

function unexpected(): CodedError {
  return new CodedError('forge_refused', 'the forge sent an unexpected response: check its URL');
}
