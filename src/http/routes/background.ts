/** `background=1` marks a poll, so that an open browser tab does not keep its session alive. */
import { acceptsSessions } from '../callers/caller-kinds.js';
import type { Route } from './route.js';

const PARAMETER = 'background=1';

/** Every read that accepts sessions also accepts this parameter. */
export function acceptsBackground({ method, callers, writes }: Route): boolean {
  return method === 'GET' && writes !== true && acceptsSessions(callers);
}

export function withoutBackground(query: string): string {
  if (!query.includes(PARAMETER)) return query;
  const others = query.split('&').filter((pair) => pair !== PARAMETER);
  return others.join('&');
}
