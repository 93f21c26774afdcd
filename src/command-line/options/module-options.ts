/**
 * How a module declares its flags of `halo-server serve`, and which threads receive their values.
 * See docs/internals/adding-an-actor.md.
 */
import type { Keyring } from '#audit/format/keyring.js';
import type { Log } from '#runtime/log/log.js';
import type { Random } from '#runtime/random.js';
import type { GivenOptions, OptionSpec } from './option-table.js';
import type { ListenAddress } from './option-values.js';

/** The help's heading for files with secrets. */
export const SECRETS_GROUP = 'Secrets and policy:';

/** The server's own options that a module's options may depend on. */
export interface ServerBasics {
  readonly dev: boolean;
  readonly listen: ListenAddress;
  /** The browser-facing origin, such as `https://halo.example.com`. Null: the listen address. */
  readonly publicUrl: string | null;
  /** Undefined with PostgreSQL. */
  readonly dataDir: string | undefined;
}

/** What the main thread has before storage opens. */
export interface EarlyStartup extends Pick<ServerBasics, 'listen' | 'publicUrl'> {
  readonly log: Log;
}

/** What the main thread has once storage is open and the port is chosen. */
export interface LateStartup {
  /** `--public-url`, or else the listen address with its actual port. */
  readonly origin: string;
  /** The audit log's signing keys, from which a module can derive keys that all replicas share. */
  readonly keyring: Keyring;
  readonly random: Random;
}

/**
 * A module's flags, and the steps from their values to each thread's settings. All functions run
 * once, on the main thread. A thread receives only the result of the function for its kind, which
 * must be plain data. If one throws, the server does not start.
 */
export interface ModuleOptions<
  Name extends string = string,
  Flag extends string = string,
  Options = unknown,
  ForActors = unknown,
  ForHttp = unknown,
> {
  /** The field under which actors and services find their settings. */
  readonly name: Name;
  readonly flags: readonly OptionSpec<Flag>[];
  /** Throws `UsageError`. Reads no files, because commands that start no server call it too. */
  parse(given: GivenOptions<NoInfer<Flag> | 'public-url'>, server: ServerBasics): Options;
  /** The files and directories that may be in a new data directory without causing a warning. */
  paths?(options: Options): readonly (string | null)[];
  /** The settings of actor threads. Runs before storage opens. */
  forActors?(options: Options, startup: EarlyStartup): ForActors | Promise<ForActors>;
  /** The leases that a replica with these settings campaigns for. */
  leases?(settings: ForActors): readonly string[];
  /** The settings of HTTP threads. With `forActors`, a file that both need is read only once. */
  forHttp?(
    options: Options,
    startup: LateStartup,
    forActors: ForActors,
  ): ForHttp | Promise<ForHttp>;
}

/** Infers the flags' names, and the type of each function's result. */
export function defineOptions<
  Name extends string,
  Flag extends string,
  Options,
  ForActors = never,
  ForHttp = never,
>(
  options: ModuleOptions<Name, Flag, Options, ForActors, ForHttp>,
): ModuleOptions<Name, Flag, Options, ForActors, ForHttp> {
  return options;
}

type Stage = 'parse' | 'forActors' | 'forHttp';

type ResultOf<Module extends ModuleOptions, At extends Stage> = Awaited<
  ReturnType<NonNullable<Module[At]>>
>;

/** The results of one function, by name, of those modules that declare it. */
export type ResultsOf<Module extends ModuleOptions, At extends Stage> = {
  readonly [One in Module as [ResultOf<One, At>] extends [never] ? never : One['name']]: ResultOf<
    One,
    At
  >;
};

type FlagOf<Module extends ModuleOptions> = Module['flags'][number];
type ByName = Readonly<Record<string, unknown>>;

/** Runs each function of the declarations in their order, and gives each only its own values. */
export class ModuleOptionsList<Module extends ModuleOptions> {
  readonly flags: readonly FlagOf<Module>[];

  /** Throws if two declarations share a name, because one would get the other's settings. */
  constructor(readonly modules: readonly Module[]) {
    const names = modules.map(({ name }) => name);
    const repeated = names.find((name, index) => names.indexOf(name) !== index);
    if (repeated !== undefined) throw new RangeError(`Two modules' options are named ${repeated}.`);
    this.flags = modules.flatMap(({ flags }) => flags);
  }

  parse(
    given: GivenOptions<FlagOf<Module>['name'] | 'public-url'>,
    server: ServerBasics,
  ): ResultsOf<Module, 'parse'> {
    const entries = this.modules.map((module) => [module.name, module.parse(given, server)]);
    return Object.fromEntries(entries);
  }

  paths(options: ResultsOf<Module, 'parse'>): (string | null)[] {
    return this.modules.flatMap((module) => module.paths?.(valueFor(options, module)) ?? []);
  }

  async loadForActors(
    options: ResultsOf<Module, 'parse'>,
    startup: EarlyStartup,
  ): Promise<ResultsOf<Module, 'forActors'>> {
    const settings: Record<string, unknown> = {};
    for (const module of this.modules) {
      if (module.forActors === undefined) continue;
      settings[module.name] = await module.forActors(valueFor(options, module), startup);
    }
    return settings as ResultsOf<Module, 'forActors'>;
  }

  leases(settings: ResultsOf<Module, 'forActors'>): string[] {
    return this.modules.flatMap((module) => module.leases?.(valueFor(settings, module)) ?? []);
  }

  async loadForHttp(
    options: ResultsOf<Module, 'parse'>,
    startup: LateStartup,
    forActors: ResultsOf<Module, 'forActors'>,
  ): Promise<ResultsOf<Module, 'forHttp'>> {
    const settings: Record<string, unknown> = {};
    for (const module of this.modules) {
      if (module.forHttp === undefined) continue;
      const moduleOptions = valueFor(options, module);
      settings[module.name] = await module.forHttp(
        moduleOptions,
        startup,
        valueFor(forActors, module),
      );
    }
    return settings as ResultsOf<Module, 'forHttp'>;
  }
}

function valueFor(results: object, { name }: ModuleOptions): unknown {
  return (results as ByName)[name];
}
