/** Budgets, call records and the usage of subscription seats. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { activityFolder } from '#actors/calls/records/block-summary.js';
import { NumberedIds } from '#runtime/numbered-id.js';
import { systemRandom } from '#runtime/random.js';
import {
  RELEASE_0_1,
  RELEASE_1_0,
  RELEASE_1_1,
  RELEASE_1_3,
  RELEASE_1_4,
  RELEASE_1_7,
  RELEASE_2_0,
  RELEASE_BEFORE_BINDINGS,
} from '#test/apps/server/fixtures/released-build.js';
import { matches } from '#test/fixtures/match.js';
import { apiRequest, logExport } from '#test/fixtures/otlp-export.js';
import { eventually } from '#test/fixtures/programs/halo-server.js';
import { type Sample, WHY, WITHIN_MS } from '../site.js';

/** Enough records for the file backend to move the older ones into a block. */
const CALL_BATCHES = 11;
const CALLS_PER_BATCH = 500;

const ids = new NumberedIds(systemRandom);

export const budgets: Sample = {
  name: 'budgets',
  since: RELEASE_BEFORE_BINDINGS,
  async store(site) {
    const token = await site.gateway('budgets');
    const charge = { budget: 'spend', subject: 'ann' };
    const at = new Date().toISOString();
    const report = (batchId: string, record: object) =>
      site.must('POST', '/usage', { batchId, records: [{ ...charge, at, ...record }] }, token);
    const [open, settled, batch] = [1, 2, 3].map(() => ids.next(Date.now())) as [
      string,
      string,
      string,
    ];
    for (const id of [open, settled]) {
      await site.must(
        'POST',
        '/holds',
        { id, items: [{ ...charge, amount: 100 }], ttlSeconds: 3600 },
        token,
      );
    }
    await site.must('POST', '/holds', {
      id: 'of-an-admin',
      items: [{ ...charge, amount: 7 }],
      ttlSeconds: 3600,
    });
    await report(batch, { amount: 30, hold: settled });
    await site.must('PUT', '/budgets/spend/limits/ann', { limit: 500, ...WHY });
    site.watched.push('/budgets/spend');
    if (site.release.isAtLeast(RELEASE_0_1)) site.watched.push('/budgets/spend/history');
    return async (t) => {
      await report(batch, { amount: 30, hold: settled });
      await report(ids.next(Date.now()), { amount: 20, hold: open });
      matches(t, await site.must('POST', '/budgets/spend/check', { subject: 'ann' }), {
        limit: 500,
        remaining: 500 - 30 - 20 - 7,
      });
    };
  },
};

export const ownLimits: Sample = {
  name: 'the limits of an API key and of a user',
  since: RELEASE_1_4,
  async store(site) {
    const { id } = await site.must('POST', '/api-keys', { user: 'ann', name: 'job', limit: 70 });
    await site.must('PUT', '/budgets/per-user/limits/ann', { limit: 70, ...WHY });
    const file = join(site.installation.directory, 'policy/budgets.yaml');
    const change = (pattern: RegExp, text: string): void =>
      writeFileSync(file, readFileSync(file, 'utf8').replace(pattern, text));
    return async (t) => {
      const paths = [`/budgets/per-key?explain=${id}`, '/budgets/per-user?explain=ann'];
      for (const path of paths) t.equal((await site.must('GET', path)).limit, 70, path);
      // Older limits have no period, and their key's record has no copy of them.
      await site.untilStored(/budget-first-periods/);
      await site.untilStored(/per-key\W+period\W+week\W+atMs/);
      change(/\bweek\b/g, 'day');
      for (const path of paths) await site.until(path, ({ limit }) => limit === 10);
      change(/per-key/, 'renamed');
      await site.until(`/budgets/renamed?explain=${id}`, ({ limit }) => limit === 10);
    };
  },
};

export const raises: Sample = {
  name: 'an active and an ended raise',
  since: RELEASE_2_0,
  async store(site) {
    const { credential } = await site.server.enroll('rita');
    const grant = async (amount: number): Promise<string> => {
      const path = '/me/budgets/per-user/requests';
      const { id } = await site.must('POST', path, { amount, ...WHY }, credential);
      await site.must('POST', `/requests/${id}/approve`, WHY);
      return id;
    };
    await site.must('POST', `/requests/${await grant(5)}/end`, WHY);
    const active = await grant(20);
    const path = '/budgets/per-user?explain=rita';
    return async (t) => {
      matches(t, await site.must('GET', path), { limit: 1e9 + 20, raises: [{ request: active }] });
      await site.must('POST', `/requests/${active}/end`, WHY);
      t.equal((await site.must('GET', path)).limit, 1e9);
    };
  },
};

