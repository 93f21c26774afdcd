/**
 * Brings the settings of an earlier `halod setup` up to this version, in the background. It changes
 * only what `halod` itself wrote, and adds only what was never there. Status reports the rest.
 *
 * An installation is one settings directory that is set up, and its record lists what `halod` wrote
 * there. A profile holds the settings that an organization gives to its coding agents. Trust
 * entries are the settings with which a client such as Codex marks a hook as approved.
 */

import { existsSync } from 'node:fs';
import { CODING_AGENTS } from '#coding-agents/names.js';
import { SETUP_PARTS } from '#coding-agents/registry/setup.js';
import { parseSettings, readSettings } from '#coding-agents/settings/read-settings.js';
import { isSame, type Setting, type Table, valueAt } from '#coding-agents/settings/table.js';
import type { Device } from '../device.js';
import { installLauncher, launcherPath } from '../launcher.js';
import { Delivery } from '../profile/deliver.js';
import { type Comparison, compare, isSamePlace } from './compare.js';
import { choicesOf, desiredSettings } from './desired.js';
import {
  copyFileOf,
  type DeviceContext,
  type Installation,
  recordedInstallations,
} from './installations.js';
import { isTakenOver, ownSettings } from './own-settings.js';
import { saveRecord } from './record.js';
import { render, requireWritable, write } from './settings-file.js';
import { type Applied, apply, put, revert } from './table-edits.js';
import { canReportUsage, shouldReportUsage } from './usage/collectors.js';
import { refreshUsage } from './usage/saved.js';

interface Changes {
  /** Replace the record's entries for the same keys. */
  readonly applied: Applied[];
  /** The entries that this version no longer has. */
  readonly dropped: Applied[];
}

/**
 * Updates the settings of every recorded setup. Throws the first failure, after it has tried every
 * client.
 *
 * With `hasNoProfile`, the server has just confirmed that the device has none, so a profile's
 * entries that came with a copied file are removed. `device` is given if the server is reachable.
 */
export async function convergeSettings(
  context: DeviceContext,
  hasNoProfile: boolean,
  device?: Device,
): Promise<void> {
  const { state } = context;
  const listInstallations = async (): Promise<Installation[]> =>
    (await Promise.all(CODING_AGENTS.map((one) => recordedInstallations(one, state)))).flat();
  if ((await listInstallations()).length === 0) return;
  const needsUsage = (await listInstallations()).some(({ client, file, applied }) =>
    canReportUsage({ name: client, file, ...SETUP_PARTS[client].choicesIn(applied) }),
  );
  // Status reports a failure, and the saved token lasts for days.
  if (device && needsUsage) await refreshUsage(device, context).catch(() => undefined);
  const failures: unknown[] = [];
  await state.profileLocked(async () => {
    // Read again, because an `--undo` may have held the lock.
    for (const installation of await listInstallations()) {
      await converge(installation, context).catch((error) => failures.push(error));
    }
    if (hasNoProfile) await (await Delivery.open(context)).write({});
  });
  if (failures.length > 0) throw failures[0];
}

/**
 * Updates one installation. It recovers the user's choices from the record, derives the settings
 * that this version would write, and compares each file with them. Nothing is written until every
 * file has been planned. The record is saved both before and after the files.
 */
