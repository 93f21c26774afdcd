/** `curl --http2`, Java's `HttpClient` and nginx get the same results from both front ends. */
import { hash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t, { type Test } from 'tap';
import { chooseFront } from '#http/front/choose-front.js';
import { hasNginx } from '../../fixtures/http/nginx.js';
import { TESTED_FRONT } from '../../fixtures/http/tested-front.js';
import { WireClient } from '../../fixtures/http/wire-client.js';
import { requireInstalled, requirePrograms } from '../../fixtures/installed.js';
import { freePort } from '../../fixtures/postgres/server.js';
import { mustRun, run, start } from '../../fixtures/programs/child.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { bytesOf, echoOf, ProbeServer } from './fixtures/probe-server.js';

const JAVA_PROBE = fileURLToPath(
  new URL('../../../../test/http/front/fixtures/Probe.java', import.meta.url),
);
const BODY = bytesOf(70_000);
const LARGE = 8_000_000;
/** No proxy variable may send a request anywhere but to loopback. */
const env = { PATH: process.env['PATH'] };

type How = 'none' | 'length' | 'chunked' | 'expect';
type Case = readonly [method: string, target: string, how: How, expected: string];

const whole = (status: number, body: string | Buffer) => `${status} ${hash('sha256', body)}`;
const echoed = (method: string, how: How): Case => [
  method,
  '/echo',
  how,
  whole(200, echoOf(method, '/echo', [], BODY)),
];
const CASES: readonly Case[] = [
  ['GET', '/bytes?size=5', 'none', whole(200, bytesOf(5))],
  echoed('POST', 'length'),
  echoed('PUT', 'chunked'),
  echoed('POST', 'expect'),
  ['POST', '/bytes?status=204&later=20', 'expect', whole(204, '')],
  ['POST', '/nowhere', 'length', whole(404, 'not found')],
  ['DELETE', '/bytes?status=204', 'none', whole(204, '')],
  ['GET', `/bytes?size=${LARGE}&later=1`, 'none', whole(200, bytesOf(LARGE))],
  ['GET', `/stream?size=${LARGE}`, 'none', whole(200, bytesOf(LARGE))],
  ['GET', '/stream?size=200000&cut', 'none', 'cut'],
  ['GET', '/bytes?size=5', 'none', whole(200, bytesOf(5))],
];
const EXPECTED = CASES.map(([, , , expected]) => expected);

async function byCurl(folder: string, port: number): Promise<string[]> {
  const sent = `@${join(folder, 'body')}`;
  const received = join(folder, 'received');
  const results: string[] = [];
  for (const [method, target, how] of CASES) {
    const body = {
      none: [],
      length: ['--data-binary', sent],
      chunked: ['--data-binary', sent, '-H', 'Transfer-Encoding: chunked'],
      expect: ['--data-binary', sent, '-H', 'Expect: 100-continue'],
    }[how];
    const common = ['-q', '-s', '--http2', '-X', method, '-o', received, '-w', '%{http_code}'];
    writeFileSync(received, '');
    const ended = await run('curl', [...common, ...body, `http://127.0.0.1:${port}${target}`], {
      env,
    });
    results.push(ended.code === 0 ? whole(Number(ended.out), readFileSync(received)) : 'cut');
  }
  return results;
}

async function byJava(folder: string, port: number): Promise<string[]> {
  const requests = CASES.map(
    ([method, target, how]) => `${method} http://127.0.0.1:${port}${target} ${how}`,
  );
  const stdout = await mustRun('java', [JAVA_PROBE, join(folder, 'body'), ...requests], { env });
  return stdout.trim().split('\n');
}

/** Resolves with the port of an nginx that speaks that HTTP version to the upstream. */
async function startProxy(t: Test, folder: string, upstream: number, version: string) {
  const port = await freePort();
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (name) => `${name}_temp_path ${folder}/${name};`,
  );
  const file = join(folder, `nginx-${port}.conf`);
  writeFileSync(
    file,
    `daemon off; master_process off; pid ${file}.pid; error_log ${file}.log; events {}
    http {
      access_log off; ${temporary.join(' ')}
      upstream probe { server 127.0.0.1:${upstream}; keepalive 4; }
      server {
        listen 127.0.0.1:${port};
        location / {
          proxy_pass http://probe; proxy_http_version ${version}; proxy_set_header Connection "";
        }
      }
    }`,
  );
  // After SIGKILL, the workers of nginx would keep running.
  start(t, '/usr/sbin/nginx', ['-c', file], { stdio: 'ignore', killSignal: 'SIGTERM' });
  const isListening = () =>
    WireClient.connect(port).then(
      (client) => client.socket.destroy().destroyed,
      () => false,
    );
  await eventually(isListening, 30_000, 'nginx');
  return port;
}

const fronts = [chooseFront('portable'), ...(TESTED_FRONT.kind === 'native' ? [TESTED_FRONT] : [])];

for (const front of fronts) {
  t.test(`the ${front.kind} front end`, async (t) => {
    if (!requirePrograms(t, 'curl', 'java') || !requireInstalled(t, 'nginx', hasNginx())) return;
    const folder = t.testdir({ body: BODY });
    const probe = await ProbeServer.start(front);
    t.teardown(() => probe.close());
    t.strictSame(await byCurl(folder, probe.port), EXPECTED, 'curl --http2');
    t.strictSame(await byJava(folder, probe.port), EXPECTED, 'Java');
    // HTTP/1.0 is the default of nginx, and only the portable front end serves it.
    for (const version of front.kind === 'portable' ? ['1.1', '1.0'] : ['1.1']) {
      const port = await startProxy(t, folder, probe.port, version);
      t.strictSame(await byCurl(folder, port), EXPECTED, `nginx with HTTP/${version}`);
    }
    t.strictSame(probe.faults, []);
  });
}
