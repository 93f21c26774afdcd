/** The script of a sign-in's hook, with real shells and the real `curl`. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync } from 'node:fs';
import type { IncomingHttpHeaders, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { hookScript } from '#coding-agents/claude-code/sign-in-command.js';
import { hookSecretOf } from '#identity/agent-sign-in.js';
import { eventOf, runScript } from '#test/fixtures/agents/sign-in.js';
import { issuedBy, newAuthority } from '#test/fixtures/http/certificate.js';
import { requirePrograms } from '#test/fixtures/installed.js';
import { matches } from '#test/fixtures/match.js';

const SECRET = hookSecretOf('a refresh token');
const DECISION = '{"hookSpecificOutput":{"permissionDecision":"deny","reason":"100% \\n $HOME"}}';
const EVENT = eventOf('Bash', { command: 'echo "$(date)" `id` \\n %s wörld\nEND\n' });
const NO_DECISION = { code: 1, out: '', err: /Halos gave no decision/ };
const authority = newAuthority('Company CA');

async function start(t: Test, shell: string) {
  const home = t.testdir({
    'company.pem': authority.certificate,
    'other.pem': newAuthority('Other CA').certificate,
    '.curlrc': 'insecure\noutput = /dev/null\n',
    bin: { curl: '#!/bin/sh\necho {}200' },
  });
  chmodSync(join(home, 'bin/curl'), 0o755);
  const site = {
    home,
    received: [] as { headers: IncomingHttpHeaders; body: string }[],
    respond: (response: ServerResponse): unknown => response.end(DECISION),
    run: (changed: NodeJS.ProcessEnv = {}) => {
      const environment = { NODE_EXTRA_CA_CERTS: join(home, 'company.pem'), ...changed };
      const settings = { halosHookSecret: SECRET };
      return runScript(script, { home, settings, event: EVENT, environment, shell });
    },
  };
  const { certificate: cert, key } = issuedBy(authority, '127.0.0.1');
  const server = createServer({ cert, key }, async (request, response) => {
    site.received.push({ headers: request.headers, body: await text(request) });
    site.respond(response);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void server.close());
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/managed/hook?wait=300`;
  const script = hookScript({ url, entrypointHeader: 'x-halo-client' });
  return site;
}

for (const shell of requirePrograms(t, 'curl', 'dash', 'bash', 'ps') ? ['dash', 'bash'] : []) {
  t.test(`${shell} sends the event once and unchanged, and prints the decision`, async (t) => {
    const { home, run, received } = await start(t, shell);
    const laptops = [
      {},
      { OS: 'Windows_NT' },
      { SHELLOPTS: 'nounset:errexit', 'BASH_FUNC_curl%%': '() { echo {}200; }' },
      { CLAUDE_CONFIG_DIR: join(home, 'my settings') },
      { PATH: `${join(home, 'bin')}:${process.env.PATH}` },
      { CURL_CA_BUNDLE: join(home, 'company.pem'), NODE_EXTRA_CA_CERTS: join(home, 'other.pem') },
    ];
    for (const laptop of laptops) {
      matches(t, await run(laptop), { code: 0, out: DECISION }, JSON.stringify(laptop));
    }
    const headers = { authorization: `Bearer ${SECRET}`, 'x-halo-client': 'cli' };
    matches(t, received, Array(laptops.length).fill({ headers, body: JSON.stringify(EVENT) }));
  });

  t.test(`${shell} fails after anything but a decision`, async (t) => {
    const site = await start(t, shell);
    for (const NODE_EXTRA_CA_CERTS of ['', join(site.home, 'other.pem')]) {
      matches(t, await site.run({ NODE_EXTRA_CA_CERTS }), { code: 1, err: /certificate/ });
    }
    t.strictSame(site.received, [], 'an untrusted server gets nothing');
    const responses: Record<string, typeof site.respond> = {
      'an outage': (response) => response.writeHead(503).end('{}'),
      'a redirect': (response) => response.writeHead(302, { location: '/' }).end('{}'),
      'other JSON': (response) => response.end('{"message":"Sign in to the proxy."}'),
      'a page': (response) => response.end('<html>\n{}'),
      'a cut response': (response) => response.write('{', () => response.destroy()),
    };
    for (const [name, respond] of Object.entries(responses)) {
      site.respond = respond;
      matches(t, await site.run(), NO_DECISION, name);
    }
  });

  t.test(`${shell} keeps the secret out of the list of processes and a trace`, async (t) => {
    const site = await start(t, shell);
    let processes = '';
    site.respond = (response) => {
      processes = execFileSync('ps', ['-eww', '-o', 'args'], { encoding: 'utf8' });
      response.end(DECISION);
    };
    const { err } = await site.run({ SHELLOPTS: 'xtrace' });
    t.ok(/^curl .*managed\/hook/m.test(processes));
    t.notOk((processes + err).includes(SECRET));
  });
}
