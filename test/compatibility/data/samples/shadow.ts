/** The budget and the encrypted pairs of `halo-shadow`, which shares a database with the server. */
import { join } from 'node:path';
import { RELEASE_BEFORE_BINDINGS } from '#test/apps/server/fixtures/released-build.js';
import { completing, openProvider } from '#test/fixtures/mocks/provider.js';
import { run } from '#test/fixtures/programs/child.js';
import { eventually } from '#test/fixtures/programs/halo-server.js';
import { programPath } from '#test/fixtures/programs/new-setup.js';
import { installShadow, sendJob, shadowBudgetOf } from '#test/fixtures/programs/shadow-workers.js';
import { type Sample, WITHIN_MS } from '../site.js';

/** Asynchronous, so that the test notices if the server closes an idle connection meanwhile. */
async function output(program: string, args: readonly string[], input = ''): Promise<string> {
  return (await run(process.execPath, [program, ...args], { input })).out;
}

export const shadowTraffic: Sample = {
  name: 'shadow traffic',
  since: RELEASE_BEFORE_BINDINGS,
  async store(site, t) {
    const provider = await openProvider(t, { small: completing('Hi', [10, 5]) });
    const shadow = installShadow(t, provider.url, ['small']);
    const storage = site.database ? site.storage : ['--data-dir', join(shadow.folder, 'data')];
    const released = site.release.program('halo-shadow');
    const worker = await shadow.start(storage, [], released);
    const { pairs } = await sendJob(worker, 'first');
    await eventually(async () => (await shadowBudgetOf(worker))[1] === 0, WITHIN_MS, 'the pair');
    await worker.stop();
    const exported = await output(released, ['export-pairs', ...storage]);
    return async (t) => {
      const current = programPath('halo-shadow');
      const decrypt = ['decrypt-pairs', '--pair-key-file', shadow.pairKeyFile];
      const both = exported + (await output(current, ['export-pairs', ...storage]));
      const text = await output(current, decrypt, both);
      const decrypted = text.match(/an answer that nobody may see/g);
      t.equal(decrypted?.length, 2, 'the release’s export and a new one decrypt');
      const upgraded = await shadow.start(storage);
      t.strictSame((await sendJob(upgraded, 'first')).pairs, pairs, 'a job runs once');
      t.strictSame(await shadowBudgetOf(upgraded), [15, 0]);
      await upgraded.stop();
    };
  },
};
