/** An earlier `halod` on Node 22, with this server. Commands are only decided, never run. */
import { chmodSync, readlinkSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';
import { matches } from '#test/fixtures/match.js';
import { RELEASE_2_0, testWithRelease } from '../server/fixtures/released-build.js';
import { Company, FILES, Laptop } from './fixtures/laptop.js';
import {
  CURRENT,
  confinedHalod,
  OLD,
  otherNode,
  requireOldNode,
  scratchRoot,
} from './fixtures/other-node.js';

const ALLOWED = { code: 0, out: '', err: '' };
const LAUNCHER = '.halod/bin/halod';

testWithRelease(t, RELEASE_2_0, 'a laptop with an older Node', async (t, server) => {
  if (!requireOldNode(t)) return;
  const company = await Company.start(t, (site) =>
    site.edit('halos/policy/halos.yaml', (text) => text.replace('mode: observe', 'mode: enforce')),
  );
  const newLaptop = async () => {
    const laptop = await new Laptop(company, join(dirname(server), 'halod.js')).enroll();
    chmodSync(laptop.path('.local/bin/halod'), 0o755);
    const old = otherNode(laptop.path('own/node'), OLD);
    // As a package manager would, so that the launcher follows the link.
    symlinkSync(old, laptop.path('.local/bin/node'));
    laptop.variables = { PATH: `${laptop.path('.local/bin')}:/usr/bin:/bin` };
    matches(t, await laptop.shell('halod setup codex'), { code: 0 });
    const [hook] = laptop.read(FILES.codex).hooks.PreToolUse[0].hooks;
    const bash = (command: string) => {
      const event = {
        session_id: 's',
        cwd: laptop.home,
        tool_name: 'Bash',
        tool_input: { command },
      };
      return laptop.shell(hook.command, JSON.stringify(event));
    };
    return { laptop, bash, linkedNode: () => readlinkSync(laptop.path(`${LAUNCHER}-node`)) };
  };

  await t.test('keeps its halod until it updates on a supported Node', async (t) => {
    const { laptop, bash, linkedNode } = await newLaptop();
    const installed = laptop.text('.local/bin/halod');
    matches(t, await laptop.shell('halod update'), {
      code: 1,
      err: /nothing was changed.*needs Node\.js 26 or newer.*Install a current version/,
    });
    t.ok(laptop.text('.local/bin/halod') === installed);
    matches(t, await bash('ls'), ALLOWED);
    matches(t, await bash('cat ~/.ssh/id_rsa'), { out: /"deny".*credentials/ });
    matches(t, await laptop.shell('halod token'), { code: 0, out: /^\S+\n$/ });

    otherNode(laptop.path('new/node'), CURRENT);
    const updated = await laptop.shell('PATH="$HOME/new:$PATH" halod update');
    matches(t, updated, { code: 0, out: /from 2\.0\.0/ });
    t.match(laptop.text(LAUNCHER), /Node\.js 20\.19/);
    matches(t, await bash('ls'), ALLOWED);
    t.match(laptop.text(LAUNCHER), /Node\.js 26/, 'the first run has rewritten the launcher');
    t.equal(linkedNode(), CURRENT);
  });

  await t.test('is blocked after a download, until a supported Node is installed', async (t) => {
    const { laptop, bash, linkedNode } = await newLaptop();
    const root = scratchRoot(t);
    confinedHalod(laptop.path('.local/bin/halod'), root);
    matches(t, await bash('ls'), { code: 2, err: /needs Node\.js 26 or newer/ });
    otherNode(join(root, 'usr/local/bin/node'), CURRENT);
    for (const call of ['first', 'second']) {
      matches(t, await bash('ls'), ALLOWED, call);
      t.equal(linkedNode(), CURRENT);
    }
  });
});
