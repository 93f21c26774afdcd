/** The forms that change `teams.yaml`. */

import { get } from '../../api/client.js';
import type { Team } from '../../api/types.js';
import type { Field, Values } from '../../components/action.js';
import { listField, listIn, listText, modelsField } from '../../components/list-field.js';
import { type Edit, edit } from '../policy/edit-flow.js';

const LISTS = ['users', 'groups', 'agents', 'leads', 'models'] as const;

const ORDER: Field = {
  name: 'order',
  label: 'Who pays for a member of several teams',
  choices: [
    ['last', 'The existing team'],
    ['first', 'This team'],
  ],
};

function listFields(team?: Team): Field[] {
  return [
    listField('users', 'Users', 'Separate names with commas.', team?.users),
    listField('groups', 'Groups', 'From your identity provider.', team?.groups),
    listField('agents', 'Agents', 'Those that act for no user, such as CI jobs.', team?.agents),
    listField('leads', 'Leads', 'They see its spend, and decide requests for more.', team?.leads),
    modelsField(team?.models),
  ];
}

function listsIn(changed: Values): object {
  const names = LISTS.filter((name) => name in changed);
  return Object.fromEntries(names.map((name) => [name, listIn(changed[name])]));
}

/** Keeps what another administrator has changed since the form was opened. */
async function withLaterChanges(opened: Team, typed: Values): Promise<Values> {
  const { items } = await get<{ items: Team[] }>('/teams');
  const current = items.find(({ name }) => name === opened.name) ?? opened;
  const merged = (key: (typeof LISTS)[number]): string[] => {
    const before = opened[key] ?? [];
    const both = [current[key] ?? [], listIn(typed[key])];
    const isRemoved = (name: string) =>
      before.includes(name) && both.some((one) => !one.includes(name));
    return [...new Set(both.flat())].filter((name) => !isRemoved(name));
  };
  return Object.fromEntries(LISTS.map((key) => [key, listText(merged(key))]));
}

export function createTeam(): Edit {
  return edit({
    title: 'Create a team',
    fields: [{ name: 'name', label: 'Name' }, ...listFields(), ORDER],
    change: ({ name, order }, changed) => ({
      team: { action: 'create', name, first: order === 'first', ...listsIn(changed) },
    }),
  });
}

export function changeTeam(team: Team): Edit {
  return edit({
    title: 'Edit this team',
    target: [team.name],
    fields: listFields(team),
    resolve: (typed) => withLaterChanges(team, typed),
    change: (_values, changed) => ({
      team: { action: 'update', name: team.name, ...listsIn(changed) },
    }),
  });
}

export function removeTeam({ name }: Team): Edit {
  return edit({
    title: 'Remove this team',
    target: [name],
    effect: 'Its past spend stays in the reports. Remove its own limits from budgets first.',
    change: () => ({ team: { action: 'remove', name } }),
  });
}
