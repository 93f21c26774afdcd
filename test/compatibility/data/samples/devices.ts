/** Devices, their reports, gateways and kills. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { followKillList } from '#client/gateway.js';
import {
  RELEASE_0_1,
  RELEASE_1_0,
  RELEASE_1_1,
  RELEASE_1_3,
  RELEASE_1_5,
} from '#test/apps/server/fixtures/released-build.js';
import { matches } from '#test/fixtures/match.js';
import { mustRun } from '#test/fixtures/programs/child.js';
import { ADMIN_TOKEN } from '#test/fixtures/programs/halo-server.js';
import { type Sample, WHY } from '../site.js';

export const devices: Sample = {
  name: 'devices',
  async store(site) {
    const kept = await site.server.enroll('ann');
    const lost = await site.server.enroll('ann');
    const replaced = await site.server.enroll('ann');
    await site.server.authenticate(kept.credential);
    await site.must('POST', `/devices/${lost.id}/revoke`, WHY);
    const rotated = await site.must(
      'POST',
      `/devices/${replaced.id}/rotate`,
      { overlapSeconds: 0 },
      replaced.credential,
    );
    site.watched.push(...[kept, lost, replaced].map(({ id }) => `/devices/${id}`));
    return async (t) => {
      t.equal(await site.server.authenticate(kept.credential), 'in');
      t.equal(await site.server.authenticate(lost.credential), 'device_revoked');
      t.equal(await site.server.authenticate(rotated.credential), 'in');
      t.not(await site.server.authenticate(replaced.credential), 'in');
    };
  },
};

export const enrollmentTokens: Sample = {
  name: 'enrollment tokens',
  async store(site) {
    const mint = async (user: string) =>
      (await site.must('POST', '/enrollment-tokens', { user })).token;
    const enroll = (token: string) =>
      site.outcome('POST', '/enroll', { token, name: 'laptop', platform: 'linux' });
    const open = await mint('bob');
    const spent = await mint('bob');
    const voided = await mint('cy');
    await enroll(spent);
    await site.must('POST', '/enrollment-tokens/void', { user: 'cy' });
    return async (t) => {
      t.equal(await enroll(open), 'ok');
      t.equal(await enroll(spent), 'enrollment_token_invalid');
      t.equal(await enroll(voided), 'enrollment_token_invalid');
    };
  },
};

export const laterDeprovisioning: Sample = {
  name: 'the device and enrollment token of a user who leaves after the upgrade',
  async store(site) {
    const { credential } = await site.server.enroll('carl');
    const { token } = await site.must('POST', '/enrollment-tokens', { user: 'carl' });
    return async (t) => {
      await site.must('POST', '/users/carl/deprovision', WHY);
      t.equal(await site.server.authenticate(credential), 'device_revoked');
      const enrollment = { token, name: 'laptop', platform: 'linux' };
      t.equal(await site.outcome('POST', '/enroll', enrollment), 'enrollment_token_invalid');
    };
  },
};

export const idempotencyKeys: Sample = {
  name: 'idempotency keys',
  async store(site) {
    const { id } = await site.server.enroll('di');
    const revoke = (reason: string) =>
      site.server.call('POST', `/api/v1/devices/${id}/revoke`, {
        token: ADMIN_TOKEN,
        headers: { 'idempotency-key': 'before-the-upgrade' },
        body: { reason },
      });
    const { json } = await revoke('Lost.');
    return async (t) => {
      matches(t, await revoke('Lost.'), { status: 200, json });
      t.equal((await revoke('Stolen.')).json.code, 'idempotency_mismatch');
    };
  },
};

export const posture: Sample = {
  name: 'posture reports and the release pointer',
  since: RELEASE_0_1,
  async store(site) {
    const { id, credential } = await site.server.enroll('eve');
    const report = {
      kind: 'device',
      at: new Date().toISOString(),
      data: { releaseDigest: 'release-5' },
    };
    await site.must('POST', '/fleet/reports', report, credential);
    await site.until(`/devices/${id}/posture`, ({ release }) => release === 'current');
    // From now on, only storage has the pointer.
    site.counterparts.registry.serves = (response) => void response.writeHead(503).end();
    return async (t) => {
      matches(t, await site.must('GET', `/devices/${id}/posture`), { release: 'current' });
    };
  },
};

export const profiles: Sample = {
  name: 'the digest of a device’s profile',
  since: RELEASE_1_1,
  async store(site) {
    const home = mkdtempSync(join(site.installation.directory, 'home-'));
    const { token } = await site.must('POST', '/enrollment-tokens', { user: 'wes' });
    writeFileSync(join(home, 'token'), token);
    const halod = (...args: string[]) =>
      mustRun(process.execPath, [site.release.program('halod'), ...args], {
        cwd: home,
        env: { HOME: home },
      });
    await halod('enroll', '--url', site.server.url, '--token-file', 'token');
    await halod('run', '--once');
    return async (t) => {
      matches(t, (await site.must('GET', '/fleet/profiles')).states, { current: 1 });
    };
  },
};

export const gateways: Sample = {
  name: 'gateways',
  async store(site) {
    const kept = await site.must('POST', '/gateways', { name: 'kept' });
    const removed = await site.must('POST', '/gateways', { name: 'removed' });
    const rotated = await site.must('POST', `/gateways/${kept.id}/rotate`, {
      overlapSeconds: 3600,
    });
    await site.must('DELETE', `/gateways/${removed.id}`);
    return async (t) => {
      const read = ({ token }: { token: string }) =>
        site.outcome('GET', '/kill-list', undefined, token);
      t.equal(await read(rotated), 'ok');
      t.equal(await read(kept), 'ok', 'within the overlap');
      t.not(await read(removed), 'ok');
    };
  },
};

export const catalog: Sample = {
  name: 'a gateway’s catalog',
  since: RELEASE_1_0,
  async store(site) {
    const model = {
      name: 'mini',
      provider: 'mock',
      dialect: 'openai',
      maxInputTokens: 1000,
      providerTools: [],
    };
    const offered = {
      url: 'https://gateway.example.com',
      revision: 'first',
      models: [model],
      mcp: [],
    };
    await site.must('PUT', '/catalog', offered, await site.gateway('catalog'));
    return async (t) => {
      t.match((await site.server.admin('GET', '/api/v1/catalog')).text, /"name":"mini"/);
    };
  },
};

export const gatewaySettings: Sample = {
  name: 'a gateway’s recorded settings',
  since: RELEASE_1_3,
  async store(site) {
    const token = await site.gateway('settings');
    const report = (value: string) =>
      site.must('PUT', '/catalog/settings', { settings: [{ name: 'publicUrl', value }] }, token);
    await report('https://before.example.com');
    return async () => {
      await report('https://after.example.com');
      const isChange = (record: object) =>
        /before\.example.*after\.example|after\.example.*before\.example/.test(
          JSON.stringify(record),
        );
      await site.until('/audit?kind=config.changed', ({ items }) => items.some(isChange));
    };
  },
};

export const gatewayProcesses: Sample = {
  name: 'a gateway’s process, with its prices and rejected features',
  since: RELEASE_1_5,
  async store(site) {
    const { id, token } = await site.must('POST', '/gateways', { name: 'processes' });
    const process = '7f3a9c01d2e4b856';
    const headers = { 'halo-process': `id=${process}&outageSeconds=0&callSeconds=3600&host=pod-1` };
    const at = new Date().toISOString();
    const status = {
      prices: {
        source: 'bundled',
        datedAt: at,
        automatic: false,
        failures: 0,
        skipped: [],
        estimated: [],
      },
      rejected: [{ kind: 'tier', name: 'ultrafast', lastAt: at, model: 'mini', caller: 'ann' }],
    };
    const report = (method: string, path: string, body: object) =>
      site.server.call(method, `/api/v1${path}`, { token, headers, body });
    await report('POST', '/process-reports', { ended: [] });
    await report('PUT', '/catalog/status', status);
    return async (t) => {
      matches(t, (await site.must('GET', '/catalog/prices')).items, [{ process, datedAt: at }]);
      const { items } = await site.must('GET', '/catalog/rejected-features');
      matches(t, items, [{ name: 'ultrafast' }]);
      const forgotten = await site.must('DELETE', `/gateways/${id}/processes/${process}`);
      matches(t, forgotten, { host: 'pod-1' });
    };
  },
};

export const kills: Sample = {
  name: 'kills and their acknowledgments',
  async store(site, t) {
    const killed = await site.server.enroll('flo');
    const lifted = await site.server.enroll('flo');
    for (const { id } of [killed, lifted]) await site.must('PUT', `/kill-list/device/${id}`, WHY);
    await site.must('DELETE', `/kill-list/device/${lifted.id}`);
    const expiresAt = new Date(Date.now() + 86_400_000).toISOString();
    await site.must('PUT', '/kill-list/agent/runaway', { ...WHY, expiresAt });
    const token = await site.gateway('following');
    const follower = followKillList({ url: site.server.url, token });
    t.teardown(() => follower.close());
    await site.until('/gateways', ({ items }) => items.some((one: any) => one.ackVersion > 0));
    return async (t) => {
      t.equal(await site.server.authenticate(killed.credential), 'device_killed');
      t.equal(await site.server.authenticate(lifted.credential), 'in');
    };
  },
};
