/** `unlimited.yaml`: the models on which a company wants no money budget. */
import { array, object } from 'superstruct';
import type { SettingsFile } from '#policy/files/settings-file.js';
import { name } from '#runtime/yaml/yaml-values.js';

const file = object({ models: array(name) });

/** The file only ends a warning. A budget that covers one of these models still applies. */
export const unlimitedFile: SettingsFile<{ readonly models: readonly string[] }> = {
  name: 'unlimited.yaml',
  absent: { models: [] },
  onlyGrants: true,
  read: (yaml) => yaml.read(file),
};
