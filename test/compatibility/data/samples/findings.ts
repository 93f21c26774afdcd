/** Secrets that gateways found, and conversations that providers stopped. */
import {
  RELEASE_1_4,
  RELEASE_1_7,
  RELEASE_2_0,
} from '#test/apps/server/fixtures/released-build.js';
import { matches } from '#test/fixtures/match.js';
import { hookCall } from '../hook-call.js';
import type { Sample } from '../site.js';

const PATH = '/secret-findings';

export const findings: Sample = {
  name: 'open and closed findings of secrets',
  since: RELEASE_1_4,
  async store(site) {
    const token = await site.gateway('findings');
    const reportBoth = async (): Promise<void> => {
      for (const digest of ['a'.repeat(64), 'b'.repeat(64)]) {
        await site.must(
          'POST',
          PATH,
          { user: 'rae', kind: 'npm token', provider: 'mock', digest },
          token,
        );
      }
    };
    await reportBoth();
    const [open, closed] = (await site.must('GET', PATH)).items;
    await site.must('POST', `${PATH}/${closed.id}/close`, { resolution: 'rotated' });
    return async (t) => {
      await reportBoth();
      matches(t, (await site.must('GET', PATH)).items, [{ id: open.id }], 'neither is new');
    };
  },
};

export const hiddenSecrets: Sample = {
  name: 'a secret that a gateway hid',
  since: RELEASE_1_7,
  async store(site) {
    const token = await site.gateway('hiding');
    const secret = { user: 'rae', kind: 'npm token', provider: 'mock', digest: 'c'.repeat(64) };
    const report = () => site.must('POST', PATH, { ...secret, hidden: true }, token);
    await report();
    site.watched.push(`${PATH}?state=hidden`);
    return async (t) => {
      await report();
      t.equal((await site.must('GET', `${PATH}?state=hidden`)).items.length, 1, 'it is not new');
    };
  },
};

export const hidingSessions: Sample = {
  name: 'a session from which a secret was hidden',
  since: RELEASE_2_0,
  async store(site) {
    const hiding = await site.server.enroll('wes');
    const plain = await site.server.enroll('wes');
    const session = { device: hiding.id, user: 'wes', agent: 'codex', session: 'hooked' };
    await site.must('POST', '/hooks/hiding-sessions', session, await site.gateway('sessions'));
    return async (t) => {
      matches(t, await hookCall(site, plain.credential, 'rm .env'), { decision: 'allow' });
      const guarded = await hookCall(site, hiding.credential, 'rm .env');
      t.not(guarded.decision, 'allow');
      t.strictSame(guarded.reasons, ['confirmation_required', 'secret_file_rewrite']);
    };
  },
};

export const safetyStops: Sample = {
  name: 'a conversation that a provider stopped',
  since: RELEASE_1_7,
  async store(site) {
    const call = { requestId: 'req-stop', kind: 'model', outcome: 'safety_stop', user: 'yan' };
    const records = [{ at: new Date().toISOString(), provider: 'mock', ...call }];
    await site.must('POST', '/calls', { batchId: 'stops', records }, await site.gateway('stops'));
    return async (t) => {
      const { problems } = await site.must('GET', '/overview');
      const stops = problems.filter(({ code }: any) => code === 'safety_stop');
      matches(t, stops, [{ subject: { id: call.requestId } }]);
    };
  },
};
