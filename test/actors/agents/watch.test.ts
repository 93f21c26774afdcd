/** `halo token … --watch` against a scripted token endpoint. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { keepFresh } from '#actors/agents/cli/deliver.js';
import { readToken } from '#actors/agents/cli/exchange-client.js';
import type { Output } from '#command-line/program/command.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { Issuer } from '../../fixtures/agents/issuer.js';
import { MockUpstream } from '../../fixtures/http/proxy-upstreams.js';
import { matches, rejectsWith } from '../../fixtures/match.js';
import { runCommand } from '../../fixtures/programs/halo-program.js';

const issued = (token: string) =>
  [
    200,
    { access_token: token, issued_token_type: 'x', token_type: 'Bearer', expires_in: 1, scope: '' },
  ] as const;

t.test(
  'it renews, outlasts an outage, and exits once rejected with an expired token',
  async (t) => {
    const directory = t.testdir({ source: 'workload-token' });
    const output = join(directory, 'token');
    const script = [
      issued('first'),
      [503, { error_description: 'Unavailable.' }],
      issued('second'),
    ] as const;
    const server = await MockUpstream.start((response) => {
      const [status, body] = script[server.requests.length - 1] ?? [
        400,
        { error_description: 'Revoked.' },
      ];
      response.writeHead(status).end(JSON.stringify(body));
    });
    t.teardown(() => server.stop());
    const args = ['token', 'exchange', join(directory, 'source'), '--watch'];
    const url = ['--url', `http://127.0.0.1:${server.port}`];
    matches(t, await runCommand('halo', ...args, ...url), { code: 2, err: /requires --output/ });
    const ran = await runCommand('halo', ...args, ...url, '--output', output);
    matches(t, ran, { code: 1, err: /Unavailable\. \(retrying.*Revoked\.\n$/s });
    t.equal(readFileSync(output, 'utf8'), 'second');
    t.strictSame(server.last('authorization'), [], 'no admin token is sent');
  },
);

t.test('it renews soon after the machine wakes from sleep', async (t) => {
  let awakeMs = 0;
  const clock: Clock = {
    ...systemClock,
    // The machine sleeps for an hour during the first pause, and timers stand still.
    wallMs: () => awakeMs + (awakeMs > 0 ? 3_600_000 : 0),
    schedule: (run, delayMs) => {
      awakeMs += delayMs;
      return systemClock.schedule(run, 0);
    },
  };
  const renew = async () => (awakeMs === 0 ? 900_000 : Promise.reject(new Error('renewed')));
  await t.rejects(keepFresh(renew, {} as Output, clock), /renewed/);
  t.equal(awakeMs, 5_000);
});

t.test('a token passed in place of its file is not printed', async (t) => {
  const message = /^expected the path of a file, but got a token$/;
  await rejectsWith(t, readToken(await new Issuer().token('a')), { message });
});