export const unbudgetedCalls: Sample = {
  name: 'a call without a money budget',
  since: RELEASE_1_7,
  async store(site, t) {
    const { credential } = await site.server.enroll('xan');
    const admission = {
      id: ids.next(Date.now()),
      credential,
      audience: 'halo:gateway',
      clientAddress: '::1',
      hold: { model: 'mini', amounts: { microusd: 5, tokens: 5 }, ttlSeconds: 3600 },
    };
    const token = await site.gateway('unbudgeted');
    const { admissions } = await site.must(
      'POST',
      '/admissions',
      { admissions: [admission] },
      token,
    );
    matches(t, admissions, [{ admitted: true }]);
    const isReported = ({ problems }: any) =>
      problems.some(({ code }: any) => code === 'spend_unlimited');
    await site.until('/overview', isReported);
    return () => site.until('/overview', isReported);
  },
};

export const calls: Sample = {
  name: 'call records',
  since: RELEASE_1_0,
  async store(site) {
    const token = await site.gateway('calls');
    const prompt = site.release.isAtLeast(RELEASE_1_1) && { promptId: 'first' };
    const call = {
      at: new Date().toISOString(),
      kind: 'model',
      outcome: 'ok',
      user: 'oz',
      model: 'mini',
      session: 'chat',
      microusd: 2,
      ...prompt,
    };
    const batches = Array.from({ length: CALL_BATCHES }, (_, batch) => ({
      batchId: ids.next(Date.now()),
      records: Array.from({ length: CALLS_PER_BATCH }, (_, at) => ({
        requestId: `req-${batch}-${at}`,
        ...call,
      })),
    }));
    for (const batch of batches) await site.must('POST', '/calls', batch, token);
    if (site.database === undefined && site.release.isAtLeast(RELEASE_1_1)) {
      await eventually(() => existsSync(activityFolder(site.dataDir)), WITHIN_MS, 'a block');
    }
    site.watched.push('/calls?requestId=req-0-0');
    return async (t) => {
      await site.must('POST', '/calls', batches[0], token);
      const count = CALL_BATCHES * CALLS_PER_BATCH;
      matches(t, (await site.must('GET', '/spend?user=oz')).total, {
        calls: count,
        microusd: 2 * count,
      });
      t.equal((await site.must('GET', '/calls?requestId=req-0-0')).items.length, 1);
      matches(t, (await site.must('GET', '/spend?user=oz&by=tier,key')).items, [
        { tier: undefined, key: undefined, cacheWriteTokens: 0, microusd: 2 * count },
      ]);
    };
  },
};

export const repositories: Sample = {
  name: 'the repositories of sessions',
  since: RELEASE_1_1,
  async store(site) {
    const { credential } = await site.server.enroll('pat');
    const origin = { session: 'shopping', repository: 'github.com/acme/shop' };
    await site.must('POST', '/hooks/prompts', { agent: 'codex', ...origin }, credential);
    const token = await site.gateway('repositories');
    return async (t) => {
      const record = {
        requestId: 'req-pat',
        at: new Date().toISOString(),
        kind: 'model',
        outcome: 'ok',
        user: 'pat',
        session: origin.session,
        client: 'codex/1.0.0',
      };
      await site.must(
        'POST',
        '/calls',
        { batchId: ids.next(Date.now()), records: [record] },
        token,
      );
      matches(t, (await site.must('GET', '/calls?user=pat')).items, [origin]);
    };
  },
};

export const seats: Sample = {
  name: 'seat usage',
  since: RELEASE_1_3,
  async store(site) {
    const { credential } = await site.server.enroll('quinn');
    const { token } = await site.must('GET', '/seat-usage/token', undefined, credential);
    const first = apiRequest('first');
    await site.must('POST', '/otlp/v1/logs', logExport(first), token);
    return async (t) => {
      await site.must('POST', '/otlp/v1/logs', logExport(first, apiRequest('second')), token);
      t.equal((await site.must('GET', '/seat-usage')).total.calls, 2);
    };
  },
};

export const keyUse: Sample = {
  name: 'the last use of an API key without spend',
  since: RELEASE_1_4,
  async store(site) {
    const key = { user: 'ann', name: 'unbilled', audiences: ['halo:gateway'], postureExempt: true };
    const { id } = await site.must('POST', '/api-keys', key);
    const at = new Date().toISOString();
    const records = [
      { requestId: 'req-key', at, kind: 'model', outcome: 'ok', user: 'ann', key: id },
    ];
    const token = await site.gateway('key-use');
    await site.must('POST', '/calls', { batchId: ids.next(Date.now()), records }, token);
    return async (t) => {
      const { items } = await site.must('GET', '/api-keys?with=usage');
      t.equal(items.find((one: any) => one.id === id).lastUsedOn, at.slice(0, 10));
    };
  },
};
