/** Disks that fill up or go missing. */
import { type Company, DATA_DISK, DISK_SIZE } from './company.js';
import { Fault, waitFor } from './fault.js';
import { DEFAULT_LIMIT_DOLLARS } from './model.js';

/** At the catalog's $15 for a million. */
const RUNAWAY_OUTPUT_TOKENS = 1_000_000;
/** A metered budget admits a call while anything is left, and one more may not be settled yet. */
const RUNAWAY_CALLS_PAID = Math.ceil(DEFAULT_LIMIT_DOLLARS / 15) + 1;
/** A file's last page has room for a few more records, which these calls use up. */
const CALLS_TO_FILL_PAGE = 8;

async function passes(company: Company, token: string, calls: number): Promise<number> {
  let passed = 0;
  for (let call = 0; call < calls; call += 1) {
    const response = await company.callModel(token);
    await response.arrayBuffer();
    if (response.ok) passed += 1;
  }
  return passed;
}

/** A coding agent is at work meanwhile. Its user is new, so the model need not track spend. */
export async function fillDisk(company: Company, hasRunaway: boolean): Promise<void> {
  const { token } = await company.enroll(`runaway${company.laptops.size}-laptop`);
  if ((await passes(company, token, 1)) === 0) throw new Fault('Work is denied', 'a new laptop');
  const since = new Date();
  // Shrinking the disk first is faster than writing gigabytes.
  const usedKib = `$(df -k --output=used ${DATA_DISK} | tail -n 1)`;
  await company.machine.must(
    `mount -o remount,size=$((${usedKib} + 1024))k ${DATA_DISK} && ` +
      `! cat /dev/zero >> ${DATA_DISK}/filler`,
  );
  await passes(company, token, CALLS_TO_FILL_PAGE);
  if (!hasRunaway) return;
  company.outputTokens = RUNAWAY_OUTPUT_TOKENS;
  const passed = await passes(company, token, 3 * RUNAWAY_CALLS_PAID);
  company.outputTokens = 1;
  if (passed > 0) company.unreportedSince = since;
  if (passed <= RUNAWAY_CALLS_PAID) return;
  const detail = `${passed} calls passed, and the budget pays for ${RUNAWAY_CALLS_PAID}`;
  throw new Fault('An agent spends beyond its budget', detail);
}

export async function freeDisk(company: Company): Promise<void> {
  const { machine, model, unreportedSince } = company;
  await machine.must(`mount -o remount,size=${DISK_SIZE} ${DATA_DISK}`);
  const isServing = async () => (await company.tryHalo('status')).exitCode === 0;
  await waitFor('service after a full disk', isServing);
  company.unreportedSince = undefined;
  // A search does not cover archives.
  if (unreportedSince === undefined || model.isArchiving) return;
  const search = `/audit?kind=gateway.outage&since=${unreportedSince.toISOString()}`;
  const isRecorded = async () => (await company.get(search)).items.length > 0;
  await waitFor('the record of the outage', isRecorded);
}

/** Halos starts with an empty directory in place of the volume, which is mounted again later. */
export async function loseArchiveVolume(company: Company): Promise<void> {
  const { machine, archiveDir } = company;
  await company.stop();
  company.setArchiving(true);
  const onVolume = await machine.must(`ls ${archiveDir} && mount -t tmpfs empty ${archiveDir}`);
  await company.start();
  await waitFor('a report of the missing archives', async () => {
    const { exitCode } = await company.tryHalo('audit', 'archives');
    const removed = (await company.archived()).find(({ file }) => !onVolume.includes(file));
    if (removed === undefined) return exitCode === 1;
    throw new Fault('Records are removed while archives are missing', removed.file);
  });
  await machine.must(`umount --lazy ${archiveDir}`);
  if (company.model.isArchiving) return;
  company.setArchiving(false);
  await company.restart();
}
