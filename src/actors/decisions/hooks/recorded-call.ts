/**
 * Masks the secrets in a hook call for the audit log and the activity log. Policies never see this
 * form.
 *
 * A call's context repeats parts of its command, such as arguments, paths and targets. A secret may
 * be recognizable only in the whole command, so the command is masked first, and each field is then
 * masked as the part of it that the field came from.
 *
 * For example, in `--password hunter2` the word `hunter2` looks harmless alone. A "fact" is a
 * field of the context, and a "target" is what a command acts on, such as a cluster or a host.
 * `premasked` marks a value so that the audit log does not mask it a second time.
 */

import type { JsonObject } from '#audit/format/canonical-json.js';
import {
  MaskedCommand,
  type MaskedText,
  maskedText,
  type TextMasking,
} from '#audit/masking/commands/masked-command.js';
import { premasked } from '#audit/masking/walk.js';
import { DESTINATION_KIND, exactTargetsIn, TARGETS, UNKNOWN } from '#coding-agents/hooks/facts.js';
import { namesAndWords } from '#coding-agents/targets/names.js';
import type { NormalizedDecide } from '../contract.js';
import type { RecordedData } from '../exact-request.js';
import { ArgumentMasking } from '../masked-arguments.js';

/** The longest resource ID, as in a request. */
const ID_LENGTH_MAX = 256;
const SHORT_OPTIONS = /(?<=^| )-[A-Za-z]+/g;

/**
 * The masked views of one hook call: its command, its resource names, its targets and its context.
 */
export class RecordedHookCall {
  /** The masked source, if the call runs a shell. */
  readonly command: string | undefined;
  private readonly shell: MaskedCommand;

  constructor(
    private readonly input: NormalizedDecide,
    private readonly masking: TextMasking,
  ) {
    const source = input.request.action === 'tool:call' ? undefined : input.arguments?.['command'];
    this.shell = new MaskedCommand(typeof source === 'string' ? source : '', masking);
    this.command = typeof source === 'string' ? this.shell.source.masked : undefined;
  }

  /** The masked IDs of the call's resources of these types, without duplicates. */
  names(...types: readonly string[]): string[] {
    const resources = this.input.hook?.requests.map(({ resource }) => resource) ?? [];
    const ids = resources.flatMap(({ type, id }) => (types.includes(type) ? id : []));
    return [...new Set(ids)].map((id) => this.maskedName(id));
  }

  /** Returns targets such as `kubeContext=prod` and `host=db`, masked and without duplicates. */
  exactTargets(): string[] {
    const all = this.input.hook?.requests.flatMap(({ context = {} }) =>
      this.maskedTargetsIn(context),
    );
    return [...new Set(all)];
  }

  /** Like `exactTargets`, with the other names in the fact `targets`, which can be operands. */
  targets(): string[] {
    const all = this.input.hook?.requests.flatMap(({ context = {} }) => {
      const exact = exactTargetsIn(context).map((one) => one.replace(DESTINATION_KIND, ''));
      const shown = namesAndWords(exact, Infinity);
      const others = this.targetNames(namesIn(context)).flatMap(([name, masked]) =>
        shown.includes(name) ? [] : masked,
      );
      const selected = this.maskedTargetsIn(context);
      return others.length === 0 ? selected : [...selected, `targets=${others.join(',')}`];
    });
    return [...new Set(all)];
  }

  /** Whether one of the call's actions has a target that the recorded one lacks. */
  get hasOtherTargets(): boolean {
    const { request, hook } = this.input;
    if (hook === undefined || hook.requests.length < 2) return false;
    const allIn = (context: JsonObject = {}) => [...exactTargetsIn(context), ...namesIn(context)];
    const recorded = new Set(allIn(request.context));
    return hook.requests.some(({ context }) => allIn(context).some((name) => !recorded.has(name)));
  }

  get resourceId(): string {
    const { resource, context } = this.input.request;
    const path = context?.['path'];
    if (resource.type !== 'File' || typeof path !== 'string') {
      return premasked(resource.id, this.maskedName(resource.id));
    }
    // The ID of a long path is shortened, which can cut a secret in two.
    const { masked } = this.maskedPath(path);
    return premasked(resource.id, masked === path ? resource.id : masked.slice(0, ID_LENGTH_MAX));
  }

  /** `data` with every field masked that repeats a part of the call. */
  masked({ context, arguments: all }: RecordedData): RecordedData {
    const { command, args, path, arguments: declared } = context;
    const simple = typeof command === 'string' ? this.shell.simpleCommand(command) : undefined;
    const values = new ArgumentMasking(this.masking, this.shell);
    const fields = {
      ...(simple && { command: fieldOf(simple) }),
      ...(simple && Array.isArray(args) && { args: maskedArguments(args as string[], simple) }),
      ...(simple && this.commandFacts(context, simple)),
      ...(simple && this.targetFacts(context)),
      ...(typeof path === 'string' && this.maskedPathFacts(context, this.maskedPath(path))),
      ...(declared !== undefined && { arguments: values.value(declared) }),
    };
    return {
      context: { ...context, ...fields },
      arguments: values.value(all) as JsonObject | null,
    };
  }

