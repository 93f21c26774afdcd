/** Decisions, with their approvals, mandates and confirmations. No command is ever run. */

import { publicKeyOf } from '#command-line/files/signing-key.js';
import {
  RELEASE_0_1,
  RELEASE_1_0,
  RELEASE_1_1,
  RELEASE_1_3,
  RELEASE_1_6,
  RELEASE_2_0,
  RELEASE_BEFORE_BINDINGS,
} from '#test/apps/server/fixtures/released-build.js';
import { PUBLIC_URL } from '#test/fixtures/agents/site.js';
import { claimsOf, DEPLOY, KEYS, signed } from '#test/fixtures/mandates.js';
import { matches } from '#test/fixtures/match.js';
import { hookCall } from '../hook-call.js';
import { type Sample, type Site, WHY } from '../site.js';

/** Returns a function with which a new gateway requests a deployment. */
async function deployer(site: Site, name: string): Promise<(more?: object) => Promise<any>> {
  const token = await site.gateway(name);
  return (more) => site.must('POST', '/decisions', { ...DEPLOY, ...more }, token);
}

/** The devices or workloads whose hook the overview reports as missing. */
async function withoutHook(site: Site, kind: string): Promise<string[]> {
  const { problems } = await site.must('GET', '/overview');
  return problems
    .filter(({ code, subject }: any) => code === 'hook_missing' && subject.kind === kind)
    .map(({ subject }: any) => subject.id);
}

export const approvals: Sample = {
  name: 'approvals',
  async store(site) {
    const deploy = await deployer(site, 'approvals');
    const request = async (): Promise<string> => (await deploy()).ref;
    const pending = await request();
    const approved = await request();
    const redeemed = await request();
    const denied = await request();
    for (const ref of [approved, redeemed])
      await site.must('POST', `/decisions/${ref}/approve`, WHY);
    await site.must('POST', `/decisions/${denied}/deny`, WHY);
    await deploy({ approval: redeemed });
    const { digest } = (await site.must('GET', '/status')).policy;
    site.watched.push(...[pending, approved, redeemed, denied].map((ref) => `/decisions/${ref}`));
    if (site.release.isAtLeast(RELEASE_BEFORE_BINDINGS)) site.watched.push(`/policies/${digest}`);
    return async (t) => {
      await site.must('POST', `/decisions/${pending}/approve`, WHY);
      for (const approval of [pending, approved])
        t.equal((await deploy({ approval })).decision, 'allow');
      for (const approval of [redeemed, denied])
        t.equal((await deploy({ approval })).decision, 'deny');
    };
  },
};

export const approvalHistory: Sample = {
  name: 'the history of approvals',
  since: RELEASE_2_0,
  async store(site) {
    const browser = await site.signIn('ola');
    const { credential } = await site.server.enroll('ola@example.com');
    const request = async (word: string): Promise<string> =>
      (await hookCall(site, credential, `tofu ${word}`)).approval;
    const refs = [await request('apply'), await request('destroy'), await request('import')];
    await site.must('POST', `/decisions/${refs[0]}/approve`, WHY);
    await site.must('POST', `/decisions/${refs[1]}/deny`, WHY);
    await request('apply');
    site.watched.push('/approvals?status=all', ...refs.map((ref) => `/approvals/${ref}`));
    return async (t) => {
      const added = await request('refresh');
      const history = [
        { ref: added, approval: { status: 'pending' } },
        { ref: refs[2], approval: { status: 'pending' } },
        { ref: refs[1], approval: { status: 'denied' }, arguments: { command: 'tofu destroy' } },
        { ref: refs[0], approval: { status: 'redeemed' }, arguments: { command: 'tofu apply' } },
      ];
      const { items } = await site.must('GET', '/approvals?status=all');
      const listed = items.filter(({ ref }: any) => ref === added || refs.includes(ref));
      matches(t, listed, history, 'the history of all users continues');
      const headers = { accept: 'application/json' };
      const own = await browser.open(`${PUBLIC_URL}/api/v1/me/approvals?status=all`, { headers });
      matches(t, JSON.parse(own.text).items, history, 'the user’s own history continues');
    };
  },
};

export const callApprovals: Sample = {
  name: 'approvals of tool calls',
  since: RELEASE_0_1,
  async store(site) {
    const deploy = await deployer(site, 'arguments');
    const call = () => deploy({ arguments: { replicas: 2 } });
    const { approval } = await call();
    await site.must('POST', `/decisions/${approval}/approve`, WHY);
    return async (t) => {
      matches(t, await call(), { decision: 'allow', approval });
    };
  },
};

