/** The launcher of a managed machine, in a scratch directory and with a script as its `find`. */
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';
import { MANAGED_LAUNCHER, RECORD_NODES } from '#apps/halod/setup/managed-launcher.js';
import { containing, matches } from '../../fixtures/match.js';
import { runSync } from '../../fixtures/programs/child.js';

t.test('it finds the next version of Node, but none that a user can change', async (t) => {
  const root = t.testdir();
  const write = (path: string, text: string): string => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text, { mode: 0o700 });
    return join(root, path);
  };
  const node = (version: string) =>
    write(`node-v${version}/bin/node`, '#!/bin/sh\n[ "$1" = -e ] || echo "$0" "$@"\n');
  // Only root can change any path, except those of version 26.2.
  write('tools/find', '#!/bin/sh\ncase $1 in */node-v26.2*) ;; *) echo "$1" ;; esac\n');
  const moved = (script: string): string =>
    script
      .replaceAll('/opt/halod', '"$ROOT"/halod')
      .replace('PATH=/usr/bin', 'PATH="$ROOT"/tools:/usr/bin')
      .replace('/usr/bin/node /usr/local/bin/node', '');
  const launcher = write('halod/halod', moved(MANAGED_LAUNCHER));
  const first = node('26.1.0');
  symlinkSync(first, join(root, 'halod/node'));
  const env = { ROOT: root, PATH: '/usr/bin:/bin', node: first, candidate: first };
  runSync('sh', ['-c', `put() { cat >"$2"; }\n${moved(RECORD_NODES)}`], { env });
  const run = () => runSync(launcher, ['hook'], { env: { ROOT: root } });
  matches(t, run(), { code: 0, out: containing('halod/halod.cjs hook') });

  rmSync(join(root, 'node-v26.1.0'), { recursive: true });
  node('26.2.0');
  matches(t, run(), { code: 2, out: '', err: /Ask your administrator/ });
  const next = node('26.3.0');
  matches(t, run(), { code: 0, out: `${next} ${root}/halod/halod.cjs hook\n` });
});