  /** Masks an ID. The hook can mistake a secret for a program, as in `npx --token …`. */
  private maskedName(id: string): string {
    return this.shell.source.part(id) ?? maskedText(id, this.masking).masked;
  }

  private commandFacts({ subcommands, branch }: JsonObject, command: MaskedText): JsonObject {
    const masked = (text: string): string => {
      const words = text.split(' ').map((word) => command.part(word) ?? this.maskedName(word));
      return premasked(text, words.join(' '));
    };
    return {
      ...(Array.isArray(subcommands) && { subcommands: (subcommands as string[]).map(masked) }),
      ...(typeof branch === 'string' && branch !== '' && { branch: masked(branch) }),
    };
  }

  private targetFacts(context: JsonObject): JsonObject {
    const { variables } = context;
    const targets = TARGETS.flatMap((target) => {
      const name = context[target];
      if (typeof name !== 'string' || name === UNKNOWN) return [];
      return [[target, premasked(name, this.maskedWord(name))]];
    });
    const masked = (text: string): string => {
      const name = /^(\w+)=\?$/.exec(text)?.[1];
      return premasked(text, name ? `${this.maskedName(name)}=${UNKNOWN}` : this.maskedWord(text));
    };
    const lists = ['targets', 'destinations']
      .filter((fact) => fact in context)
      .map((fact) => [
        fact,
        this.targetNames(namesIn(context, fact)).map((pair) => premasked(...pair)),
      ]);
    return {
      ...Object.fromEntries(targets),
      ...Object.fromEntries(lists),
      ...(Array.isArray(variables) && { variables: (variables as string[]).map(masked) }),
    };
  }

  private maskedTargetsIn(context: JsonObject): string[] {
    return this.targetNames(exactTargetsIn(context)).map(([, masked]) => masked);
  }

  /**
   * Targets or destinations, each with its masked form. A secret is no longer recognizable in lower
   * case and in pieces, so an entry is left out if the command has it only in a masked part.
   */
  private targetNames(entries: readonly string[]): [entry: string, masked: string][] {
    if (entries.length === 0) return [];
    const original = this.shell.source.original.toLowerCase();
    const masked = this.shell.source.masked.toLowerCase();
    return entries.flatMap((entry): [string, string][] => {
      const [kind = ''] = DESTINATION_KIND.exec(entry) ?? [];
      const name = entry.slice(kind.length);
      if (name === UNKNOWN) return [[entry, entry]];
      const lower = name.toLowerCase();
      const isHidden = original !== masked && original.includes(lower) && !masked.includes(lower);
      return isHidden ? [] : [[entry, kind + this.maskedWord(name)]];
    });
  }

  /** Masks a text as an argument of one of the call's commands. */
  private maskedWord(text: string): string {
    const program = 'env ';
    const command = this.shell.simpleCommand(program + text);
    return command.slice([program.length, command.original.length]);
  }

  /** Masks a path and its relative forms. They end like the path, and are masked as that end is. */
  private maskedPathFacts({ homePath, projectPath }: JsonObject, path: MaskedText): JsonObject {
    const masked = (text: string, start: string): string => {
      const rest = text.slice(start.length);
      const shown = path.ending(rest) ?? this.shell.path(rest, '').masked;
      return premasked(text, start + shown);
    };
    return {
      path: fieldOf(path),
      ...(typeof homePath === 'string' && homePath !== '' && { homePath: masked(homePath, '~') }),
      ...(typeof projectPath === 'string' && { projectPath: masked(projectPath, '') }),
    };
  }

  private maskedPath(path: string): MaskedText {
    return this.shell.path(path, String(this.input.request.context?.['directory']));
  }
}

function namesIn(context: JsonObject, fact = 'targets'): string[] {
  const names = context[fact];
  return Array.isArray(names) ? (names as string[]) : [];
}

function fieldOf({ original, masked }: MaskedText): string {
  return premasked(original, masked);
}

/**
 * Masks the fact `args`. That list also splits short options, so `-pSecret` adds `-p`, `-S`, `-e`
 * and so on, which would spell out the secret. Letters that masking removed are therefore dropped.
 */
function maskedArguments(args: readonly string[], command: MaskedText): string[] {
  const lettersIn = (text: string) => new Set(text.match(SHORT_OPTIONS)?.join(''));
  const before = lettersIn(command.original);
  const after = lettersIn(command.masked);
  const shown = new Map<string, string>();
  for (const arg of args) {
    const letter = /^-([A-Za-z])$/.exec(arg)?.[1] ?? '';
    if (before.has(letter) && !after.has(letter)) continue;
    const masked = after.has(letter) ? arg : command.part(arg);
    shown.set(masked ?? arg, masked === undefined ? arg : premasked(arg, masked));
  }
  return [...shown.values()];
}
