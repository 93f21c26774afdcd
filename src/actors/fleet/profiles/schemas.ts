/**
 * The API's schemas for profiles: a device's offer, a user's settings, and the fleet's adoption.
 */

import { array, optional } from 'superstruct';
import { PROFILE_AGENTS } from '#coding-agents/names.js';
import {
  count,
  fields,
  jsonObject,
  name,
  opaque,
  share,
  time,
  userName,
  word,
  yesOrNo,
} from '#http/schema/schema.js';

const TEXT_LENGTH_MAX = 262_144;
export const PROFILE_STATES = ['current', 'behind', 'rejected', 'unreported'] as const;

const version = name('A version in `profiles.yaml`.');
const client = word([...PROFILE_AGENTS], 'The coding agent.');
const problems = array(opaque(TEXT_LENGTH_MAX, 'A value that conflicts with another team’s.'));
const devices = count('The number of devices.');
const clientVersions = array(fields({ name: name('A reported version.'), devices }));

const offeredProfile = fields({
  version,
  digest: name('Identifies the settings.'),
  settings: jsonObject('The merged settings, by client.'),
  problems,
});

/** The profile that a device is offered. It is empty if there is no `profiles.yaml`. */
export const profileOffer = fields({
  stable: optional(offeredProfile),
  candidate: optional(offeredProfile),
  run: optional(name('The run that tries the candidate.')),
  models: optional(
    fields({
      lists: array(fields({ models: array(name('A pattern that a team of the user allows.')) })),
      defaults: jsonObject('By coding agent: the model to start with if its usual one is denied.'),
    }),
  ),
});

export const userProfiles = fields({
  user: userName(),
  teams: array(name('A team of the user.')),
  items: array(
    fields({
      version,
      devices: array(name('The name of a device that is assigned this version.')),
      values: array(
        fields({
          client,
          key: opaque(TEXT_LENGTH_MAX, 'The key, with dots between its levels.'),
          value: opaque(TEXT_LENGTH_MAX, 'Its value, or one item of a list that adds up, in JSON.'),
          from: array(opaque(512, '`base`, or `team` and its name.')),
          needsConsent: yesOrNo('Whether it applies only with a device’s consent.'),
        }),
      ),
      problems,
    }),
  ),
});

export const profileDevice = fields({
  id: name('The device ID.'),
  user: userName(),
  name: name('The name that the device reported at enrollment.'),
  state: word(PROFILE_STATES, 'How the reported profile compares to the assigned one.'),
  assigned: optional(version),
  version: optional(name('The version that the device reported.')),
  reportedAt: optional(time('When that report was received.')),
  problem: optional(opaque(TEXT_LENGTH_MAX, 'Why a key or the candidate does not apply.')),
  exclusions: array(opaque(512, 'Why a version bound excludes one of its clients.')),
});

const arm = fields({
  version,
  devices: count('Devices that are assigned this version.'),
  prompts: optional(count('Prompts of the users whose devices all report this version.')),
  microusdPerPrompt: optional(count('Their mean cost. It does not affect the verdict.')),
});

export const profileStage = fields({
  release: name('The release ID.'),
  kind: word(['rollout', 'experiment'], 'What tries the candidate.'),
  step: count('The rollout step, from 1.'),
  steps: count('The number of steps.'),
  share: share('The share of other devices that get the candidate; 0 while only the pilot does.'),
  pilot: array(name('A team that gets the candidate.')),
  since: time('When the step began. Costs count from that day.'),
  stable: arm,
  candidate: arm,
});

export const fleetProfiles = fields({
  configured: yesOrNo('Whether `profiles.yaml` exists.'),
  enforceVersions: yesOrNo('Whether gateways apply the version bounds.'),
  stable: optional(version),
  problem: optional(opaque(2_048, 'Why devices cannot get their version.')),
  stage: optional(profileStage),
  states: fields({ current: devices, behind: devices, rejected: devices, unreported: devices }),
  excluded: count('Devices with a client that a version bound excludes.'),
  versions: array(fields({ name: name('A reported version of the profile.'), devices })),
  clients: array(fields({ client, versions: clientVersions })),
  otherClients: optional(
    array(
      fields({
        client: name('A coding agent that profiles do not configure.'),
        versions: clientVersions,
      }),
    ),
  ),
  items: array(profileDevice),
  more: yesOrNo('Whether further devices are excluded or not current, beyond the 200 listed.'),
});
