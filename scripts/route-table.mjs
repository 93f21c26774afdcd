/** Writes the tables from which clients learn how to repeat a request, and what version to send. */
import { ROUTES } from '../dist/src/apps/server/routes.js';
import { defaultRepeat } from '../dist/src/client/repeats/route-repeats.js';

const HEAD = `/**
 * The routes whose \`repeat\` differs from their method's default. \`*\` stands for a parameter.
 * Generated from the route definitions by \`npm run docs:generate\`.
 */
export const ROUTE_TABLE: Readonly<Record<string, readonly string[]>> = {
`;

const VERSIONED_HEAD = `
/** The routes that have \`versionedAs\`, each with that kind of object and its \`fencing\`. */
export const VERSIONED_ROUTES = [
`;

const nameOf = ({ method, path }) => `'${method} ${path.replaceAll(/\{\w+\}/g, '*')}'`;

function versionedRoutes() {
  const rows = ROUTES.filter(({ versionedAs }) => versionedAs !== undefined)
    .map((route) => `  [${nameOf(route)}, '${route.versionedAs}', '${route.fencing}'],\n`)
    .sort();
  return `${VERSIONED_HEAD}${rows.join('')}] as const;\n`;
}

export function routeTable() {
  const listed = ROUTES.filter(({ method, repeat }) => repeat !== defaultRepeat(method));
  const groups = [...new Set(listed.map(({ repeat }) => repeat))].sort().map((repeat) => {
    const routes = listed
      .filter((route) => route.repeat === repeat)
      .map(nameOf)
      .sort();
    // The formatter keeps a short list on one line.
    const line = `  ${repeat}: [${routes.join(', ')}],`;
    if (line.length <= 100) return `${line}\n`;
    return `  ${repeat}: [\n${routes.map((route) => `    ${route},\n`).join('')}  ],\n`;
  });
  return `${HEAD}${groups.join('')}};\n${versionedRoutes()}`;
}
