/** The buttons on a user's page that change their teams and roles. */

import type { VNode } from 'preact';
import { listedRoleText } from '#actors/directory/listed-role-text.js';
import { api } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import type { ListedRole, Team } from '../../api/types.js';
import { ActionButton } from '../../components/action.js';
import { Notice } from '../../components/layout.js';
import type { Edit } from '../policy/edit-flow.js';
import { removeRole } from '../policy/roles.js';
import { addToTeam, changePayingTeam, removeLead, removeMember } from './edits.js';

export function AddToTeam({ user }: { readonly user: string }): VNode {
  const all = useResource(api('GET /api/v1/teams')).data?.items ?? [];
  const others = all.filter(({ users }) => !users.includes(user));
  return (
    <ActionButton
      needs="admin"
      action={addToTeam(user, others)}
      blocked={others.length === 0 && 'There is no other team. Create one under Teams.'}
    >
      Add to a team
    </ActionButton>
  );
}

export function ChoosePayer(props: {
  readonly user: string;
  readonly teams: readonly Team[];
}): VNode {
  return (
    <ActionButton needs="admin" action={changePayingTeam(props.user, props.teams)}>
      Choose which team pays
    </ActionButton>
  );
}

function removalOf({ user, role, team = '' }: ListedRole): Edit {
  if (role === 'lead') return removeLead(team, user);
  if (role === 'member') return removeMember(team, { user, listedAs: [user], groups: [] });
  return removeRole({ role, kind: 'user', name: user });
}

export function StillListed({ roles }: { readonly roles: readonly ListedRole[] }): VNode {
  return (
    <Notice tone="warning" title="This user is still listed in the policy">
      <div class="stack tight">
        <p>That grants nothing now, but applies again if the name is reinstated or reused.</p>
        {roles.map((one) => {
          const { user, role, team = '' } = one;
          return (
            <div key={`${user} ${role} ${team}`} class="spread">
              <span>As {listedRoleText(one)}</span>
              <ActionButton needs="admin" action={removalOf(one)}>
                Remove
              </ActionButton>
            </div>
          );
        })}
      </div>
    </Notice>
  );
}
