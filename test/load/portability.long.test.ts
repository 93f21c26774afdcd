import { readdirSync, readFileSync } from 'node:fs';
import t from 'tap';
import { GENERATOR_FLAGS } from '#load/generators/job-process.js';
import { withDefaultProfile } from '#load/harness/options.js';
import { chooseBareBaselines, ON_NODE_HTTP, ON_UWS } from '#load/servers/bare-baselines.js';
import { startDatabasesIfAvailable } from '#load/servers/databases.js';

t.test('node:http replaces uWebSockets.js only where that cannot load, with a note', async (t) => {
  const notes: string[] = [];
  const context = { note: (line: string) => notes.push(line) };
  t.equal(chooseBareBaselines(context, true), ON_UWS);
  t.strictSame(notes, []);
  t.equal(chooseBareBaselines(context, false), ON_NODE_HTTP);
  t.match(notes.join('\n'), /use node:http/);
});

t.test('only the baselines on uWebSockets.js import it or each other', async (t) => {
  const folder = new URL('../../load/baselines/', import.meta.url);
  const names = ['uws-process', ...Object.values(ON_UWS)].map((name) => `${name}.js`).sort();
  const importsOne = (file: string): boolean => {
    const code = readFileSync(new URL(file, folder), 'utf8');
    return ['native/library.js', ...names].some((name) => code.includes(`${name}';`));
  };
  const scripts = readdirSync(folder).filter((file) => file.endsWith('.js'));
  t.strictSame(scripts.filter(importsOne).sort(), names);
});

t.test('without PostgreSQL, a file backend run continues with a note', async (t) => {
  const notes: string[] = [];
  const context = {
    directory: t.testdir({}),
    progress: () => undefined,
    note: (line: string) => notes.push(line),
    onEnd: () => t.fail('there is nothing to stop'),
  };
  const findNone = (): Promise<never> => Promise.reject(new Error('not installed'));
  t.equal(await startDatabasesIfAvailable({ backend: 'file' }, context, findNone), undefined);
  t.match(notes.join('\n'), /no Fastify baseline/);
});

t.test('generators get only flags that Node documents', async (t) => {
  for (const flag of GENERATOR_FLAGS) t.ok(process.allowedNodeEnvironmentFlags.has(flag), flag);
});

t.test('a command line without a profile runs device-auth', async (t) => {
  t.strictSame(withDefaultProfile([]), ['device-auth']);
  t.strictSame(withDefaultProfile(['--rounds', '1']), ['device-auth', '--rounds', '1']);
  for (const argv of [['holds'], ['--rounds', '1', 'holds'], ['device-typo']]) {
    t.strictSame(withDefaultProfile(argv), argv);
  }
});
