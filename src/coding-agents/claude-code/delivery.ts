/**
 * What `halod` needs to apply a profile, the settings that a company distributes, to Claude Code.
 */

import { existsSync } from 'node:fs';
import type { DeliveryPart } from '../parts/delivery.js';
import { requireRepeatable } from './machine-keys.js';
import { delegatesToHalod, POLICY_HELPER, readManagedSettings } from './managed-settings.js';

export const delivery: DeliveryPart = {
  async machineSettings(machine) {
    try {
      return readManagedSettings(machine);
    } catch {
      // Claude Code reports a file that it cannot read.
      return {};
    }
  },
  whyIgnored(key, { machine }) {
    const isRule = /^permissions\.(?:allow|ask|deny)$/.test(key);
    const isIgnored = isRule
      ? machine['allowManagedPermissionRulesOnly'] === true
      : key === 'availableModels' && Object.keys(machine).length > 0;
    return isIgnored ? 'this machine has managed settings, but not halod’s helper' : undefined;
  },
  delegatedSettings(machine, unchecked) {
    if (!existsSync(machine.systemRoot + POLICY_HELPER)) return undefined;
    const managed = readManagedSettings(machine);
    if (!delegatesToHalod(managed)) return undefined;
    requireRepeatable(managed, unchecked);
    return managed;
  },
  // Claude Code gives its policy helper the first variable, and its hooks the second.
  runningVersion: ({ CLAUDE_CODE_VERSION, AI_AGENT }) =>
    CLAUDE_CODE_VERSION ??
    /^claude-code_(\d+-\d+-\d+)/.exec(AI_AGENT ?? '')?.[1]?.replaceAll('-', '.'),
};
