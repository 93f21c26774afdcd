/** The `halo chaos` command: scenarios and usage errors. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { runHalo } from '#apps/halo/program.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

const halo = (...args: string[]) => runInProcess(runHalo, ['chaos', ...args]);

t.test('pausing the leader past its lease reports each invariant as held', async (t) => {
  const temporary = mkdtempSync(join(tmpdir(), 'chaos-'));
  const { TMPDIR } = process.env;
  process.env['TMPDIR'] = temporary;
  t.teardown(() => {
    if (TMPDIR === undefined) delete process.env['TMPDIR'];
    else process.env['TMPDIR'] = TMPDIR;
    rmSync(temporary, { recursive: true, force: true });
  });
  const { exitCode, out } = await halo('--scenario', 'leader-stopped', '--seed', '7', '--json');
  const { seed, judged } = JSON.parse(out);
  t.equal(seed, 7);
  const verdicts = Object.fromEntries(
    judged.map(({ guarantee, verdict }: Record<string, string>) => [guarantee, verdict]),
  );
  t.strictSame(verdicts, {
    'one leader acts': 'held',
    'a lease has one holder': 'held',
    'a deposed leader writes nothing': 'held',
    'tokens grow': 'held',
    'the lease goes on': 'held',
    'the chain goes on': 'held',
    'nothing answered is lost': 'held',
    'who is revoked stays out': 'held',
    'every call is answered': 'held',
    'every record is forwarded': 'held',
    'service is back by itself': 'held',
    'the chain verifies': 'held',
  });
  t.equal(exitCode, 0);
  const left = readdirSync(temporary).filter((name) => name.startsWith('halo-'));
  t.strictSame(left, [], 'no keys, tokens and database URLs are left');
});

t.test('a rollback survives the loss of its leader', async (t) => {
  const { out } = await halo('--scenario', 'rollback-interrupted', '--seed', '7');
  t.match(out, /no rollback is lost +held/);
  t.match(out, /no pull request is duplicated +held/);
});

t.test('it lists its scenarios and rejects invalid options', async (t) => {
  const listed = await halo('--list');
  t.equal(listed.exitCode, 0);
  t.match(listed.out, /leader-killed[\s\S]*clock-skewed[\s\S]*only the leader exports/);
  for (const args of [
    ['--scenario', 'sunshine'],
    ['--rounds', '0'],
    ['--seed', 'x'],
    ['--replicas', '1'],
    ['--wat'],
  ]) {
    t.equal((await halo(...args)).exitCode, 2, args.join(' '));
  }
});
