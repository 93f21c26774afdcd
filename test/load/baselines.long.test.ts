import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { digestOf, mintSecret } from '#identity/secrets.js';
import {
  checkedResponses,
  checkRejected,
  DEVICE_AUTH_PATH,
  invalidCredentials,
  responseHeaders,
} from '#load/data/devices.js';
import { LoadDatabases } from '#load/servers/databases.js';
import { ServerProcess } from '#load/servers/server-process.js';
import { systemRandom } from '#runtime/random.js';
import { BARE } from './fixtures/load-run.js';

function scriptOf(name: string): string {
  return fileURLToPath(new URL(`../../load/baselines/${name}.js`, import.meta.url));
}

const devices = ['ann', 'zo%C3%AB'].map((user, index) => ({
  id: `dev_00000000-0000-7000-8000-00000000000${index}`,
  user,
  credential: mintSecret('device', systemRandom),
}));

t.test('the bare baseline returns the constant response with only its headers', async (t) => {
  const directory = t.testdir({});
  const [device] = devices;
  const { id, user } = device!;
  const headers: [string, string][] = [
    ['cache-control', 'no-store'],
    ['content-type', 'application/json'],
    ['x-halo-device', id],
    ['x-halo-user', user],
    ['x-request-id', 'a-1'],
  ];
  const responseFile = join(directory, 'answer.json');
  const body = JSON.stringify({ device: { id, user } });
  writeFileSync(responseFile, JSON.stringify({ headers, body }));
  const server = await ServerProcess.start({
    name: BARE.constant,
    script: scriptOf(BARE.constant),
    args: ['--answer', responseFile],
    directory,
    readyWithinMs: 15_000,
  });
  t.strictSame(await checkedResponses(server.url, [device!]), [
    { credential: device!.credential, device: id, user, body },
  ]);
  t.strictSame(await responseHeaders(server.url, device!), headers);
  const usage = server.usage();
  t.ok(usage.cpuMs > 0 && usage.rssBytes > 1e6, 'resource usage is measurable');
  await server.stop();
  t.throws(() => server.usage(), 'it is gone');
});

t.test('the lookup baseline recognizes each device and responds like Halos', async (t) => {
  const directory = t.testdir({});
  const devicesFile = join(directory, 'devices.json');
  const known = devices.map(({ id, user, credential }) => ({
    id,
    user,
    digest: digestOf(credential),
  }));
  writeFileSync(devicesFile, JSON.stringify(known));
  const server = await ServerProcess.start({
    name: BARE.lookUp,
    script: scriptOf(BARE.lookUp),
    args: ['--devices', devicesFile],
    directory,
    readyWithinMs: 15_000,
  });
  t.equal((await checkedResponses(server.url, devices)).length, devices.length);
  const [first] = devices;
  const headers = await responseHeaders(server.url, first!);
  t.strictSame(headers.map(([name]) => name).sort(), [
    'cache-control',
    'content-type',
    'x-halo-device',
    'x-halo-user',
    'x-request-id',
  ]);
  const [one, other] = await Promise.all([0, 1].map(() => responseHeaders(server.url, first!)));
  t.not(one!.at(-1)?.[1], other!.at(-1)?.[1], 'request ids are unique');
  for (const authorization of ['', `Bearer ${mintSecret('device', systemRandom)}`]) {
    const answer = await fetch(server.url + DEVICE_AUTH_PATH, { headers: { authorization } });
    t.equal(answer.status, 401);
  }
  await server.stop();
});

t.test('Fastify looks up each credential in its table and rejects unknown ones', async (t) => {
  const directory = t.testdir({});
  const databases = await LoadDatabases.start(directory);
  t.teardown(() => databases.stop());
  t.match(await databases.version(), /^1\d/);
  const urlFile = await databases.create('baseline');
  await databases.fillBaseline('baseline', devices);
  const server = await ServerProcess.start({
    name: 'fastify-pg',
    script: scriptOf('fastify-pg'),
    args: ['--database-url-file', urlFile],
    directory,
    readyWithinMs: 15_000,
  });
  t.equal((await checkedResponses(server.url, devices)).length, devices.length);
  const ask = async (authorization?: string): Promise<number> => {
    const headers = authorization === undefined ? {} : { authorization };
    return (await fetch(server.url + DEVICE_AUTH_PATH, { headers })).status;
  };
  t.equal(await ask(), 401);
  t.equal(await ask(`Bearer ${mintSecret('device', systemRandom)}`), 401);
  const before = databases.cpuMs();
  // The kernel counts CPU time in steps of 10 ms, which is several hundred queries.
  for (let round = 0; round < 5_000 && databases.cpuMs() === before; round += 1) {
    await checkedResponses(server.url, devices);
  }
  t.ok(databases.cpuMs() > before, 'database CPU time is measured');
  await server.stop();
});

t.test('an incorrect response or a false accept stops a run before it measures', async (t) => {
  const directory = t.testdir({});
  const responseFile = join(directory, 'answer.json');
  const [one, other] = devices;
  const headers = [
    ['x-halo-device', one!.id],
    ['x-halo-user', one!.user],
  ];
  const body = JSON.stringify({ device: { id: one!.id, user: one!.user } });
  writeFileSync(responseFile, JSON.stringify({ headers, body }));
  const server = await ServerProcess.start({
    name: BARE.constant,
    script: scriptOf(BARE.constant),
    args: ['--answer', responseFile],
    directory,
    readyWithinMs: 15_000,
  });
  await t.rejects(checkedResponses(server.url, [one!, other!]), /Expected .* returned 200/);
  const all = invalidCredentials(one!, other!);
  t.strictSame(
    all.map(({ what }) => what),
    ['no credential', 'unknown', 'truncated', 'wrong kind', 'revoked'],
  );
  for (const invalid of all) {
    await t.rejects(checkRejected(server.url, [invalid]), /must get 40[13] .* returned 200/);
  }
  await server.stop();
});
