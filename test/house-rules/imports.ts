/** House rules about imports. */
import { posix } from 'node:path';
import ts from 'typescript';
import {
  lineOf,
  type SourceUnit,
  type TreeRule,
  type UnitRule,
  type Violation,
  walk,
} from './source.js';

/** A resolved import: `target` is a project path, and `library` a package or builtin. */
interface Import {
  readonly line: number;
  readonly target?: string;
  readonly library?: string;
  /** `import type`, which is erased at run time. */
  readonly isTypeOnly?: boolean;
}

/** Every import and re-export of a file, including dynamic and type imports. */
function importsOf(unit: SourceUnit): Import[] {
  const found: Import[] = [];
  const add = (node: ts.Node, specifier: ts.Expression | undefined): void => {
    if (specifier === undefined || !ts.isStringLiteral(specifier)) return;
    const line = lineOf(unit, node);
    if (!specifier.text.startsWith('.')) {
      found.push({ line, library: specifier.text });
    } else {
      const joined = posix.join(posix.dirname(unit.path), specifier.text);
      const isTypeOnly = node.getText().startsWith('import type ');
      found.push({ line, target: joined.replace(/\.js$/, '.ts'), isTypeOnly });
    }
  };
  walk(unit.tree, (node) => {
    if (ts.isImportDeclaration(node) || ts.isExportDeclaration(node)) {
      add(node, node.moduleSpecifier);
    } else if (ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword) {
      add(node, node.arguments[0]);
    } else if (ts.isImportTypeNode(node) && ts.isLiteralTypeNode(node.argument)) {
      add(node, node.argument.literal);
    }
  });
  return found;
}

const BELOW = ['runtime', 'audit-format', 'storage', 'policy', 'config'];

/** The other folders that each folder of `src` may import. An unlisted folder may import none. */
export const MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  runtime: [],
  'audit-format': ['runtime'],
  config: ['runtime'],
  policy: ['config', 'runtime', 'audit-format'],
  hooks: ['policy', 'audit-format'],
  storage: ['runtime', 'audit-format'],
  effects: ['runtime'],
  verify: ['audit-format'],
  client: ['runtime'],
  console: [],
  credentials: ['storage', 'runtime'],
  writes: ['effects', ...BELOW],
  'command-line': [...BELOW],
  pricing: ['command-line', 'runtime', 'config'],
  http: ['credentials', 'writes', ...BELOW],
  actors: [
    'hooks',
    'http',
    'command-line',
    'credentials',
    'writes',
    'effects',
    'verify',
    'client',
    ...BELOW,
  ],
  service: ['http', 'command-line', 'credentials', ...BELOW],
  server: [
    'service',
    'actors',
    'http',
    'command-line',
    'credentials',
    'writes',
    'effects',
    'verify',
    'client',
    ...BELOW,
  ],
  shadow: ['service', 'actors', 'http', 'command-line', 'client', 'pricing', ...BELOW],
  gateway: [
    'service',
    'http',
    'command-line',
    'client',
    'pricing',
    'hooks',
    'policy',
    'config',
    'runtime',
  ],
  cli: [
    'hooks',
    'server',
    'gateway',
    'shadow',
    'service',
    'actors',
    'http',
    'command-line',
    'credentials',
    'writes',
    'client',
    'pricing',
    'verify',
    ...BELOW,
  ],
};

/** The path's top-level folder under `src`, or '' for files directly in `src`. */
function layerOf(path: string): string {
  const parts = path.split('/');
  return parts.length > 2 ? (parts[1] ?? '') : '';
}

const importDirection: UnitRule = {
  name: 'import-direction',
  check: (unit) => {
    if (!unit.path.startsWith('src/')) return [];
    const from = layerOf(unit.path);
    return importsOf(unit).flatMap(({ line, target, isTypeOnly }) => {
      if (from === 'console' && isSharedWithBrowser(target ?? '', isTypeOnly)) return [];
      const message = target === undefined ? undefined : wrongWay(from, unit.path, target);
      return message === undefined ? [] : [{ path: unit.path, line, message }];
    });
  },
};

