/** The step of a profile's rollout, with the devices and the cost per prompt of both versions. */
import type { VNode } from 'preact';
import { fixedDollars } from '#runtime/text/dollars.js';
import type { FleetProfiles } from '../../api/types.js';
import { Card, Named } from '../../components/layout.js';
import { type Column, Rows } from '../../components/table.js';
import { hrefOf } from '../releases/feature.js';

type Stage = NonNullable<FleetProfiles['stage']>;
type Arm = Stage['stable'] & { readonly role: string };

const COLUMNS: Column<Arm>[] = [
  ['Profile', ({ version, role }) => <Named sub={role}>{version}</Named>],
  ['Assigned devices', ({ devices }) => devices, 'number'],
  ['Prompts', ({ prompts = 0 }) => prompts, 'number'],
  [
    'Cost per prompt',
    ({ microusdPerPrompt: cost }) => (cost === undefined ? '—' : fixedDollars(cost, 4)),
    'number',
  ],
];

/** Describes who gets the candidate profile, such as `team web and 10% of devices`. */
export function audienceOf({ pilot, share }: Stage): string {
  const others = share > 0 ? [`${Number((share * 100).toPrecision(3))}% of devices`] : [];
  return [...pilot.map((team) => `team ${team}`), ...others].join(' and ');
}

export function ProfileStage({ of }: { readonly of: Stage }): VNode {
  const rows = [
    { ...of.stable, role: 'Stable' },
    { ...of.candidate, role: `Candidate, for ${audienceOf(of)}` },
  ];
  return (
    <Card
      title={`Profile ${of.kind}: step ${of.step} of ${of.steps}`}
      note="Cost per prompt differs between users, so it never causes a rollback."
      actions={of.kind === 'rollout' && <a href={hrefOf(of.kind, of.release)}>{of.release}</a>}
    >
      <Rows label="Profile stage" columns={COLUMNS} keyOf={({ role }) => role} rows={rows} />
    </Card>
  );
}
