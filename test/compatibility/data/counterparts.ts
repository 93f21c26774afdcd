/** The other systems that a server calls. They outlive the upgrade. */
import type { Test } from 'tap';
import { PUBLIC_URL } from '#test/fixtures/agents/site.js';
import { ProtectedServer } from '#test/fixtures/connections/protected-server.js';
import { IdentityProvider } from '#test/fixtures/http/identity-provider.js';
import { WebhookReceiver } from '#test/fixtures/mocks/webhook-receiver.js';
import { pointerJws, ReleaseRegistry } from '#test/fixtures/release-registry.js';
import { MockGitHub } from '#test/fixtures/releases/github.js';

export interface Counterparts {
  readonly identityProvider: IdentityProvider;
  readonly mcpServer: ProtectedServer;
  readonly forge: MockGitHub;
  readonly registry: ReleaseRegistry;
  readonly notifications: WebhookReceiver;
  readonly auditSink: WebhookReceiver;
}

export async function startCounterparts(t: Test): Promise<Counterparts> {
  const identityProvider = await IdentityProvider.start({ origin: PUBLIC_URL });
  const mcpServer = await new ProtectedServer().listen();
  const forge = await MockGitHub.start();
  const registry = await ReleaseRegistry.start(t);
  registry.serves = await pointerJws(5);
  const notifications = await WebhookReceiver.start();
  const auditSink = await WebhookReceiver.start();
  t.teardown(async () => {
    forge.stop();
    await Promise.all([mcpServer, notifications, auditSink].map((one) => one.close()));
    await identityProvider.stop();
  });
  return { identityProvider, mcpServer, forge, registry, notifications, auditSink };
}
