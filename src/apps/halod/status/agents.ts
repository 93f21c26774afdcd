/**
 * The rows of `halod status` for each coding agent: its version, its sandbox, and whether its hook
 * has been seen to run.
 */
import { namesOf } from '#coding-agents/off-switches.js';
import { DIAGNOSIS_PARTS } from '#coding-agents/registry/diagnosis.js';
import { PRODUCTS } from '#coding-agents/registry/product.js';
import type { AgentStatus } from '../coverage/survey.js';

type Row = readonly [string, string];

export function evidenceRows(status: AgentStatus): Row[] {
  const { agent, lastHookAt, cause } = status;
  const before = cause === 'setup' ? ', before the setup' : ', before this version';
  const needsCall = cause === 'setup' || cause === 'upgrade';
  const rows: Row[] = [
    versionRow(status),
    ...sandboxRows(status),
    ['last hook', lastHookAt === null ? 'none seen' : lastHookAt + (needsCall ? before : '')],
  ];
  if (!needsCall) return rows;
  const options = namesOf(DIAGNOSIS_PARTS[agent].offSwitches, 'option').join(', ');
  const skipping = options && ` These options turn off the hook: ${options}`;
  return [
    ...rows,
    ['to confirm', `Restart \`${PRODUCTS[agent].program}\`, have it run \`ls\`, and check again.`],
    ['hint', `If that does not confirm it, tell your Halos administrator.${skipping}`],
  ];
}

export function notSetUpRows(status: AgentStatus): Row[] {
  const { agent } = status;
  return [
    [agent, 'installed, but not set up'],
    versionRow(status),
    ['hint', `Run \`halod setup ${agent}\`.`],
  ];
}

function sandboxRows({ sandbox, sandboxFault: fault }: AgentStatus): Row[] {
  if (sandbox === undefined) return [];
  return [['sandbox', fault ? `${sandbox}: ${fault.cause}. ${fault.fix}` : sandbox]];
}

function versionRow({ agent, version, isTested }: AgentStatus): Row {
  const { program, testedMajors } = PRODUCTS[agent];
  if (version === null)
    return ['version', `unknown (no \`${program}\` outside a project reports one)`];
  const tested = testedMajors.map((major) => `${major}.x`).join(', ');
  return [
    'version',
    `${version}, ${isTested ? 'a tested major version' : `not tested (tested: ${tested})`}`,
  ];
}
