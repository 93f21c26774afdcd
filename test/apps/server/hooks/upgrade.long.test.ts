/** Destinations and approvers' reasons beside a replica of release 1.4. No command is ever run. */

import t from 'tap';
import type { HookBody } from '#apps/halod/hook/event.js';
import { withFallback } from '#apps/halod/hook/older-servers.js';
import { CallError } from '#apps/halod/server-client.js';
import { unknownFieldsOf } from '#client/api/unknown-fields.js';
import { shellCall } from '#coding-agents/shell/shell.js';
import { MAC } from '#test/coding-agents/shell/fixtures/decide.js';
import { keepAlive } from '#test/fixtures/keep-alive.js';
import { matches } from '#test/fixtures/match.js';
import { startReplicas } from '#test/fixtures/programs/halo-cluster.js';
import { HaloServer } from '#test/fixtures/programs/halo-server.js';
import { RELEASE_1_4, testWithRelease } from '../fixtures/released-build.js';
import { writeReviewedPolicy } from '../fixtures/reviewed-calls.js';

keepAlive(t);

testWithRelease(
  t,
  RELEASE_1_4,
  'it decides new calls, and shares approvals',
  async (t, program) => {
    const options = ['--policy-dir', writeReviewedPolicy()];
    const cluster = await startReplicas(1, options);
    const current = cluster.servers[0]!;
    const old = await HaloServer.start(cluster.installation, cluster.storage(), options, program);
    t.teardown(() => old.stop('SIGKILL').then(() => cluster.stop()));
    const { credential: token } = await current.enroll('bob');
    const send = (server: HaloServer, line: string) => {
      const place = { directory: MAC.directory, project: MAC.directory };
      const call = {
        agent: 'codex',
        session: 's',
        tool: 'Bash',
        ...place,
        ...shellCall(line, MAC),
      };
      return withFallback(call as HookBody, async (body) => {
        const { status, json } = await server.call('POST', '/api/v1/hooks/calls', { token, body });
        if (status !== 200)
          throw Object.assign(new CallError('', status, json.code), {
            unknownFields: unknownFieldsOf(json),
          });
        return { ...json, sent: body.actions };
      });
    };
    matches(t, await send(old, 'heroku restart -a web; kubectl --context a -n b apply'), {
      decision: 'allow',
      sent: [{ destinations: undefined }, { targets: ['a', 'b'] }],
    });

    const held = 'kubectl --context prod apply';
    const { ref } = await send(old, held);
    for (const [server, word] of [
      [current, 'approve'],
      [old, 'withdraw'],
    ] as const) {
      matches(t, await server.admin('POST', `/api/v1/decisions/${ref}/${word}`, { reason: word }), {
        status: 200,
      });
    }
    matches(t, await send(current, held), { reasons: ['approval_withdrawn'], message: undefined });
  },
);
