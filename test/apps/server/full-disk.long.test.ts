/** `halo up` on a small tmpfs that another program fills. */

import {
  appendFileSync,
  mkdirSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { matches } from '../../fixtures/match.js';
import { start, succeeds } from '../../fixtures/programs/child.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { NewSetup, programPath } from '../../fixtures/programs/new-setup.js';

const canMount = succeeds('unshare', ['-Urm', 'mount', '-t', 'tmpfs', 'none', '/mnt']);
const skip = canMount ? false : 'this user may not mount anything, even for itself';
const REASON = { reason: 'A test' };

/** The mount exists only in a child's namespace, and ends with it. */
async function onSmallDisk(t: Test, size: string) {
  const setup = await NewSetup.init(t, ['openai']);
  const mountPoint = join(setup.home, 'disk');
  mkdirSync(mountPoint);
  const options = `size=${size},nr_inodes=400,mode=700`;
  const script = `mount -t tmpfs -o ${options} none "$1" && echo mounted && exec cat`;
  const holder = start(t, 'unshare', ['-Urm', 'sh', '-c', script, 'sh', mountPoint]);
  await holder.printed(/mounted\n/);
  const disk = `/proc/${holder.pid}/root${mountPoint}`;
  rmSync(join(setup.home, 'halos/data'), { recursive: true, force: true });
  symlinkSync(disk, join(setup.home, 'halos/data'));
  const filler = join(disk, 'filler');
  /** Takes all blocks, and then all inodes. */
  const fill = (): void => {
    const untilFull = (write: (n: number) => void): void => {
      try {
        for (let n = 0; n < 1_000; n += 1) write(n);
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
      }
    };
    mkdirSync(filler, { recursive: true });
    untilFull(() => appendFileSync(join(filler, 'blocks'), Buffer.alloc(1024 * 1024)));
    untilFull((n) => appendFileSync(join(filler, `${n}`), ''));
  };
  const problems = async (): Promise<string[]> =>
    (await setup.admin('GET', '/overview')).problems.map(({ code }: any) => code);
  const untilFull = async (): Promise<void> => {
    const isRejected = async () =>
      (await setup.admin('POST', '/enrollment-tokens', { user: 'x' })).status === 503;
    await eventually(isRejected, WITHIN_MS, 'a rejected write');
  };
  const free = (): void => rmSync(filler, { recursive: true });
  /** A restore resolves links, so it runs where the mount has an ordinary path. */
  const restore = (backup: string) => {
    const inside = ['-t', `${holder.pid}`, '-U', '-m', '--preserve-credentials'];
    const paths = [backup, 'halos'].map((name) => join(setup.home, name));
    const halo = [process.execPath, programPath('halo')];
    return setup.spawn('nsenter', [...inside, ...halo, 'restore', ...paths]);
  };
  return { setup, disk, fill, free, problems, untilFull, restore };
}

async function agentOf(setup: NewSetup, user: string) {
  const post = async (path: string, token: string, body: object): Promise<any> => {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
    return (await fetch(path, { method: 'POST', headers, body: JSON.stringify(body) })).json();
  };
  const api = `${setup.ready.url}/api/v1`;
  const minted = await setup.admin('POST', '/enrollment-tokens', { user });
  const enrollment = { token: minted.token, name: 'laptop', platform: 'linux' };
  const { device, credential } = await post(`${api}/enroll`, '', enrollment);
  const wanted = { agent: 'codex', audiences: ['halo:gateway'] };
  const { access_token } = await post(`${api}/agent-credentials`, credential, wanted);
  const body = { model: 'gpt-5', messages: [{ role: 'user', content: 'Hi' }], max_tokens: 10 };
  const call = async (): Promise<string> => {
    const reply = await post(`${setup.ready.gatewayUrl}/v1/chat/completions`, access_token, body);
    return reply.error?.code ?? 'ok';
  };
  return { id: device.id as string, call };
}

t.test('kills, revocations and a restart work on a full disk', { skip }, async (t) => {
  const { setup, fill, free, problems, untilFull } = await onSmallDisk(t, '64m');
  await setup.up();
  const agents = await Promise.all(['ann', 'bob', 'cy', 'di'].map((one) => agentOf(setup, one)));
  const key = await setup.admin('POST', '/api-keys', { user: 'ann', name: 'script' });
  const outcomes = () => Promise.all(agents.map(({ call }) => call()));
  t.strictSame(await outcomes(), ['ok', 'ok', 'ok', 'ok']);
  fill();
  await untilFull();
  await eventually(() => setup.output.includes('The disk is full.'), WITHIN_MS);
  t.strictSame(await outcomes(), ['ok', 'ok', 'ok', 'ok']);
  await eventually(() => setup.output.includes('control plane is unavailable'), WITHIN_MS);
  t.ok((await problems()).includes('disk_full'));

  for (const [method, path] of [
    ['PUT', '/kill-list/user/ann'],
    ['POST', `/devices/${agents[1]?.id}/revoke`],
    ['POST', '/users/cy/deprovision'],
    ['DELETE', `/api-keys/${key.id}`],
  ] as const) {
    fill();
    const body = method === 'DELETE' ? undefined : REASON;
    t.equal((await setup.admin(method, path, body)).code, undefined, path);
  }
  t.strictSame(await outcomes(), ['killed', 'credential_invalid', 'credential_invalid', 'ok']);
  fill();
  matches(t, await setup.run('halo', 'lift', 'user', 'ann'), {
    code: 1,
    err: /The server’s disk is full.*\(store_unavailable, request \S+\)\n$/,
  });

  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    await setup.stop(signal);
    fill();
    await setup.up();
    await setup.must('halo', 'kill', 'user', signal.toLowerCase(), '--yes', '--reason', 'A test');
    const probe = await fetch(`${setup.ready.url}/readyz`);
    matches(t, await probe.json(), { status: 503, condition: 'disk_full' });
    t.match(setup.output, /halo: warning: The disk is full/);
  }
  const { items } = await setup.admin('GET', '/audit?kind=gateway.outage');
  t.match(JSON.stringify(items), /"calls":5/, 'the gateway reported its calls when it stopped');

  free();
  await eventually(async () => (await fetch(`${setup.ready.url}/readyz`)).ok, WITHIN_MS);
  const isClear = async () => !(await problems()).some((one) => /^disk_(full|reserve)/.test(one));
  await eventually(isClear, WITHIN_MS, 'a complete reserve');
  await setup.stop();
  matches(t, await setup.run('halo-verify', '--data-dir', 'halos/data/server'), { code: 0 });
});

