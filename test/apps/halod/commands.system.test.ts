/** The commands of `halod` against a real server and gateway. */
import { chmodSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { GATEWAY_AUDIENCE } from '#apps/gateway/admission/credentials.js';
import { runHalod } from '#apps/halod/program.js';
import { PATHS, requestFor } from '../../fixtures/gateway/client.js';
import { GatewaySite, WITHIN_MS } from '../../fixtures/gateway/site.js';
import { containing, matches } from '../../fixtures/match.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';
import { enrollmentToken, Machine, Network, POSTURE_YAML, WEEK_MS } from './fixtures/machine.js';

const site = await GatewaySite.start(t, {
  'posture.yaml': POSTURE_YAML,
  'schema.cedarschema': `entity User; entity Agent in [User]; entity Model;
    action "model:call" appliesTo { principal: [User, Agent], resource: [Model],
      context: { caller: { type: String, id: String } } };`,
  'models.cedar': '@id("all") permit (principal, action, resource == Model::"claude");',
  'halos.yaml': 'principals: [{type: Agent, id: assistant, owner: {user: ann}}]',
});
const { server } = site;
const network = await Network.start(t, server.url);
const newMachine = (): Machine => new Machine(site.directory, network.url);
t.beforeEach(() => {
  network.canned = () => undefined;
  network.fails = () => false;
});

async function enrolled(): Promise<Machine> {
  const machine = newMachine();
  await machine.enroll(await enrollmentToken(server, 'ann'));
  return machine;
}

function countReports(): () => number {
  let count = 0;
  network.fails = (step) => {
    if (step === 'response /reports') count += 1;
    return false;
  };
  return () => count;
}

const revoke = ({ identity }: Machine) =>
  server.admin('POST', `/api/v1/devices/${identity.id}/revoke`, { reason: 'a test' });

t.test('an owner reads the hint, and the running daemon reports the fix', async (t) => {
  const machine = newMachine();
  machine.writeFacts('disk.json', '{"diskEncrypted": false}');
  const ran = await machine.enroll(await enrollmentToken(server, 'ann'));
  matches(t, ran, { exitCode: 0, out: /^Enrolled as dev_\S+ for ann\./, err: /Turn on disk/ });
  t.match((await machine.halod('status')).out, /posture +noncompliant\n.*\nhint +Turn on disk/);

  const stop = new AbortController();
  t.teardown(() => stop.abort());
  const reports = countReports();
  const running = machine.run(['run', '--interval', '24h'], { stopSignal: () => stop.signal });
  await eventually(() => reports() > 0, WITHIN_MS, 'the first report');
  matches(t, await machine.halod('run', '--once'), { exitCode: 1, err: /already running/ });
  t.equal(await server.authenticate(await machine.token()), 'in');
  machine.writeFacts('disk.json', '{"diskEncrypted": true}');
  const isFixed = async () => /posture +compliant/.test((await machine.halod('status')).out);
  await eventually(isFixed, WITHIN_MS, 'compliance');
  stop.abort();
  matches(t, await running, { exitCode: 0 });

  const { out } = await machine.halod('status', '--json');
  matches(t, JSON.parse(out), { state: 'active', user: 'ann', facts: { arch: process.arch } });
  t.notMatch(out + ran.out + ran.err, /halo_(device|enroll)_/);
  t.equal(statSync(machine.path).mode & 0o777, 0o700);
  const files = readdirSync(machine.path).filter((name) => /\.(json|pem|tmp)$/.test(name));
  t.strictSame(
    files.map((name) => statSync(join(machine.path, name)).mode & 0o777),
    [0o600, 0o600, 0o600],
  );
});

t.test('halod token works as the API key helper of an agent behind the gateway', async (t) => {
  const machine = await enrolled();
  const gateway = await site.gateway(t);
  // Claude Code sends the helper's output in both headers.
  const call = async (key: string): Promise<string> => {
    const headers = { 'x-api-key': key };
    const sent = { path: PATHS.messages, body: requestFor('messages'), headers };
    return (await gateway.call(key, sent)).outcome;
  };
  const agent = await machine.halod('token', '--agent=assistant', '--audience', GATEWAY_AUDIENCE);
  matches(t, agent, { exitCode: 0, out: /^[\w-]+\.[\w-]+\.[\w-]+\n$/, err: /^$/ });
  const cached = await machine.token();
  machine.aheadMs = WEEK_MS + 60_000;
  await machine.halod('run', '--once');
  const rotated = await machine.token();
  t.not(rotated, cached);
  for (const key of [agent.out.trim(), cached, rotated]) t.equal(await call(key), '200');
  matches(t, await machine.halod('token', '--agent', 'other'), { exitCode: 1, out: /^$/ });
  matches(t, await machine.halod('token', '--audience', 'x'), { exitCode: 2 });
  await revoke(machine);
  matches(t, await machine.halod('token', '--agent', 'assistant'), { exitCode: 3, out: /^$/ });
  t.equal(await call(rotated), '401 credential_invalid');
});

t.test(
  'halod token reports a stale or changed posture first, and starts what is due',
  async (t) => {
    const machine = await enrolled();
    const reports = countReports();
    const started: string[] = [];
    const token = () =>
      machine.run(['token'], { startDetached: (args) => void started.push(args.join(' ')) });
    await token();
    t.equal(reports(), 0, 'a fresh report is not repeated');
    machine.writeFacts('disk.json', '{"diskEncrypted": true}');
    await token();
    t.equal(reports(), 1, 'a changed fact');
    machine.aheadMs = 301_000;
    await token();
    t.strictSame([reports(), started], [2, []], 'a stale report');

    machine.aheadMs = WEEK_MS + 60_000;
    network.canned = () => ({ status: 503, body: '' });
    matches(t, await token(), { exitCode: 0, err: '' });
    network.canned = () => undefined;
    await token();
    t.strictSame([reports(), started], [2, []], 'nothing is tried right after a failure');
    machine.aheadMs += 61_000;
    await Promise.all([token(), token()]);
    t.strictSame(started, [`run --if-due --state-dir ${machine.path}`]);
    const { credential } = machine.identity;
    matches(t, await machine.halod('run', '--if-due'), { exitCode: 0, err: /rotated/ });
    t.not(machine.identity.credential, credential);
    matches(t, await machine.halod('run', '--if-due'), { exitCode: 0, err: '' });
  },
);

t.test('the daemon keeps retrying while killed, and exits with 3 when revoked', async (t) => {
  const machine = await enrolled();
  await site.kill(t, 'device', machine.identity.id);
  const attempts = countReports();
  const stop = new AbortController();
  t.teardown(() => stop.abort());
  const running = machine.run(['run'], { stopSignal: () => stop.signal });
  await eventually(() => attempts() >= 3, WITHIN_MS, 'retries');
  matches(t, await machine.halod('status'), { exitCode: 0, out: /state +killed/ });
  await revoke(machine);
  const { exitCode, err } = await running;
  t.equal(exitCode, 3);
  t.equal(err.match(/device_killed/g)?.length, 1, 'an unchanged error is logged once');
  matches(t, await machine.halod('status'), { exitCode: 3, out: /state +revoked/ });
  matches(t, await machine.halod('token'), { exitCode: 3, out: /^$/ });
});

t.test('an outage or a proxy’s 403 keeps the credential and the last posture', async (t) => {
  const machine = await enrolled();
  const before = machine.identity;
  machine.aheadMs = WEEK_MS + 60_000;
  for (const status of [302, 401, 403, 503]) {
    network.canned = () => ({ status, body: '<html>' });
    matches(t, await machine.halod('run', '--once'), {
      exitCode: 1,
      err: containing(`returned ${status}`),
    });
  }
  t.strictSame(machine.identity, before);
  t.equal(await machine.token(), before.credential);
  t.match((await machine.halod('status')).out, /unknown \(at the last contact\)[^$]*error .*503/);
});

t.test('the daemon waits as long as Retry-After specifies', async (t) => {
  const machine = await enrolled();
  const timesMs: number[] = [];
  network.canned = () => {
    timesMs.push(performance.now());
    return { status: 503, body: '', headers: { 'retry-after': '200' } };
  };
  const stop = new AbortController();
  const running = machine.run(['run'], { stopSignal: () => stop.signal });
  await eventually(() => timesMs.length >= 2, WITHIN_MS, 'a retry').finally(() => stop.abort());
  await running;
  // On the machine's fast clock, 200 s is 400 ms and the default backoff is 20 ms. Load only adds
  // time.
  t.ok(timesMs[1]! - timesMs[0]! > 300);
});

t.test('an identity is replaced only if it was revoked, or by force', async (t) => {
  const machine = await enrolled();
  const first = machine.identity;
  const token = await enrollmentToken(server, 'ann');
  matches(t, await machine.enroll(token), { exitCode: 2, err: /already enrolled/ });
  const voided = await enrollmentToken(server, 'bob');
  await server.admin('POST', '/api/v1/enrollment-tokens/void', { user: 'bob' });
  matches(t, await machine.enroll(voided, '--force'), { exitCode: 1, err: /token_invalid/ });
  t.strictSame(machine.identity, first);
  await revoke(machine);
  matches(t, await machine.enroll(token), { exitCode: 0 });

  const { id } = machine.identity;
  const { credential } = (await server.admin('POST', `/api/v1/devices/${id}/rotate`)).json;
  writeFileSync(join(machine.path, 'device.json'), '{"url":');
  matches(t, await machine.halod('token'), { exitCode: 2, err: /is damaged/ });
  matches(t, await machine.enroll(credential, '--force'), { exitCode: 0 });
  matches(t, machine.identity, { id, credential }, 'a credential from an administrator is adopted');
});

t.test('a damaged key or status file does not lock the device out', async (t) => {
  const machine = newMachine();
  mkdirSync(join(machine.path, 'status.json'), { recursive: true });
  writeFileSync(join(machine.path, 'device-key.pem'), '');
  matches(t, await machine.enroll(await enrollmentToken(server, 'ann')), { exitCode: 0 });
  t.equal(await server.authenticate(await machine.token()), 'in');
  matches(t, await machine.halod('run', '--once'), { exitCode: 0, err: /cannot write .*status/ });
});

t.test('a forced enrollment names the device that it leaves behind', async (t) => {
  const machine = await enrolled();
  const { id } = machine.identity;
  const { err } = await machine.enroll(await enrollmentToken(server, 'ann'), '--force');
  matches(t, err, containing(`revoke the previous device, ${id}`));
  const again = await machine.enroll(machine.identity.credential, '--force');
  t.notMatch(again.err, 'previous device');
});

t.test('halod token prints the credential despite an unsupported proxy', async (t) => {
  const machine = await enrolled();
  const identity = { ...machine.identity, url: 'https://halo.invalid' };
  writeFileSync(join(machine.path, 'device.json'), JSON.stringify(identity));
  const environment = { ALL_PROXY: 'socks5://127.0.0.1:1' };
  const halod = (command: string) =>
    runInProcess(
      (words, console) => runHalod(words, { ...console, environment }),
      [command, '--state-dir', machine.path],
    );
  matches(t, await halod('token'), { exitCode: 0, out: containing(identity.credential) });
  t.match((await halod('status')).out, /error +ALL_PROXY must be an http/);
});

t.test('a token file is read as editors save it, and mistakes are named', async (t) => {
  const file = join(site.directory, 'enrollment-token');
  const printed = `\ufefftoken    ${await enrollmentToken(server, 'ann')}\r\nexpires  soon\r\n`;
  writeFileSync(file, Buffer.from(printed, 'utf16le'));
  matches(t, await newMachine().enroll('', '--token-file', file), { exitCode: 0 });
  const token = await enrollmentToken(server, 'ann');
  const machine = newMachine();
  const mistakes: [string, string[], RegExp][] = [
    ['', [], /must contain one enrollment token/],
    [token.slice(0, -1), [], /truncated or mistyped/],
    ['x'.repeat(70_000), [], /too large/],
    ['', ['--token-file', `${file}.missing`], /no such file/],
    ['', ['--token-file', token], /must be a file name/],
    [token, ['--ca-file', file], /must contain PEM certificates/],
    ['', ['--url', 'http://halo.invalid'], /must be an https:\/\/ URL/],
  ];
  for (const [input, args, err] of mistakes) {
    const ran = await machine.enroll(input, ...args);
    matches(t, ran, { exitCode: 2, err });
    t.notMatch(ran.err, token);
  }
  matches(t, await machine.halod('run'), { exitCode: 2, err: /no device is enrolled/ });
  mkdirSync(join(machine.path, 'photos'), { recursive: true });
  chmodSync(machine.path, 0o755);
  matches(t, await machine.enroll(token), { exitCode: 2, err: /other users can access/ });
});
