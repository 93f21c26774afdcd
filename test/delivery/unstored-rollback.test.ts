/** The controller performs a rollback's side effects even if it cannot store the rollback. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { killList } from '#actors/kill-list/contract.js';
import { releases } from '#actors/releases/contract.js';
import { Controller, type ControllerEnvironment } from '#actors/releases/controller.js';
import { ReleaseEffects } from '#actors/releases/effects.js';
import { releasesFile } from '#actors/releases/settings.js';
import { reports } from '#actors/reports/contract.js';
import { OutboundClient } from '#http/outbound/client.js';
import type { Ask } from '#runtime/actors/contract.js';
import { CodedError } from '#runtime/failure.js';
import { silentLog } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import { StoreError } from '#storage/store-error.js';
import { containing, matches } from '../fixtures/match.js';
import { WebhookReceiver } from '../fixtures/mocks/webhook-receiver.js';
import { settingsOf } from '../fixtures/policy-settings.js';
import { codeOf } from '../fixtures/postgres/stores.js';
import { newInstallation } from '../fixtures/programs/halo-server.js';
import { forgeAt } from '../fixtures/releases/forge-contract.js';
import { GITHUB_TOKEN, MockGitHub } from '../fixtures/releases/github.js';
import { onEachBackend } from '../fixtures/replicas/each-backend.js';

const RELEASES = `releases:
  - {id: r, current: b, metrics: {errors: {}}, rollout: {steps: [{share: 0.5, for: 1h}]}}
`;
const ROLLOUT = { kind: 'rollout', name: 'r' } as const;

onEachBackend(
  'a rollback takes effect even if it cannot be stored',
  { actors: ['releases', 'reports', 'kill-list'] },
  async (one, _two, t) => {
    const [github, receiver] = await Promise.all([MockGitHub.start(), WebhookReceiver.start()]);
    t.teardown(() => Promise.all([github.stop(), receiver.close()]));
    github.main.set('releases.yaml', RELEASES);
    const tokenFile = join(newInstallation().directory, 'secret');
    writeFileSync(tokenFile, GITHUB_TOKEN);
    const secretFile = `${tokenFile}-2`;
    writeFileSync(secretFile, 'what-the-webhook-is-signed-with-in-tests');
    const webhook = JSON.stringify({ url: receiver.url, secretFile, allowPrivate: true });
    const settings = settingsOf({ 'releases.yaml': `${RELEASES}webhook: ${webhook}` });

    let failure: string | undefined;
    const fail = () => Promise.reject(new CodedError(failure ?? '', 'The write failed.'));
    const ask = ((contract: any) =>
      failure ? { ...one.ask(contract), conclude: fail, kill: fail } : one.ask(contract)) as Ask;
    const store = new Proxy(one.store, {
      get: (real: any, name) =>
        failure && name === 'commit'
          ? () => Promise.reject(new StoreError('store_unavailable', 'The write failed.'))
          : (real[name]?.bind?.(real) ?? real[name]),
    });
    const environment: ControllerEnvironment = {
      ask,
      store,
      settings,
      clock: systemClock,
      random: systemRandom,
      log: silentLog,
      outbound: new OutboundClient(),
      terms: { follow: () => async () => undefined },
      forge: { ...forgeAt('github', github.url, '').settings, tokenFile },
    };
    const fence = await one.lead('controller');
    const term = { fence, signal: new AbortController().signal, isTrusted: () => true };
    const controller = new Controller(environment, new ReleaseEffects(environment), term);

    const spec = settings.of(releasesFile).releases[0]!;
    for (const current of ['a', 'b'])
      await one.ask(releases).configure({ release: 'r', spec: { ...spec, current }, fence });
    const { run } = await one.ask(releases).get(ROLLOUT);
    const arms = {
      current: { count: 50, sums: { errors: 0 } },
      candidate: { count: 50, sums: { errors: 50 } },
    };
    const row = { gateway: 'g', run, instance: 'i', sequence: 1, ...arms };
    await Promise.all(
      Array.from({ length: 32 }, (_, reporter) => one.ask(reports).put({ ...row, reporter })),
    );
    const eventIds = () => receiver.calls.map(({ headers }) => headers['x-halo-event-id']);

    failure = 'fenced';
    t.equal(await codeOf(() => controller.tick()), 'fenced');
    t.strictSame([github.pulls, eventIds()], [[], []], 'a deposed leader does nothing');

    failure = 'store_unavailable';
    for (const tick of ['first', 'second']) {
      t.equal(await codeOf(() => controller.tick()), failure);
      t.strictSame([github.pulls.length, eventIds()], [1, [`${run}.rolled-back`]], `${tick} tick`);
    }
    matches(
      t,
      github.branches.get(`halos-${run}.pull-request`)?.get('releases.yaml'),
      containing('current: a'),
    );
    matches(t, await one.ask(releases).get(ROLLOUT), { state: 'running' });

    failure = undefined;
    // A new controller has no backoff to wait out.
    await new Controller(environment, new ReleaseEffects(environment), term).tick();
    matches(t, await one.ask(releases).get(ROLLOUT), { state: 'rolled_back' });
    matches(t, (await one.ask(killList).list()).entries, [{ kind: 'rollout', id: run }]);
  },
);
