/** Agent token checks at saturation, compared with device authentication on the same server. */
import { claimsOf, exchangeForm, TOOLS } from '#test/fixtures/agents/issuer.js';
import { type AgentSite, agentSite, exchanged } from '#test/fixtures/agents/site.js';
import { checkedResponses, DEVICE_AUTH_PATH, enrollDevices } from '../../data/devices.js';
import type { ExpectedResponse } from '../../generators/generator.js';
import type { LoadOptions } from '../../harness/options.js';
import { cpuRatio, type Measured, measureInTurn } from '../../harness/rounds.js';
import type { RunContext } from '../../harness/run-context.js';
import {
  HALOS,
  type LoadReport,
  mandatoryVerdicts,
  reportOf,
  verdict,
} from '../../report/report.js';
import { LoadDatabases } from '../../servers/databases.js';
import { startHalo } from '../../servers/halo-servers.js';
import { makeHaloStorage } from '../../servers/halo-store.js';

export async function runAgentAuth(options: LoadOptions, context: RunContext): Promise<LoadReport> {
  const { backend, replicas, connections, rounds } = options;
  const { directory, progress } = context;
  const databases = backend === 'postgres' ? await LoadDatabases.start(directory) : undefined;
  if (databases !== undefined) context.onEnd(() => databases.stop());
  const site = agentSite(directory);
  const storage = await makeHaloStorage(backend, HALOS, directory, databases);
  const extraArgs = [...site.options, ...options.serverArgs];
  const { servers, adminToken } = await startHalo({
    name: HALOS,
    directory,
    storage,
    replicas,
    extraArgs,
  });
  for (const server of servers) context.onEnd(() => server.stop());
  const url = servers[0]?.url ?? '';
  progress(`issuing ${options.devices} agent tokens and enrolling as many devices`);
  const answers: ExpectedResponse[] = [];
  while (answers.length < options.devices) answers.push(await agentToken(url, site));
  const devices = await checkedResponses(
    url,
    await enrollDevices(url, adminToken, options.devices),
  );
  const measured = await measureInTurn(
    [
      { name: HALOS, servers, answers },
      { name: 'device-auth', servers, answers: devices, path: DEVICE_AUTH_PATH },
    ],
    context.generator,
    {
      path: `/api/v1/auth/agent?audience=${TOOLS}`,
      connections,
      ...(options.rate === undefined ? {} : { ratePerSecond: options.rate }),
      roundMs: (options.durationSeconds * 1000) / rounds,
      rounds,
      databaseCpuMs: () => databases?.cpuMs() ?? 0,
      progress,
    },
  );
  const cpuOfDeviceAuth = cpuRatio(...(measured as [Measured, Measured]));
  const verdicts = [
    ...mandatoryVerdicts(measured),
    verdict('CPU / device-auth', cpuOfDeviceAuth, ['at most', 1.3, ' times']),
  ];
  return reportOf(options, context, databases, { measured, facts: { cpuOfDeviceAuth }, verdicts });
}

async function agentToken(url: string, { cluster }: AgentSite): Promise<ExpectedResponse> {
  const credential = await exchanged({ url }, exchangeForm(await cluster.token('planner')));
  const agent = { name: 'planner', root: claimsOf(credential).jti, scope: ['read', 'write'] };
  return { credential, device: '', user: '', body: JSON.stringify({ agent }) };
}