async function converge(installation: Installation, context: DeviceContext): Promise<void> {
  const { client, file: main, recordFile, applied: earlier } = installation;
  const { state, environment, host } = context;
  const choices = choicesOf(installation, context);
  if (choices === undefined || recordFile === undefined) return;
  const { gatewayUrl } = choices;
  const reportsUsage = await shouldReportUsage({ name: client, file: main, gatewayUrl }, context);
  const desired = desiredSettings({ ...choices, reportsUsage }, context);
  const changes: Changes = { applied: [], dropped: [] };
  const newTexts = new Map<string, string>();
  for (const file of new Set([main, ...desired.map((one) => one.file)])) {
    const { text, table, newline } = await readSettings(file);
    const comparisons = desired
      .filter((one) => one.file === file)
      .map((one) => compare(one, earlier, table, state.path));
    // The user has taken Halos out by hand, or the file is another machine's.
    if (file === main && ownSettings(file, table, state.path).length === 0) return;
    if (comparisons.some((one) => one.state === 'foreign')) return;
    const { applied, dropped } = update(installation, comparisons, file, table);
    changes.applied.push(...applied);
    changes.dropped.push(...dropped);
    if (isSame(table, parseSettings(file, text))) continue;
    requireWritable(file);
    newTexts.set(
      file,
      render(file, text, table, [...applied, ...dropped]).replaceAll('\n', newline),
    );
  }
  const copyFile = copyFileOf(client, main, environment);
  const isRecordCurrent = changes.applied.length + changes.dropped.length === 0;
  if (isRecordCurrent && installation.version === host.version && existsSync(copyFile)) return;
  if (!existsSync(launcherPath(state))) await installLauncher(state, environment, host);
  const writeRecord = (applied: readonly Applied[]) =>
    saveRecord({ recordFile, copyFile }, { applied, version: host.version }, host.random);
  // Before the files are written, the record gains the new values of existing keys, so that either
  // value is recognized after a crash. New keys are recorded only afterward: a key that is in the
  // record but not in the file would look as if the user had removed it.
  const isNew = (one: Setting): boolean => !earlier.some((old) => isSamePlace(old, one));
  if (newTexts.size > 0)
    await writeRecord([...earlier, ...changes.applied.filter((one) => !isNew(one))]);
  for (const [file, text] of newTexts) await write(file, text, host.random);
  const kept = earlier
    .filter((one) => !changes.dropped.includes(one))
    .map((one) => changes.applied.find((next) => isSamePlace(next, one)) ?? one);
  await writeRecord([...new Set(kept), ...changes.applied.filter(isNew)]);
}

/**
 * Applies the missing and outdated settings to `table`, and reverts those that are now obsolete.
 */
function update(
  installation: Installation,
  comparisons: readonly Comparison[],
  file: string,
  table: Table,
): Changes {
  const original = structuredClone(table);
  const applied = comparisons.flatMap((comparison): Applied[] => {
    const { setting, recorded, found, merged, state } = comparison;
    const before = recorded === undefined && !setting.isItem ? found : recorded?.before;
    const entry = { ...setting, before };
    if (state === 'current') return recorded && isSame(recorded.value, entry.value) ? [] : [entry];
    if (state !== 'missing' && state !== 'outdated') return [];
    if (setting.isItem) return updateHook(installation, comparison, original, table);
    put(table, setting, merged);
    return [entry];
  });
  // Trust entries are not among the desired settings, because they depend on the file.
  const isDropped = (one: Applied): boolean =>
    one.file === file &&
    (one.isItem || one.path[0] !== 'hooks') &&
    !comparisons.some(({ setting }) => isSamePlace(setting, one));
  const dropped = installation.applied.filter(isDropped);
  for (const one of dropped) if (!isTakenOver(one, table)) revert(table, one);
  return { applied, dropped };
}

/**
 * Replaces a hook in place, because the client's trust in the user's hooks can depend on positions.
 */
function updateHook(
  { client }: Installation,
  { setting, found, merged }: Comparison,
  original: Table,
  table: Table,
): Applied[] {
  const items = valueAt(table, setting.path) ?? [];
  if (!Array.isArray(items)) return [];
  const at = found === undefined ? items.length : items.indexOf(found);
  const { renewTrust } = SETUP_PARTS[client];
  const trust = renewTrust ? renewTrust(setting, at, original) : [];
  if (trust === undefined) return [];
  put(table, setting, items.toSpliced(at, 1, merged));
  return [setting, ...trust.map((one) => ({ ...apply(table, one), before: undefined }))];
}
