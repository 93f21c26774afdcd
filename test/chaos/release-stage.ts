/** The policy directory, forge and webhook of the `rollback-interrupted` scenario. */
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { WebhookReceiver } from '../fixtures/mocks/webhook-receiver.js';
import { GITHUB_TOKEN, MockGitHub } from '../fixtures/releases/github.js';
import { InterceptingProxy } from '../fixtures/releases/intercepting-proxy.js';

export const RELEASE = 'chaos';

export class ReleaseStage {
  readonly serverOptions: readonly string[];
  /** The number of rollouts so far. */
  rollouts = 0;
  /**
   * The index in `CASES` (`rollback.ts`) of the first rollout. Later rollouts take the next ones.
   */
  firstCase: number | undefined;
  private readonly webhook: string;

  private constructor(
    private readonly directory: string,
    readonly github: MockGitHub,
    readonly receiver: WebhookReceiver,
    readonly proxies: Readonly<Record<'pull request' | 'notification', InterceptingProxy>>,
  ) {
    const write = (name: string, text: string): string => {
      writeFileSync(join(directory, name), text, { mode: 0o600 });
      return join(directory, name);
    };
    const secretFile = write('webhook-secret', 'a-secret-of-the-chaos-command-1111111111');
    const url = proxies.notification.url + new URL(receiver.url).pathname;
    this.webhook = `webhook: ${JSON.stringify({ url, secretFile, allowPrivate: true })}\n`;
    const forge = {
      type: 'github',
      url: proxies['pull request'].url,
      repository: 'ops/policy',
      tokenFile: write('forge-token', GITHUB_TOKEN),
    };
    mkdirSync(join(directory, 'policy'));
    this.publish('stable');
    this.serverOptions = [
      '--policy-dir',
      join(directory, 'policy'),
      '--forge-file',
      write('forge.yaml', JSON.stringify(forge)),
      '--release-tick',
      '200ms',
      '--release-delay',
      '0s',
    ];
  }

  static async start(directory: string): Promise<ReleaseStage> {
    const [github, receiver] = await Promise.all([MockGitHub.start(), WebhookReceiver.start()]);
    return new ReleaseStage(directory, github, receiver, {
      'pull request': await InterceptingProxy.start(github.url),
      notification: await InterceptingProxy.start(receiver.url),
    });
  }

  /** Sets the release's `current`, on the forge and in the replicas' policy directory. */
  publish(current: string): void {
    const rules = 'metrics: {errors: {}}, rollout: {steps: [{share: 0.5, for: 1h}]}';
    const text = `releases: [{id: ${RELEASE}, current: ${current}, ${rules}}]\n${this.webhook}`;
    this.github.main.set('releases.yaml', text);
    writeFileSync(join(this.directory, 'next.yaml'), text);
    renameSync(join(this.directory, 'next.yaml'), join(this.directory, 'policy/releases.yaml'));
  }

  async stop(): Promise<void> {
    for (const server of [...Object.values(this.proxies), this.github]) server.stop();
    await this.receiver.close();
  }
}
