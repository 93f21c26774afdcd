/**
 * For `halod status`: reports how a coding agent's files differ from the settings that they should
 * have. A difference that breaks the connection is a problem, and a harmless one is a note.
 *
 * Upkeep is the background work of `halod`, which updates outdated settings. A "foreign" file was
 * set up on another machine, and names that machine's `halod`.
 */
import { type Finding, note, problem } from '#coding-agents/finding.js';
import { DIAGNOSIS_PARTS } from '#coding-agents/registry/diagnosis.js';
import { PRODUCTS } from '#coding-agents/registry/product.js';
import { SETUP_PARTS } from '#coding-agents/registry/setup.js';
import { hasHalodHook, isToolHook, limitingKeyOf } from '#coding-agents/settings/hook-settings.js';
import { readTable } from '#coding-agents/settings/read-settings.js';
import { isSame, isTable, type Setting, type Table } from '#coding-agents/settings/table.js';
import type { Device } from '../device.js';
import { type Comparison, compare, isSamePlace } from '../setup/compare.js';
import { choicesOf, desiredSettings } from '../setup/desired.js';
import type { DeviceContext, Installation } from '../setup/installations.js';
import { offerOf } from '../setup/offer.js';
import { foreignDirectoryIn, isOwn } from '../setup/own-settings.js';

export interface InspectedSettings {
  readonly findings: readonly Finding[];
  /** The files that could be read. */
  readonly tables: readonly Table[];
  readonly isForeign: boolean;
}

interface Inspection extends DeviceContext {
  readonly device: Device | undefined;
}

interface Desired {
  readonly desired: readonly Setting[];
  readonly needsNoHook: boolean;
  readonly change?: Change;
}

/** A change that only a new setup applies, because upkeep keeps the last one's choices. */
interface Change {
  readonly text: string;
  /** The settings without the change, which upkeep writes. */
  readonly kept: readonly Setting[];
}

const OUTDATED = 'These settings are out of date. Normal use usually updates them.';

/**
 * Compares one setup's files with the desired settings. `fix` is the advice to repeat the setup.
 */
export async function inspectSettings(
  installation: Installation,
  inspection: Inspection,
  fix: string,
): Promise<InspectedSettings> {
  const { client, file: main, applied, recordFile } = installation;
  const statePath = inspection.state.path;
  const { desired, needsNoHook, change } = await desiredNow(installation, inspection);
  const findings: Finding[] = [];
  const tables: Table[] = [];
  const notes = new Set<string>();
  for (const file of new Set([main, ...desired.map((one) => one.file)])) {
    const table = await readTable(file).catch((error: Error) => {
      const text = `${PRODUCTS[client].title} ${error.message.split(';')[0]}.`;
      findings.push(problem(text, 'Correct the file.'));
    });
    if (table === undefined) continue;
    tables.push(table);
    for (const setting of desired.filter((one) => one.file === file)) {
      const comparison = compare(setting, applied, table, statePath);
      if (comparison.state === 'foreign') {
        const foreign = foreignFinding(installation, comparison, statePath, fix);
        return { findings: [foreign], tables, isForeign: true };
      }
      const finding = findingOf(installation, comparison, table, statePath, fix);
      if (finding !== undefined) findings.push(finding);
      if (finding !== undefined || !isOutdated(comparison)) continue;
      // The setting is outdated. Upkeep corrects what differs from the last setup's choices, but
      // only a new setup applies a changed offer, so the two get different notes.
      const kept = change?.kept.find((one) => !one.isItem && isSamePlace(one, setting)) ?? setting;
      if (isOutdated(compare(kept, applied, table, statePath))) notes.add(OUTDATED);
      if (change !== undefined && !isSame(kept.value, setting.value)) notes.add(change.text);
    }
    if (needsNoHook && hasHalodHook(table)) {
      const text = 'The policy no longer covers tool calls, so the hook denies them all.';
      findings.push(problem(text, fix));
    }
  }
  if (recordFile === undefined) {
    findings.push(
      note('This device has no record of these settings, and never updates them.', fix),
    );
  } else {
    findings.push(...Array.from(notes, (text) => note(text, fix)));
  }
  return { findings, tables, isForeign: false };
}

