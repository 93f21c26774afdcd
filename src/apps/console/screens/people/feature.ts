import { path, withQuery } from '../../api/client.js';
import type { Feature } from '../../feature.js';
import { lazyScreens } from '../../lazy-screens.js';

const screen = lazyScreens('people');

export const hrefOf = (user: string): string => path`/console/people/${user}`;

export const people: Feature = {
  label: 'People',
  icon: 'people',
  section: 'Identity',
  needs: 'viewer',
  screens: {
    '/console/people': screen('PeopleList'),
    '/console/people/:user': screen('Person'),
    '/console/roles': lazyScreens('policy')('Roles'),
  },
  results: { user: hrefOf, session: (_id, user) => hrefOf(user) },
};

export const apiKeys: Feature = {
  label: 'API keys',
  icon: 'key',
  section: 'Identity',
  needs: 'viewer',
  screens: { '/console/api-keys': screen('AllApiKeys') },
  problems: {
    api_key_expired_in_use: (id) => ['Open API keys', withQuery('/console/api-keys', { q: id })],
    api_key_limit_unenforced: () => ['Open budgets', '/console/budgets'],
    api_key_expiring: (id) => ['Open API keys', withQuery('/console/api-keys', { q: id })],
  },
};