/** The console runs in a browser, so it may import only response types and these modules. */
function isSharedWithBrowser(target: string, isTypeOnly = false): boolean {
  const shared = [
    'src/credentials/roles.ts',
    'src/runtime/text/invisible.ts',
    'src/runtime/text/csv.ts',
  ];
  return shared.includes(target) || (isTypeOnly && target.endsWith('schemas.ts'));
}

/** A layer of its own, below the rest of `src/http`. */
const OUTBOUND = 'src/http/outbound/';

function wrongWay(from: string, path: string, target: string): string | undefined {
  if (target === 'package.json') return undefined;
  if (!target.startsWith('src/')) return `src imports nothing of ${target}`;
  const to = layerOf(target);
  if (from === 'verify' && to !== from && !/^src\/audit-format\/format[^/]*\.ts$/.test(target)) {
    return 'the verifier shares nothing with the writer but the constants of the format';
  }
  const backend = (file: string): string | undefined => /^src\/storage\/(\w+)\//.exec(file)?.[1];
  const own = backend(path);
  const other = backend(target);
  if (own !== undefined && other !== undefined && own !== other) {
    return 'a backend imports no other backend';
  }
  if (/^src\/actors\/(?!.*-command)/.test(path) && backend(target) !== undefined) {
    return 'an actor knows the storage seam, never a backend';
  }
  if (path.startsWith(OUTBOUND) && !target.startsWith(OUTBOUND) && to !== 'runtime') {
    return 'the outbound client imports only the runtime';
  }
  if (target.startsWith(OUTBOUND) && ['effects', 'command-line'].includes(from)) return undefined;
  if (to === from || to === '' || MAY_IMPORT[from]?.includes(to)) return undefined;
  return `${from === '' ? 'src' : from} may not import ${to}`;
}

/** Path prefixes that may import each restricted library. Tests and load runs are exempt. */
const OWNERS: ReadonlyArray<readonly [library: RegExp, owners: readonly string[]]> = [
  [/^pg($|-|\/)/, ['src/storage/postgres/']],
  [/^preact($|-|\/)/, ['src/console/']],
  [/^uplot$/, ['src/console/chart.ts']],
  [/^uWebSockets\.js$/, ['src/http/front/native/']],
  [/^ws$/, ['src/client/', 'src/http/front/portable/', 'src/cli/demo/']],
  // Log files belong to the file backend. Migrations, configuration and exports are read elsewhere.
  // `log-lines.ts` and `fsync.ts` only use descriptors that are already open.
  [
    /^(node:)?fs($|\/)/,
    [
      'src/storage/file/',
      'src/storage/postgres/',
      'src/verify/',
      'src/command-line/',
      'src/service/',
      'src/server/',
      'src/cli/',
      'src/runtime/log/log-lines.ts',
      'src/runtime/fsync.ts',
      'src/runtime/socket-path.ts',
      'src/runtime/compile-cache.ts',
      // File sinks that other programs read.
      'src/effects/json-lines-file.ts',
      // Usage that a gateway has not sent yet.
      'src/client/usage/spool-folder.ts',
      'src/client/usage/usage-spool.ts',
      'src/client/usage/running-calls.ts',
      'src/client/usage/outage-files.ts',
      // Audit archives and old call records, which are too large for documents.
      'src/actors/audit/retention/archive-files.ts',
      'src/actors/audit/retention/archiver.ts',
      'src/actors/audit/retention/disk-watch.ts',
      'src/actors/spending/calls/block-file.ts',
      'src/actors/spending/calls/block-import.ts',
      'src/actors/spending/calls/call-blocks.ts',
    ],
  ],
];

const libraryOwners: UnitRule = {
  name: 'library-owners',
  check: (unit) => {
    if (!unit.path.startsWith('src/')) return [];
    return importsOf(unit).flatMap(({ line, library }) => {
      if (unit.path.startsWith('src/console/') && library?.startsWith('node:')) {
        return [{ path: unit.path, line, message: `a browser has no ${library}` }];
      }
      const owner = OWNERS.find(([name]) => library !== undefined && name.test(library));
      if (owner?.[1].some((folder) => unit.path.startsWith(folder)) ?? true) return [];
      return [
        { path: unit.path, line, message: `only ${owner?.[1].join(', ')} may use ${library}` },
      ];
    });
  },
};

