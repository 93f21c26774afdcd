/** Problems of replicas on several machines, which processes on one machine cannot show. */
import t from 'tap';
import type { ReplicaStatus } from '#actors/leader/contract.js';
import { problemsFor } from '#apps/server/overview/provisions-check.js';

function titlesFor(publicUrl: string, hosts: readonly string[], hooks = true): string[] {
  const provisions = {
    publicUrl,
    hasUnreachableLinks: false,
    tokenKeys: [],
    connectionKeys: [],
    notifiesChat: false,
  };
  const replicas = hosts.map((host, at): Partial<ReplicaStatus> => {
    return { id: `replica-${at}`, host, provisions };
  });
  const needs = { agents: false, connections: false, hooks };
  return problemsFor(replicas as ReplicaStatus[], needs).map(({ title }) => title);
}

t.test('a loopback URL is not public once replicas run on several machines', async (t) => {
  for (const url of ['http://127.0.0.1:8080', 'https://localhost', 'http://[::1]:8080']) {
    t.strictSame(titlesFor(url, ['halos-0', 'halos-1']), ['2 replicas have no public URL'], url);
    t.strictSame(titlesFor(url, ['laptop', 'laptop']), [], 'on one machine');
    t.strictSame(titlesFor(url, ['halos-0', 'halos-1'], false), [], 'without links');
  }
  t.strictSame(titlesFor('https://halo.example.com', ['halos-0', 'halos-1']), []);
});
