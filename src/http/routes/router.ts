/**
 * Finds the route for a method and a path, such as `/api/v1/devices/{id}`. It also knows a path's
 * other methods, for the `Allow` header of a 405.
 */
import { BoundedCache } from '#runtime/collections/bounded-cache.js';
import type { Dialect } from './dialect.js';
import type { Route } from './route.js';

/** All routes that share one path template. */
interface Template {
  /** The label in logs and metrics. */
  readonly text: string;
  readonly segments: readonly { readonly text: string; readonly parameter: string | undefined }[];
  readonly methods: Map<string, Route>;
  /** The dialect and the `Allow` header of a 405 response. */
  readonly dialect: Dialect | undefined;
  allow: string;
}

export interface Matched {
  /** The route, or undefined if the path does not support the method. */
  readonly route: Route | undefined;
  /** The path's parameters, still percent-encoded. */
  readonly parameters: Readonly<Record<string, string>>;
  readonly template: Template;
  /** The validated parameters, once known. A cached match keeps them. */
  validated?: unknown;
}

/** A template that ends in this matches every deeper path that no other template matches. */
const WILDCARD = '{rest}';
/**
 * The maximum number of cached paths, far more than the budgets, whose frequent routes have one
 * path each.
 */
const CACHED_MAX = 1_024;

export class Router {
  /** Templates without parameters, by path. */
  private readonly literal = new Map<string, Template>();
  /** The others by number of segments, fewest parameters first: a literal segment wins. */
  private readonly parameterized: Template[][] = [];
  /** Templates that end in the wildcard, by the text before it. */
  private readonly wildcards = new Map<string, Template>();
  /** Matches of frequent POST routes, by path. */
  private readonly cache = new BoundedCache<string, Matched>(CACHED_MAX);

  constructor(routes: readonly Route[]) {
    const templates = new Map<string, Template>();
    for (const route of routes) {
      const { method, path, dialect } = route;
      const template: Template = templates.get(path) ?? {
        text: path,
        segments: path.split('/').map((text) => ({ text, parameter: parameterOf(text) })),
        methods: new Map(),
        dialect,
        allow: '',
      };
      if (template.methods.has(method)) throw new Error(`two routes for ${method} ${path}`);
      template.methods.set(method, route);
      if (method === 'GET') template.methods.set('HEAD', route);
      template.allow = [...template.methods.keys()].join(', ');
      templates.set(path, template);
    }
    const count = ({ segments }: Template): number =>
      segments.filter(({ parameter }) => parameter !== undefined).length;
    for (const template of [...templates.values()].sort((a, b) => count(a) - count(b))) {
      const { text, segments } = template;
      if (count(template) === 0) this.literal.set(text, template);
      else if (text.endsWith(WILDCARD)) this.wildcards.set(text.replace(WILDCARD, ''), template);
      else
        this.parameterized[segments.length] = [
          ...(this.parameterized[segments.length] ?? []),
          template,
        ];
    }
  }

  /** Finds a route. `method` is in upper case, and HEAD matches the GET route. */
  match(method: string, path: string): Matched | undefined {
    const cached = method === 'POST' ? this.cache.get(path) : undefined;
    if (cached !== undefined) return cached;
    const parameters: Record<string, string> = {};
    let template = this.literal.get(path);
    if (template === undefined) {
      const sent = path.split('/');
      template = this.parameterized[sent.length]?.find((one) => fits(one, sent));
      template?.segments.forEach(({ parameter }, at) => {
        if (parameter !== undefined) parameters[parameter] = sent[at] ?? '';
      });
    }
    if (template === undefined) return this.matchWildcard(method, path);
    const matched = { route: template.methods.get(method), parameters, template };
    if (method === 'POST' && matched.route?.isFrequent) {
      this.cache.set(path, matched);
    }
    return matched;
  }

  private matchWildcard(method: string, path: string): Matched | undefined {
    for (const [prefix, template] of this.wildcards) {
      if (!path.startsWith(prefix)) continue;
      const parameters = { rest: path.slice(prefix.length) };
      return { route: template.methods.get(method), parameters, template };
    }
    return undefined;
  }
}

export function parameterOf(segment: string): string | undefined {
  return segment.startsWith('{') && segment.endsWith('}') ? segment.slice(1, -1) : undefined;
}

/** Whether a path fits a template. It compares from the end, where templates differ. */
function fits({ segments }: Template, sent: readonly string[]): boolean {
  for (let at = sent.length - 1; at >= 0; at -= 1) {
    const segment = segments[at];
    const isLiteral = segment?.parameter === undefined;
    const isMatch = isLiteral ? segment?.text === sent[at] : sent[at] !== '';
    if (!isMatch) return false;
  }
  return true;
}