t.test('SCIM, sessions and mandates only lose access on a full disk', { skip }, async (t) => {
  const { setup, fill, untilFull } = await onSmallDisk(t, '64m');
  const scimSettings = 'HALO_SCIM_TOKEN_FILE=scim-token\nHALO_PUBLIC_URL=http://127.0.0.1:8080\n';
  setup.edit('halos/server.env', (text) => text + scimSettings);
  const key = (await setup.must('halo', 'mandate', 'keygen', 'ann.pem')).trim();
  const write = (path: string, value: object): void =>
    writeFileSync(join(setup.home, path), JSON.stringify(value));
  write('halos/policy/mandates.yaml', { signers: [{ user: 'ann', key }] });
  const terms = { agent: 'Agent::a', actions: ['tool:call'], resources: ['Tool::t'] };
  write('terms.yaml', { ...terms, uses: 1, for: '1h' });
  await setup.up();
  const sign = ['mandate', 'sign', 'terms.yaml', '--key', 'ann.pem', '--json'];
  const mandate = JSON.parse(await setup.must('halo', ...sign));
  const link = new URL((await setup.must('halo', 'login-link', 'ann')).trim());
  const signIn = { method: 'POST', headers: { origin: link.origin }, redirect: 'manual' } as const;
  await fetch(`${setup.ready.url}${link.pathname}${link.search}`, signIn);
  const sessions = async () => (await setup.admin('GET', '/sessions?user=ann')).items;
  const [session] = await sessions();
  const scim = (method: string, path: string, body?: object): Promise<Response> => {
    const authorization = `Bearer ${setup.read('halos/scim-token').trim()}`;
    const headers = { authorization, 'content-type': 'application/scim+json' };
    const init = { method, headers, ...(body && { body: JSON.stringify(body) }) };
    return fetch(`${setup.ready.url}/scim/v2${path}`, init);
  };
  const create = async (kind: string, fields: object): Promise<string> => {
    const schemas = [`urn:ietf:params:scim:schemas:core:2.0:${kind}`];
    return ((await (await scim('POST', `/${kind}s`, { schemas, ...fields })).json()) as any).id;
  };
  const patch = async (path: string, operation: object): Promise<number> => {
    const schemas = ['urn:ietf:params:scim:api:messages:2.0:PatchOp'];
    return (await scim('PATCH', path, { schemas, Operations: [operation] })).status;
  };
  const bob = await create('User', { userName: 'bob' });
  const members = [{ value: bob }];
  const group = `/Groups/${await create('Group', { displayName: 'eng', members })}`;
  fill();
  await untilFull();

  t.equal(await patch(group, { op: 'remove', path: `members[value eq "${bob}"]` }), 204);
  t.equal(await patch(group, { op: 'add', path: 'members', value: members }), 503);
  t.equal(await patch(`/Users/${bob}`, { op: 'replace', path: 'active', value: false }), 200);
  t.equal(await patch(`/Users/${bob}`, { op: 'replace', path: 'active', value: true }), 503);
  t.equal((await scim('DELETE', `/Users/${bob}`)).status, 204);
  t.equal((await scim('DELETE', group)).status, 204);
  await setup.must('halo', 'session', 'revoke', session.id);
  t.strictSame(await sessions(), []);
  t.match(await setup.must('halo', 'mandate', 'revoke', mandate.id, '--reason', 'r'), /revoked/);
});