/** Programs other than the server and `halo`, and code that calls only Halos itself. */
const OWN_CONNECTIONS = [
  OUTBOUND,
  'src/gateway/',
  'src/shadow/',
  'src/client/',
  'src/console/',
  'src/cli/halod/',
  'src/cli/halo-gateway/',
  'src/cli/demo/',
  'src/command-line/api.ts',
];
const CLIENT_LIBRARY = /^(node:)?(https|http2|dns(\/promises)?)$|^undici($|\/)/;
const SOCKET_LIBRARY = /^(node:)?(http|net|tls)$|\/node-http\.js$/;
const CLIENT_FUNCTIONS = new Set(['request', 'get', 'Agent', 'connect', 'createConnection']);
/** They connect to a socket of this machine's own server. */
const LOCAL_CONNECTIONS = [
  'src/http/front/native/spare-response.ts',
  'src/storage/file/directory/directory-lock.ts',
];
/** Library calls that use the global `fetch` unless the file gives them another. */
const FETCHING_CALLS = /\b(createRemoteJWKSet|openid\.discovery|openid\.Configuration)\(/;

/** The name of a way to send a request that `node` uses, if any. */
function clientIn(node: ts.Node): string | undefined {
  if (ts.isCallExpression(node) || ts.isNewExpression(node)) {
    return /^(?:globalThis\.)?(fetch|WebSocket|EventSource)$/.exec(node.expression.getText())?.[1];
  }
  if (!ts.isImportDeclaration(node) || node.getText().startsWith('import type ')) return undefined;
  const library = node.moduleSpecifier.getText().slice(1, -1);
  if (CLIENT_LIBRARY.test(library)) return library;
  if (!SOCKET_LIBRARY.test(library)) return undefined;
  const { name, namedBindings } = node.importClause ?? {};
  if (name !== undefined || !namedBindings || !ts.isNamedImports(namedBindings)) return library;
  return namedBindings.elements
    .map((one) => (one.propertyName ?? one.name).text)
    .find((one) => CLIENT_FUNCTIONS.has(one));
}

/** Any other client would ignore the company's proxy and private CA. */
const oneOutboundClient: UnitRule = {
  name: 'one-outbound-client',
  check: (unit) => {
    const { path, tree } = unit;
    const isExempt = [...OWN_CONNECTIONS, ...LOCAL_CONNECTIONS].some((one) => path.startsWith(one));
    if (!path.startsWith('src/') || isExempt) return [];
    const found: Violation[] = [];
    const report = (line: number, what: string): void => {
      found.push({ path, line, message: `send requests with ${OUTBOUND}client.ts, not ${what}` });
    };
    walk(tree, (node) => {
      const client = clientIn(node);
      if (client !== undefined) report(lineOf(unit, node), client);
    });
    const call = FETCHING_CALLS.exec(tree.text)?.[1];
    if (call !== undefined && !tree.text.includes('customFetch')) report(1, `a plain ${call}`);
    return found;
  },
};

const PURE_FOLDERS = ['src/audit-format/', 'src/config/', 'src/policy/'];
/** Builtins without side effects outside the process. */
const PURE_BUILTINS = new Set(['node:crypto', 'node:buffer', 'node:util', 'node:zlib']);
const BUILTIN = /^node:/;
const IMPURE_GLOBALS = new Set(['process', 'fetch', 'console']);

const purity: UnitRule = {
  name: 'purity',
  check: (unit) => {
    if (!PURE_FOLDERS.some((folder) => unit.path.startsWith(folder))) return [];
    const found: Violation[] = [];
    for (const { line, library } of importsOf(unit)) {
      if (library === undefined || !BUILTIN.test(library) || PURE_BUILTINS.has(library)) continue;
      found.push({ path: unit.path, line, message: `${library} is input or output` });
    }
    walk(unit.tree, (node) => {
      if (!ts.isIdentifier(node) || !IMPURE_GLOBALS.has(node.text)) return;
      if (ts.isPropertyAccessExpression(node.parent) && node.parent.name === node) return;
      if (ts.isPropertySignature(node.parent) || ts.isPropertyAssignment(node.parent)) return;
      const message = `${node.text} is the outside world`;
      found.push({ path: unit.path, line: lineOf(unit, node), message });
    });
    return found;
  },
};

/** Returns cycles as lists of nodes. Overlapping cycles may not all be listed. */
function findCycles(edges: ReadonlyMap<string, readonly string[]>): string[][] {
  const state = new Map<string, 'open' | 'done'>();
  const trail: string[] = [];
  const found: string[][] = [];
  const visit = (name: string): void => {
    if (state.get(name) === 'open') found.push([...trail.slice(trail.indexOf(name)), name]);
    if (state.has(name)) return;
    state.set(name, 'open');
    trail.push(name);
    for (const next of edges.get(name) ?? []) visit(next);
    trail.pop();
    state.set(name, 'done');
  };
  for (const name of edges.keys()) visit(name);
  return found;
}

function cycleRule(name: string, edgesOf: (units: readonly SourceUnit[]) => Edges): TreeRule {
  return {
    name,
    check: (units) =>
      findCycles(edgesOf(units)).map((circle) => ({
        path: circle.at(-1) ?? '',
        line: 1,
        message: `a circle: ${circle.join(' → ')}`,
      })),
  };
}
type Edges = ReadonlyMap<string, readonly string[]>;

const importCycles = cycleRule('import-cycles', (units) => {
  const edges = units
    .filter((unit) => !unit.path.startsWith('test/'))
    // An import names `.js` whether the source is `.ts` or `.tsx`.
    .map(
      (unit) =>
        [
          unit.path.replace(/x$/, ''),
          importsOf(unit).flatMap(({ target }) => target ?? []),
        ] as const,
    );
  return new Map(edges);
});

/** The folder of an actor module, such as `src/actors/control/kill-list`. */
function moduleOf(path: string): string | undefined {
  return /^src\/actors\/[^/]+\/[^/]+(?=\/)/.exec(path)?.[0];
}

/** Dependencies between actor modules must be acyclic, so that a change's impact is clear. */
const moduleCycles = cycleRule('stream-circles', (units) => {
  const edges = new Map<string, string[]>();
  for (const unit of units) {
    const from = moduleOf(unit.path);
    if (from === undefined) continue;
    const others = importsOf(unit).flatMap(({ target }) => moduleOf(target ?? '') ?? []);
    edges.set(from, [...(edges.get(from) ?? []), ...others.filter((other) => other !== from)]);
  }
  return edges;
});

/** The standard files of an actor's folder, so that a newcomer knows where to look. */
const ACTOR_FILES = ['contract.ts', 'state.ts', 'actor.ts'];

/** Code that runs inside other actors, or only calls them. */
const SHARED_BY_ACTORS = /^src\/actors\/(delivery\/|identity\/bindings$|control\/hooks$)/;

/** Runs in `halo-shadow`, so it is not one of the server's modules. */
const OUTSIDE_SERVER = /^src\/actors\/spending\/shadow-budget$/;

const actorFolders: TreeRule = {
  name: 'actor-folders',
  check: (units) => {
    const paths = new Set(units.map((unit) => unit.path));
    const folders = new Set([...paths].flatMap((path) => moduleOf(path) ?? []));
    const loose = [...paths].filter(
      (path) => path.startsWith('src/actors/') && moduleOf(path) === undefined,
    );
    const homeless = loose.map((path) => ({ path, line: 1, message: 'a stream has a folder' }));
    const incomplete = [...folders].flatMap((folder) => {
      const needed = OUTSIDE_SERVER.test(folder) ? ACTOR_FILES : ['module.ts', ...ACTOR_FILES];
      const missing = needed.filter((file) => !paths.has(`${folder}/${file}`));
      if (missing.length === 0 || SHARED_BY_ACTORS.test(folder)) return [];
      return [{ path: folder, line: 1, message: `an actor's folder lacks ${missing.join(', ')}` }];
    });
    return [...homeless, ...incomplete];
  },
};

export const importRules: readonly UnitRule[] = [
  importDirection,
  libraryOwners,
  oneOutboundClient,
  purity,
];

export const importTreeRules: readonly TreeRule[] = [importCycles, moduleCycles, actorFolders];
