/** The commands of docs/integrations/rollouts.md, in their order, with a provider on loopback. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { NOT_TAKEN } from '#actors/shadow-budget/contract.js';
import { matches } from '../fixtures/match.js';
import { completing, openProvider } from '../fixtures/mocks/provider.js';
import { run } from '../fixtures/programs/child.js';
import { eventually, HaloServer } from '../fixtures/programs/halo-server.js';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const PROGRAM = join(ROOT, 'dist/src/cli/halo-shadow.js');
const PAGE = readFileSync(join(ROOT, 'docs/integrations/rollouts.md'), 'utf8');
const BLOCKS = [...PAGE.matchAll(/^```sh\n([\s\S]*?)^```/gm)].map(([, text = '']) => text);

/** The only block that contains this text. */
function block(text: string): string {
  const found = BLOCKS.filter((one) => one.includes(text));
  if (found.length !== 1) throw new Error(`${found.length} blocks have ${text}`);
  return found[0]!.replaceAll(/^halo-shadow/gm, `${process.execPath} ${PROGRAM}`);
}

t.test('the documented commands lead from an empty folder to a comparison', async (t) => {
  const provider = await openProvider(t, { 'gpt-4o-mini': completing('A lock.', [12, 3]) });
  const folder = t.testdir({});
  const environment: Record<string, string> = { OPENAI_API_KEY: 'sk-of-a-newcomer' };
  const sh = async (script: string): Promise<string> => {
    const { out, err } = await run('sh', ['-c', script], {
      cwd: folder,
      env: { PATH: process.env['PATH'], ...environment },
    });
    return `${out}${err}`;
  };
  const files = block('umask 077').replace('https://api.openai.com/v1', provider.url);
  t.equal(await sh(files), '');
  const [, ...args] = block('--data-dir shadow/data \\')
    .replaceAll('\\\n', ' ')
    .trim()
    .split(/\s+/);
  const readyFile = join(folder, 'ready');
  const options = ['--listen', '127.0.0.1:0', '--metrics-listen', '127.0.0.1:0'];
  const inFolder = args.map((one) => (one.startsWith('shadow/') ? join(folder, one) : one));
  const worker = HaloServer.run([...inFolder, ...options, '--ready-file', readyFile], readyFile);
  t.teardown(() => worker.stop('SIGKILL'));
  await worker.ready();
  environment['HALO_URL'] = worker.url;
  const sent = await sh(block('"id": "request-1"').replace('http://127.0.0.1:8090', worker.url));
  matches(t, JSON.parse(sent), { pairs: [{ candidate: 'mini' }] });
  const inspecting = block('compare --job-token-file');
  await eventually(async () => /^mini +1 +0 /m.test(await sh(inspecting)), 20_000, 'a comparison');
  t.match(await sh(inspecting), /^remaining +\$4\.99/m);
  t.equal(provider.calls[0]?.authorization, 'Bearer sk-of-a-newcomer');
  await worker.stop();
  t.match(
    await sh(`${block('export-pairs')} `),
    /"content":"What is a lease\?".*"text":"A lock\."/,
  );
});

t.test('the page lists exactly the existing reasons', async (t) => {
  const table = PAGE.split('| `reason` |')[1]?.split('\n\n')[0] ?? '';
  t.strictSame(
    [...table.matchAll(/^\| `(\w+)`/gm)].map(([, name]) => name).sort(),
    [...NOT_TAKEN].sort(),
  );
});
