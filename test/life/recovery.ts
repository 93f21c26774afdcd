/** Backups, restores and the move to PostgreSQL, with the manual's commands. */
import { join } from 'node:path';
import { findPostgres } from '../fixtures/postgres/binaries.js';
import { pause } from '../fixtures/programs/halo-server.js';
import { ARCHIVE_VOLUME, type Company, DATA_DISK, SINK_FILE } from './company.js';
import { Fault, waitFor } from './fault.js';
import { USERS } from './model.js';

const ACCEPT = '--accept-lost-changes';
const MISSING_PERIOD = 'may be undone';
const OWNER_URL = '--database-url-file halos/secrets/owner-url';
const SIGNING_KEY = '--signing-key-file halos/secrets/signing-key.pem';
const REASON = ['--reason', 'Repeated after a restore.'];

async function postgresCommand(company: Company, program: string): Promise<string> {
  const { bin, env } = await findPostgres();
  const url = (await company.databases()).server.superuserUrl(company.database!.name);
  const connection = program === 'pg_restore' ? '' : ` --dbname=${url}`;
  return `LD_LIBRARY_PATH='${env['LD_LIBRARY_PATH']}' '${join(bin, program)}'${connection}`;
}

export async function backUp(company: Company, name: string): Promise<void> {
  const { machine } = company;
  await exportLog(company, `backups/${name}.jsonl`);
  if (company.database === undefined) {
    await machine.must(`halo backup backups/${name}`);
    return;
  }
  const dump = await postgresCommand(company, 'pg_dump');
  await machine.must(`${dump} --format=custom --file=backups/${name}`);
}

async function exportLog(company: Company, path: string): Promise<string> {
  await company.halo('audit', 'export', join(company.machine.home, path));
  return path;
}

/** Brings the log that the operator will name up to date, and returns its path. */
async function prepareLog(company: Company, backup: string, log: string): Promise<string> {
  if (log === 'no-log') return '';
  if (log === 'old-export') return `backups/${backup}.jsonl`;
  await waitFor('the chaining of all events', async () => {
    const pending = await company.database?.sql('SELECT 1 FROM halo_evidence_outbox LIMIT 1');
    return !pending?.length;
  });
  if (log === 'export') return exportLog(company, 'latest.jsonl');
  const { seq } = await company.halo('audit', 'checkpoint');
  const isDelivered = async () => (await company.get('/audit/sinks')).items[0].cursor >= seq;
  await waitFor('delivery to the sink', isDelivered);
  return SINK_FILE;
}

/** Whether what survives is known to have every change since the backup. */
function isHistoryComplete({ model }: Company, backup: string, way: string, log: string): boolean {
  if (!model.ancestors.includes(backup)) return false;
  if (way === 'in-place' || way === 'interrupted') return true;
  const lacksArchives = model.backups.get(backup)!.isBeforeArchives && !model.hasArchiveVolume;
  return way === 'database' && log === 'export' && !lacksArchives;
}

export async function restore(
  company: Company,
  backup: string,
  way: string,
  log: string,
): Promise<void> {
  const { machine } = company;
  const path = await prepareLog(company, backup, log);
  await company.stop(way === 'on-new-disk' ? 'SIGKILL' : 'SIGTERM');
  let command = `halo restore backups/${backup}${path && ` --audit-log ${path}`}`;
  if (way === 'on-new-disk') await machine.must(`rm -r ${DATA_DISK}/*`);
  if (way === 'interrupted') await interrupt(company, command);
  if (way === 'database') {
    if (log === 'export') await exportFinal(company, path);
    await restoreDatabase(company, backup);
    command = `halo audit redo ${path}`;
  }
  const { code, output } = await machine.run(command);
  company.restoreOutput = output;
  if (code !== 0) {
    if (!output.includes(ACCEPT)) throw new Fault('A backup cannot be restored', output);
    if (isHistoryComplete(company, backup, way, log)) {
      throw new Fault('A restore misses changes that it could read', output);
    }
    await machine.must(`${command} ${ACCEPT}`);
  }
  if (way !== 'database') await company.start();
  if (code === 0) return;
  if (output.includes(MISSING_PERIOD)) await repeatByHand(company);
  else await revokeByHand(company, (id) => output.includes(id));
}

/** Kills the restore once it has begun to write. */
async function interrupt({ machine }: Company, command: string): Promise<void> {
  const listing = () => machine.must(`ls -A ${DATA_DISK}`);
  const before = await listing();
  const running = machine.start(`exec ${command}`);
  while (!running.exited && (await listing()) === before) await pause(10);
  await running.stop('SIGKILL');
}

