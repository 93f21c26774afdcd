/** `seats.yaml`: whether devices report the usage of subscription seats. */
import { object } from 'superstruct';
import type { SettingsFile } from '#policy/files/settings-file.js';
import { flag } from '#runtime/yaml/yaml-values.js';

const file = object({ reportUsage: flag });

export const seatsFile: SettingsFile<{ readonly reportUsage: boolean }> = {
  name: 'seats.yaml',
  absent: { reportUsage: false },
  onlyGrants: true,
  read: (yaml) => yaml.read(file),
};
