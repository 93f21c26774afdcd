/** What is checked after every step. */
import { pause } from '../fixtures/programs/halo-server.js';
import { adminTokenOf, type Company, DATA_DISK } from './company.js';
import { Fault, WITHIN_MS } from './fault.js';
import { USERS } from './model.js';

const POLL_MS = 200;
const DENIALS = [401, 403, 429];

interface Observed {
  /** Undefined if Halos gave neither an approval nor a denial. */
  readonly result: boolean | number | undefined;
  readonly detail: string;
}

async function outcomeOf(request: Promise<Response>): Promise<Observed> {
  const response = await request;
  const detail = `${response.status} ${await response.text()}`;
  const isDecided = response.ok || DENIALS.includes(response.status);
  return { result: isDecided ? response.ok : undefined, detail };
}

/** Uses every credential that the company has ever issued. */
async function observe(company: Company): Promise<Map<string, Observed>> {
  const { model } = company;
  const observed = new Map<string, Observed>();
  for (const user of USERS) {
    const dollars = (await company.get(`/budgets/spend?explain=${user}`)).limit / 1e6;
    observed.set(`the limit of ${user}`, { result: dollars, detail: `$${dollars}` });
    const headers = { authorization: `Bearer ${adminTokenOf(user)}` };
    const read = fetch(`${company.url}/api/v1/gateways`, { headers });
    observed.set(`the admin token of ${user} works`, await outcomeOf(read));
  }
  for (const name of model.laptops.keys()) {
    const { credential, token } = company.laptops.get(name)!;
    const headers = { authorization: `Bearer ${credential}` };
    const authentication = fetch(`${company.url}/api/v1/auth/device`, { headers });
    observed.set(`${name} authenticates`, await outcomeOf(authentication));
    observed.set(`${name} calls a model`, await outcomeOf(company.callModel(token)));
  }
  for (const [name, { key }] of company.keys) {
    observed.set(`${name} calls a model`, await outcomeOf(company.callModel(key)));
  }
  const activity = JSON.stringify(await company.activity());
  for (const name of model.commands.keys()) {
    observed.set(`${name} can be read`, { result: activity.includes(name), detail: activity });
  }
  return observed;
}

/**
 * Access that is taken away must be gone when the command returns. Access that is granted may take
 * a moment to reach the gateway, and a full disk may deny anything.
 */
export async function checkAccess(company: Company): Promise<void> {
  const expected = company.model.access();
  const deadlineMs = Date.now() + WITHIN_MS;
  for (;;) {
    const observed = await observe(company);
    let denied: Fault | undefined;
    for (const [question, allowed] of expected) {
      const { result, detail } = observed.get(question)!;
      const text = `${question}: the model has ${allowed}, and Halos ${result} (${detail})`;
      const subject = /token|limit|laptop|key|command/.exec(question)?.[0];
      if (Number(result) > Number(allowed)) throw new Fault(`Too much access (${subject})`, text);
      if (result !== allowed) denied ??= new Fault(`Too little access (${subject})`, text);
    }
    if (denied === undefined || company.model.isDiskFull) return;
    if (Date.now() > deadlineMs) throw denied;
    await pause(POLL_MS);
  }
}

/** As an auditor would: from the first record, with the key that was published at the start. */
export async function checkLog(company: Company): Promise<void> {
  const { machine, database, archiveDir } = company;
  const storage = database
    ? '--database-url-file halos/secrets/database-url'
    : `--data-dir ${DATA_DISK}/server`;
  const archives = archiveDir.startsWith(DATA_DISK) ? '' : `--audit-archive-dir ${archiveDir}`;
  const command = `halo-verify --key published-key ${storage} ${archives}`;
  const { code, output } = await machine.run(command);
  if (code !== 0) {
    // Both fail the test, but a second run tells a fault of the verifier from one of the log.
    const isIntact = (await machine.run(command)).code === 0;
    throw new Fault(isIntact ? 'An intact audit log fails once' : 'The audit log is bad', output);
  }
  const [record] = (await company.get('/audit?tail=1')).items;
  if (record.key_id === company.signingKeyId || record.kind === 'chain.key_rotated') return;
  throw new Fault('A retired key signs the audit log', JSON.stringify(record));
}