export const toolCalls: Sample = {
  name: 'masked arguments and the rounds of tool calls',
  since: RELEASE_1_0,
  async store(site) {
    const token = await site.gateway('tools');
    const call = (region: string, more?: object) =>
      site.must(
        'POST',
        '/decisions',
        { ...DEPLOY, arguments: { region, apiKey: 'hunter2' }, round: '', ...more },
        token,
      );
    const pending = (await call('eu')).approval;
    await site.must('POST', `/decisions/${(await call('us')).approval}/approve`, WHY);
    await site.must(
      'POST',
      `/decisions/${(await call('us')).ref}/continue`,
      { round: 'second' },
      token,
    );
    return async (t) => {
      matches(t, await site.must('POST', `/decisions/${pending}/reveal`), {
        arguments: { apiKey: 'hunter2' },
      });
      await site.must('POST', `/decisions/${pending}/approve`, WHY);
      matches(t, await call('eu'), { decision: 'allow', approval: pending });
      matches(t, await call('us', { round: 'second' }), { decision: 'allow' });
    };
  },
};

export const mandates: Sample = {
  name: 'mandates',
  since: RELEASE_0_1,
  async store(site) {
    const deploy = await deployer(site, 'mandates');
    const { audience } = await site.must('GET', `/mandate-signers/${publicKeyOf(KEYS.boss)}`);
    const register = async (): Promise<string> =>
      (await site.must('POST', '/mandates', { jws: await signed(claimsOf(audience, { uses: 2 })) }))
        .id;
    const halfUsed = await register();
    const revoked = await register();
    await deploy({ mandate: halfUsed });
    await site.must('POST', `/mandates/${revoked}/revoke`, WHY);
    site.watched.push(`/mandates/${halfUsed}`, `/mandates/${revoked}`);
    return async (t) => {
      t.equal((await deploy({ mandate: halfUsed })).decision, 'allow');
      t.not((await deploy({ mandate: halfUsed })).decision, 'allow');
      t.not((await deploy({ mandate: revoked })).decision, 'allow');
    };
  },
};

export const hooks: Sample = {
  name: 'hook calls',
  since: RELEASE_1_0,
  async store(site, t) {
    const hooked = await site.server.enroll('nia');
    const unhooked = await site.server.enroll('nia');
    matches(t, await hookCall(site, hooked.credential, 'ls'), { decision: 'allow' });
    matches(t, await hookCall(site, hooked.credential, 'npm i'), { reasons: ['no-npm'] });
    const token = await site.gateway('hooks');
    const check = (device: string) =>
      site.must(
        'POST',
        '/hooks/checks',
        { device, user: 'nia', agent: 'codex', session: 'hooked', withinMs: 3_600_000 },
        token,
      );
    await check(unhooked.id);

    return async (t) => {
      t.equal((await check(hooked.id)).missing, false);
      t.strictSame(await withoutHook(site, 'device'), [unhooked.id]);
    };
  },
};

export const callAttempts: Sample = {
  name: 'a hook call that is repeated across the upgrade',
  since: RELEASE_2_0,
  async store(site) {
    const { credential } = await site.server.enroll('rex');
    const path = '/calls?user=rex';
    await hookCall(site, credential, 'rm first', 'first');
    await site.until(path, ({ items }) => items.length === 1);
    return async (t) => {
      // The file backend keeps the attempts only in memory.
      if (site.database) await hookCall(site, credential, 'rm first', 'first');
      const { ref } = await hookCall(site, credential, 'rm second', 'second');
      await site.until(path, ({ items }) => items.some((one: any) => one.requestId === ref));
      t.equal((await site.must('GET', path)).items.length, 2, 'each call is recorded once');
    };
  },
};

export const jobsWithoutHooks: Sample = {
  name: 'a job without its hook',
  since: RELEASE_1_6,
  async store(site) {
    const session = { workload: 'builder-pod', agent: 'builder', session: 'bare', withinMs: 0 };
    await site.must('POST', '/hooks/checks', session, await site.gateway('jobs'));
    return async (t) => {
      t.strictSame(await withoutHook(site, 'workload'), ['builder-pod']);
    };
  },
};

export const confirmations: Sample = {
  name: 'confirmations',
  since: RELEASE_1_1,
  async store(site) {
    const browser = await site.signIn('lee');
    const { credential } = await site.server.enroll('lee@example.com');
    const push = (branch: string) => hookCall(site, credential, `git push ${branch}`);
    const confirm = ({ ref }: { ref: string }) =>
      browser.open(`${PUBLIC_URL}/api/v1/me/confirmations/${ref}/confirm`, {
        method: 'POST',
        headers: { 'sec-fetch-site': 'same-origin' },
      });
    await confirm(await push('main'));
    const waiting = await push('next');
    return async (t) => {
      matches(t, await push('main'), { decision: 'allow' });
      await confirm(waiting);
      matches(t, await push('next'), { decision: 'allow' });
    };
  },
};

export const trials: Sample = {
  name: 'a rule’s trial',
  since: RELEASE_1_3,
  async store(site) {
    const { credential } = await site.server.enroll('max');
    await hookCall(site, credential, 'ls secrets');
    const hasExample = (trial: object): boolean => JSON.stringify(trial).includes('ls secrets');
    await site.until('/policy/trial', hasExample);
    return async (t) => {
      // A server loads the trial after it is ready.
      await site.until('/policy/trial', hasExample);
      matches(t, await site.must('GET', '/policy/trial'), { stricter: { calls: 2, users: 2 } });
    };
  },
};