t.test('a backup or a restore that lacks space reports it', { skip }, async (t) => {
  const { setup, disk, fill, free, problems, untilFull, restore } = await onSmallDisk(t, '64m');
  await setup.up();
  fill();
  await untilFull();
  await eventually(async () => (await problems()).includes('replica_unready'), WITHIN_MS);
  const overview = await setup.admin('GET', '/overview');
  const unready = overview.problems.find(({ code }: any) => code === 'replica_unready');
  t.match(unready.detail, /The disk is full\.$/);
  await setup.must('halo', 'backup', 'elsewhere');
  const backup = await setup.run('halo', 'backup', join(disk, 'copy'));
  t.equal(backup.code, 1);
  t.match(backup.err, /no space for .*copy, so no backup was made/);
  await setup.stop();
  fill();
  matches(t, await restore('elsewhere'), { code: 1, err: /cannot be locked: its disk has no/ });
  // The lock needs inodes.
  for (let n = 0; n < 10; n += 1) rmSync(join(disk, `filler/${n}`));
  matches(t, await restore('elsewhere'), { code: 1, err: /no space for the restore/ });
  free();
  matches(t, await restore('elsewhere'), { code: 0, out: /Restored\./ });
});

t.test('retention that is turned on after the disk has filled frees space', { skip }, async (t) => {
  const { setup, disk, fill, problems, untilFull } = await onSmallDisk(t, '64m');
  await setup.up();
  const mint = (n: number) => setup.admin('POST', '/enrollment-tokens', { user: `user-${n}` });
  for (let round = 0; round < 30; round += 1) {
    await Promise.all(Array.from({ length: 50 }, (_, n) => mint(n)));
  }
  fill();
  await untilFull();
  await setup.stop();
  fill();
  const deleting = 'ARCHIVE_AFTER=1s\nHALO_AUDIT_DELETE_AFTER=2s';
  setup.edit('halos/server.env', (text) => text.replace('ARCHIVE_AFTER=7d', deleting));
  await setup.up();
  const isDeleted = async () =>
    (await setup.admin('GET', '/audit/archives')).items[0]?.state === 'deleted';
  await eventually(isDeleted, WITHIN_MS, 'a deleted archive');
  // Retention frees blocks, but no inodes. Without any, each second's archive would borrow from the
  // reserve, which stops ordinary writes meanwhile. These files are empty.
  for (let n = 0; n < 50; n += 1) rmSync(join(disk, `filler/${n}`));
  await eventually(async () => !(await problems()).includes('disk_full'), WITHIN_MS, 'space');
  t.notOk(readdirSync(join(disk, 'server/chain')).includes('0000000000000000.jsonl'));
  t.match((await mint(0)).token, /^halo_/);
});

t.test('a disk that is too small for the reserve works, with a warning', { skip }, async (t) => {
  const { setup, problems } = await onSmallDisk(t, '8m');
  await setup.up();
  t.equal(await (await agentOf(setup, 'ann')).call(), 'ok');
  t.ok((await problems()).includes('disk_reserve_incomplete'));
});

t.test(
  'a server without a reserve waits on a full disk until there is space',
  { skip },
  async (t) => {
    const { setup, disk, fill, free } = await onSmallDisk(t, '64m');
    await setup.up();
    await setup.stop();
    rmSync(join(disk, 'server/reserve'), { recursive: true });
    fill();
    // The lock needs inodes.
    for (let n = 0; n < 10; n += 1) rmSync(join(disk, `filler/${n}`));
    const starting = setup.up();
    await eventually(() => /disk is full/.test(setup.output), WITHIN_MS, 'the report');
    free();
    await starting;
    await eventually(async () => (await fetch(`${setup.ready.url}/readyz`)).ok, WITHIN_MS);
    t.equal(await (await agentOf(setup, 'ann')).call(), 'ok');
  },
);
