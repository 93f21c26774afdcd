import type { ApiRequest } from '#client/api/operations.js';
import { api } from '../../api/client.js';
import type { Budget, Subject } from '../../api/types.js';

type Explained = Subject & { readonly budget: Budget };

/** The request for one subject's usage. With `explain`, the response has all of its fields. */
export function explain(name: string, subject: string): ApiRequest<Explained> {
  const input = { path: { name }, query: { explain: subject } };
  return api('GET /api/v1/budgets/{name}', input) as ApiRequest<Explained>;
}
