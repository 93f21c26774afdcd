/** All SCIM routes: a separate route table with its own tokens and body format. */
import type { Route } from '#http/routes/route.js';
import { SCIM_PATH } from './context.js';
import { scimDialect } from './dialect.js';
import { discoveryRoutes } from './discovery-routes.js';
import { groupRoutes } from './group-routes.js';
import { peopleRoutes } from './user-routes.js';

const dialect = { ...scimDialect, pathPrefix: `${SCIM_PATH}/` };

export const scimRoutes: readonly Route[] = [
  ...peopleRoutes,
  ...groupRoutes,
  ...discoveryRoutes,
].map((route) => ({ ...route, dialect }));