/** A replica that crashed shortly before counts as running until its status expires. */
async function exportFinal({ machine }: Company, path: string): Promise<void> {
  const options = `${OWNER_URL} ${SIGNING_KEY} --checkpoint-file "$(mktemp -u -p .)"`;
  await waitFor('the final export', async () => {
    const { code, output } = await machine.run(`halo audit export --final ${path} ${options}`);
    if (code !== 0 && !output.includes('still running')) throw new Fault('An export fails', output);
    return code === 0;
  });
}

/** No client calls until the redo that follows. */
async function restoreDatabase(company: Company, backup: string): Promise<void> {
  await company.machine.must(
    `${await postgresCommand(company, 'pg_restore')} --file=halos.sql backups/${backup} && ` +
      `${await postgresCommand(company, 'psql')} --quiet --single-transaction ` +
      "--set=ON_ERROR_STOP=1 --command='DROP OWNED BY halo_owner' --file=halos.sql",
  );
  if (company.model.backups.get(backup)!.keyNumber < company.model.keyNumber) {
    await company.machine.must(`halo audit rotate-key ${OWNER_URL} ${SIGNING_KEY}`);
  }
  await company.machine.must(`halo-server migrate --new-epoch ${OWNER_URL}`);
  await company.start();
  if ((await company.tryHalo('status')).out.includes('chain_rewound')) {
    await company.halo('audit', 'accept-restore');
  }
}

/** Revokes the credentials that must not work. Those that the restore removed are not found. */
async function revokeByHand(company: Company, isNamed: (id: string) => boolean): Promise<void> {
  const { model, laptops, keys } = company;
  for (const [name, standing] of model.laptops) {
    const { id } = laptops.get(name)!;
    if (standing === 'valid' || !isNamed(id)) continue;
    await company.tryHalo('devices', 'revoke', id, ...REASON);
  }
  for (const [name, standing] of model.keys) {
    const { id } = keys.get(name)!;
    if (standing !== 'valid' && isNamed(id)) await company.tryHalo('key', 'revoke', id);
  }
}

/** An operator who accepts that a period is missing repeats its changes. */
async function repeatByHand(company: Company): Promise<void> {
  const { model, laptops } = company;
  await revokeByHand(company, () => true);
  for (const name of model.laptops.keys()) {
    await repeatKill(company, name, 'device', laptops.get(name)!.id);
  }
  for (const { requestId, command } of await company.activity()) {
    if (command === undefined || model.commands.get(command.split(' ')[1]!) !== 'revoked') continue;
    await company.halo('command', 'erase', requestId, ...REASON);
  }
  for (const user of USERS) {
    await repeatKill(company, user, 'user', user);
    const verb = model.deprovisioned.has(user) ? 'deprovision' : 'reinstate';
    await company.tryHalo('user', verb, user, ...REASON);
    const limit = model.limits.has(user) ? [`$${model.limitOf(user)}`, ...REASON] : ['--remove'];
    await company.tryHalo('budget', 'limit', 'spend', user, ...limit);
  }
}

async function repeatKill(company: Company, name: string, ...target: string[]): Promise<void> {
  if (company.model.killed.has(name)) await company.halo('kill', ...target, '--yes', ...REASON);
  else await company.halo('lift', ...target);
}

export async function importToPostgres(company: Company): Promise<void> {
  const { machine, archiveDir } = company;
  const database = await (await company.databases()).emptyDatabase();
  machine.write('halos/secrets/owner-url', database.ownerUrl);
  machine.write('halos/secrets/database-url', database.url);
  await machine.must(`halo-server migrate ${OWNER_URL}`);
  await company.stop();
  const output = await machine.must(
    `halo-server import --from-data-dir ${DATA_DISK}/server ${OWNER_URL} --retire ${SIGNING_KEY}`,
  );
  if (output.includes('--checkpoint-file')) {
    await machine.must(
      `cp ${DATA_DISK}/server/published-checkpoints.json ` +
        'halos/secrets/signing-key.pem.published-checkpoints.json',
    );
  }
  if (archiveDir !== ARCHIVE_VOLUME) {
    await machine.must(`mkdir -p ${archiveDir} && cp -a ${archiveDir}/. ${ARCHIVE_VOLUME}`);
  }
  company.useArchiveVolume();
  company.configure('HALO_DATA_DIR');
  company.configure('HALO_DATABASE_URL_FILE', 'secrets/database-url');
  company.database = database;
  await company.start();
}
