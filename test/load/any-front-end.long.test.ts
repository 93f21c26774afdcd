import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t, { type Test } from 'tap';
import WebSocket from 'ws';
import { chooseFront } from '#http/front/choose-front.js';
import { digestOf, mintSecret } from '#identity/secrets.js';
import { checkedResponses, responseHeaders } from '#load/data/devices.js';
import { WrkGenerator } from '#load/generators/generator-wrk.js';
import { timedKill } from '#load/generators/stream-clients.js';
import { ON_NODE_HTTP } from '#load/servers/bare-baselines.js';
import { ServerProcess } from '#load/servers/server-process.js';
import { systemRandom } from '#runtime/random.js';
import { containing, matches } from '../fixtures/match.js';
import { BARE, checkedReport, folder, runWith } from './fixtures/load-run.js';

const device = { id: 'dev_1', user: 'ann', credential: mintSecret('device', systemRandom) };

/** Each entry of `files` is an option whose value is a file with that JSON. */
const CHECKOUT = fileURLToPath(new URL('../../../', import.meta.url));

async function start(t: Test, name: string, files: Record<string, unknown> = {}): Promise<string> {
  const directory = folder(t);
  const args = Object.entries(files).flatMap(([option, content]) => {
    writeFileSync(join(directory, option), JSON.stringify(content));
    return [`--${option}`, join(directory, option)];
  });
  const script = fileURLToPath(new URL(`../../load/baselines/${name}.js`, import.meta.url));
  const server = await ServerProcess.start({
    name,
    script,
    args,
    directory,
    readyWithinMs: 60_000,
  });
  t.teardown(() => server.stop());
  return server.url;
}

t.test('a short device-auth run reports its p95, front end and baselines', async (t) => {
  const directory = folder(t);
  const json = join(directory, 'report.json');
  const short = ['--duration', '0.5', '--rounds', '1', '--devices', '20', '--connections', '4'];
  const args = ['device-auth', ...short, '--against', CHECKOUT, '--json', json];
  const ended = await runWith({ HOME: directory }, args);
  const { front, measured, facts } = checkedReport(t, ended, json);
  t.match(ended.stdout, /halos p95: [\d.]+ ms, target below 50 ms/);
  t.ok(measured[0]!.p95Ms > 0);
  t.equal(front, chooseFront('auto').kind);
  matches(t, ended.stdout, containing(`HTTP front end: ${front}`));
  t.strictSame(
    measured.map(({ name }) => name),
    ['halos', BARE.constant, BARE.lookUp, 'fastify-pg', 'other'],
  );
  t.equal(facts['cpuOfFloorWithHeaders']! > 0, WrkGenerator.isInstalled());
  t.ok(facts['cpuOfOtherCheckout']! > 0);
});

t.test('bare node:http returns the constant response with only its headers', async (t) => {
  const headers = [
    ['x-halo-device', device.id],
    ['x-halo-user', device.user],
  ];
  const body = JSON.stringify({ device: { id: device.id, user: device.user } });
  const url = await start(t, ON_NODE_HTTP.constant, { answer: { headers, body } });
  matches(t, await checkedResponses(url, [device]), [{ body }]);
  t.strictSame(await responseHeaders(url, device), headers);
});

t.test('the node:http lookup accepts only known credentials', async (t) => {
  const devices = [{ id: device.id, user: device.user, digest: digestOf(device.credential) }];
  const url = await start(t, ON_NODE_HTTP.lookUp, { devices });
  matches(t, await checkedResponses(url, [device]), [{ device: device.id }]);
  const unknown = { ...device, credential: mintSecret('device', systemRandom) };
  await t.rejects(checkedResponses(url, [unknown]), /401/);
});

t.test('the ws baseline publishes a version to every connection', async (t) => {
  const url = await start(t, ON_NODE_HTTP.publish);
  const clients = [0, 1].map(() => new WebSocket(url.replace('http', 'ws')));
  await Promise.all(clients.map((client) => once(client, 'open')));
  const messages = Promise.all(clients.map((client) => once(client, 'message')));
  const { version } = await timedKill(url, '', 'one');
  for (const [data] of await messages) matches(t, JSON.parse(String(data)), { version });
  for (const client of clients) client.terminate();
});
