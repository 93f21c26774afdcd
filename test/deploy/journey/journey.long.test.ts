/** One journey through the product, on each way to deploy it. */
import t, { type Test } from 'tap';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { requirePrograms } from '../../fixtures/installed.js';
import { containing, matches } from '../../fixtures/match.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { Cluster } from './cluster.js';
import { Company, RULE, USER } from './company.js';
import { deployUnits, deployUp } from './machines.js';

/** Calls take turns between two replicas, so this many reach each. */
async function twice<Result>(step: () => Promise<Result>): Promise<Result[]> {
  return [await step(), await step()];
}

async function journey(t: Test, company: Company): Promise<void> {
  const { origin, setup, laptop } = company;
  t.equal(await company.signIn(), USER, 'sign-in');

  await company.enroll();
  await laptop.must('halod', 'setup', 'claude-code');
  const token = await company.agentToken();
  const callModel = async () => (await company.callModel(token)).status;
  t.strictSame(await twice(callModel), [200, 200], 'model calls');

  const decide = () => company.hook('npm link');
  const denial = { decision: 'deny', reason: containing(`${origin}/console/`) };
  matches(t, await twice(decide), [denial, denial], 'a denied command, with a link');
  await company.halo('exception', 'grant', RULE, '--user', USER, '--for', '1h', '--reason', 'CI');
  t.strictSame(
    await twice(decide),
    [{ decision: 'allow' }, { decision: 'allow' }],
    'its exception',
  );

  matches(t, await company.connect(), containing(`${origin}/console/me/connections`));
  t.strictSame(await twice(() => company.callTool()), ['done', 'done'], 'an MCP connection');

  let report = '';
  const isReported = async () => {
    report = await company.halo('spend', '--by', 'user,agent');
    return /ann@example.com +claude-code +\S+ +(\S+ +)?2 /.test(report);
  };
  await eventually(isReported, WITHIN_MS, 'the spend report').catch(() => t.fail(report));
  matches(t, report, containing('$0.0004'), 'the spend report');
  const { problems } = JSON.parse(await company.halo('status', '--json'));
  t.strictSame(problems, [], 'the overview');

  await company.halo('kill', 'agent', 'claude-code', '--reason', 'A drill', '--wait');
  t.strictSame(await twice(callModel), [403, 403], 'a kill');

  await company.halo('audit', 'export', 'chain.jsonl');
  const publicKey = ['pkey', '-in', 'halos/secrets/signing-key.pem', '-pubout', '-out', 'key.pem'];
  await setup.spawn('openssl', publicKey);
  const verdict = await setup.must('halo-verify', '--key', 'key.pem', 'chain.jsonl');
  matches(t, verdict, /^verified.*^pinned +yes/ms, 'a verified export');
  matches(t, setup.read('chain.jsonl'), containing('kill-list.killed'));
}

if (requirePrograms(t, 'caddy', 'helm', 'openssl')) {
  t.test('halo up', async (t) => {
    const company = await Company.found(t);
    await deployUp(t, company);
    await journey(t, company);
  });

  t.test('the systemd units’ commands on two machines', async (t) => {
    const company = await Company.found(t);
    await deployUnits(t, company);
    await journey(t, company);
  });

  t.test('the chart’s pods', async (t) => {
    const company = await Company.found(t);
    await company.setup.up();
    await Cluster.deploy(t, company);
    await journey(t, company);
  });
}
