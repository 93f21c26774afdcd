/** The shipped nginx site for gateways and operators, in front of a site's replicas. */
import { type Nginx, replaced, startNginx } from '../fixtures/http/nginx.js';
import type { Site } from './site.js';

/** It listens without TLS, so that a test can watch the requests on a gateway's connection. */
export function startOperatorsSite(
  site: Site,
  edit: (text: string) => string = String,
): Promise<Nginx> {
  return startNginx({
    replicas: site.replicas.map(({ server }) => Number(new URL(server.url).port)),
    application: 0,
    operators: true,
    editSite: (text) => edit(replaced(text, [[' ssl http2;', ';']])),
  });
}
