/** Brings a profile to each client that uses Halos on this device. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Console } from '#cli/program/console.js';
import { requireRepeatable } from '#coding-agents/claude-code/machine-keys.js';
import {
  delegatesToHalod,
  POLICY_HELPER,
  readManagedSettings,
} from '#coding-agents/claude-code/managed-settings.js';
import { PROFILE_CLIENTS, type ProfileClient } from '#coding-agents/profiles/client-version.js';
import type { Settings } from '#coding-agents/profiles/entries.js';
import type { ClientSettings } from '#coding-agents/profiles/user-profile.js';
import type { Host } from '../host.js';
import { filesOf } from '../setup/clients.js';
import { homeOf, managedFiles, namesIn, tableOrEmpty } from '../setup/machine.js';
import { recordedSettings } from '../setup/settings.js';
import type { StateDirectory } from '../state.js';
import { commandsIn } from '../status/installed-commands.js';
import { type Accepted, acceptProfile } from './accept.js';
import { type Consent, readConsent } from './consent.js';
import { writeSection } from './user-section.js';

export interface Surroundings {
  readonly state: StateDirectory;
  readonly environment: Console['environment'];
  readonly host: Host;
}

/** Reads the machine's configuration once, so that two profiles are compared on equal terms. */
export class Delivery {
  private readonly consent: Consent;
  /** Set if Claude Code gets its profile from the helper. */
  private readonly managed: Settings | undefined;
  /** Why the helper adds nothing here, so that the user's file must have the profile. */
  private readonly helperFault: string | undefined;

  private constructor(
    private readonly surroundings: Surroundings,
    private readonly files: Readonly<Record<ProfileClient, readonly string[]>>,
  ) {
    this.consent = readConsent(surroundings.host);
    try {
      this.managed = settingsIfDelegated(surroundings.host, this.consent);
    } catch (error) {
      this.helperFault = (error as Error).message;
    }
  }

  static async open(surroundings: Surroundings): Promise<Delivery> {
    return new Delivery(surroundings, {
      'claude-code': await settingsFiles('claude-code', surroundings),
      codex: await settingsFiles('codex', surroundings),
    });
  }

  /** A client that does not use Halos here has no say. */
  problemsOf(settings: ClientSettings): string[] {
    const isUsed = (client: ProfileClient): boolean =>
      this.files[client].length > 0 || this.isDelegated(client);
    return PROFILE_CLIENTS.filter(isUsed).flatMap((one) => this.accept(one, settings).problems);
  }

  /** Needs the profile's lock. Returns why a client cannot get it, and serves the others. */
  async write(settings: ClientSettings): Promise<string[]> {
    const failures = this.helperFault === undefined ? [] : [this.helperFault];
    const reasonOf = (error: unknown): string[] => [(error as Error).message];
    for (const client of PROFILE_CLIENTS) {
      const entries = this.isDelegated(client) ? [] : this.accept(client, settings).entries;
      for (const file of this.files[client]) {
        const section = { ...this.surroundings, client, file };
        failures.push(...(await writeSection(section, entries).catch(reasonOf)));
      }
    }
    return failures;
  }

  private isDelegated(client: ProfileClient): boolean {
    return client === 'claude-code' && this.managed !== undefined;
  }

  private accept(client: ProfileClient, settings: ClientSettings): Accepted {
    const managed = this.isDelegated(client) ? this.managed : undefined;
    return acceptProfile(client, settings[client], this.consent, managed);
  }
}

/** Throws if the helper is installed, but cannot repeat the machine's settings. */
function settingsIfDelegated(host: Host, consent: Consent): Settings | undefined {
  if (!existsSync(host.systemRoot + POLICY_HELPER)) return undefined;
  const managed = readManagedSettings(host);
  if (!delegatesToHalod(managed)) return undefined;
  requireRepeatable(managed, consent.unchecked);
  return managed;
}

/** The files that `halod setup` has configured, and the usual one if an administrator has. */
async function settingsFiles(
  client: ProfileClient,
  { state, environment, host }: Surroundings,
): Promise<string[]> {
  const isRecord = new RegExp(`^setup-${client}(-[0-9a-f]+)?\\.json$`);
  const files = new Set<string>();
  for (const name of namesIn(state.path).filter((one) => isRecord.test(one))) {
    const [first] = await recordedSettings(join(state.path, name)).catch(() => []);
    if (first !== undefined) files.add(first.file);
  }
  const tables = await Promise.all(managedFiles(client, host).map(tableOrEmpty));
  if (tables.some((table) => commandsIn(client, table).length > 0)) {
    files.add(filesOf(client, homeOf(environment), environment).file);
  }
  return [...files];
}