function isOutdated({ state }: Comparison): boolean {
  return state === 'missing' || state === 'outdated';
}

/**
 * Returns the desired settings for the server's current offer, which can have changed since setup.
 */
async function desiredNow(installation: Installation, inspection: Inspection): Promise<Desired> {
  const { state, device } = inspection;
  const choices = choicesOf(installation, inspection);
  if (choices === undefined) {
    const desired = installation.applied.filter(
      ({ isItem, path }) => isItem || path[0] !== 'hooks',
    );
    return { desired, needsNoHook: false };
  }
  const isHooksOnly = choices.gatewayUrl === undefined;
  const choice = { name: installation.client, state, gateway: undefined, isHooksOnly };
  const offer = device && (await offerOf(choice, device).catch(() => undefined));
  if (offer === undefined) {
    return { desired: desiredSettings(choices, inspection), needsNoHook: false };
  }
  const { hookMode } = offer;
  const { allowsWebSearch, hasSearchRoute = choices.hasSearchRoute } =
    offer.gatewayUrl === choices.gatewayUrl ? offer : choices;
  const search = { allowsWebSearch, hasSearchRoute };
  const desired = desiredSettings({ ...choices, hookMode, ...search }, inspection);
  const needsNoHook = hookMode === undefined;
  if (Boolean(hasSearchRoute) === Boolean(choices.hasSearchRoute)) return { desired, needsNoHook };
  const text = hasSearchRoute
    ? 'The gateway now serves web search, which these settings leave off.'
    : 'The gateway no longer serves the web search in these settings.';
  return { desired, needsNoHook, change: { text, kept: desiredSettings(choices, inspection) } };
}

function foreignFinding(
  { client }: Installation,
  { setting, found }: Comparison,
  statePath: string,
  fix: string,
): Finding {
  const directory = foreignDirectoryIn(found, statePath);
  const text = `${setting.file} was set up on another machine: it names ${directory}.`;
  const advice = SETUP_PARTS[client].canTravel
    ? 'The file then works on both machines.'
    : `${PRODUCTS[client].title} needs absolute paths, so give each machine its own file.`;
  return problem(text, `${fix} ${advice}`);
}

/** Returns the finding for one setting, or undefined if it is current or upkeep will correct it. */
function findingOf(
  { client }: Installation,
  { setting, recorded, found, state }: Comparison,
  table: Table,
  statePath: string,
  fix: string,
): Finding | undefined {
  const { file, path, isItem } = setting;
  if (isToolHook(setting)) {
    if (!hasHalodHook(table)) return problem(`The hook is missing from ${file}.`, fix);
    const key = limitingKeyOf(found);
    if (key) return problem(`${key} in ${file} keeps the hook from deciding every call.`, fix);
  }
  const isOptional =
    isItem || path.some((key) => DIAGNOSIS_PARTS[client].optionalKeys.includes(key));
  if (state === 'current' || state === 'outdated' || (state === 'missing' && isOptional)) {
    return undefined;
  }
  const key = path.join('.');
  if (state === 'missing') return problem(`${key} is missing from ${file}.`, fix);
  // Running an edited command shows whether it still works.
  const isTuned =
    isOwn(found, statePath) &&
    (typeof found === 'string' || differsInNumbers(found, (recorded ?? setting).value));
  const what = state === 'removed' ? 'was removed' : 'has changed';
  return (isOptional || isTuned ? note : problem)(`${key} in ${file} ${what} since setup.`, fix);
}

/** Whether the values differ at most in numbers. Timeouts and retries are the user's to tune. */
function differsInNumbers(found: unknown, written: unknown): boolean {
  if (typeof written === 'number') return true;
  if (!isTable(found) || !isTable(written)) return isSame(found, written);
  return Object.entries(written).every(([key, value]) => differsInNumbers(found[key], value));
}
