/** What the audit log and the activity log keep of a hook call. Policies never see this form. */

import type { JsonObject } from '#audit/format/canonical-json.js';
import {
  MaskedCommand,
  type MaskedText,
  maskedText,
  type TextMasking,
} from '#audit/masking/commands/masked-command.js';
import { premasked } from '#audit/masking/walk.js';
import { TARGETS, UNKNOWN } from '#coding-agents/hooks/facts.js';
import { namesAndWords } from '#coding-agents/targets/names.js';
import type { NormalizedDecide } from '../contract.js';
import type { RecordedData } from '../exact-request.js';
import { ArgumentMasking } from '../masked-arguments.js';

/** As in a request's entity ID. */
const ID_LENGTH_MAX = 256;
const SHORT_OPTIONS = /(?<=^| )-[A-Za-z]+/g;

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
    return [...new Set(ids)].map((id) => this.name(id));
  }

  /** Such as `kubeContext=prod`, masked and without duplicates. */
  targets(): string[] {
    const all = this.input.hook?.requests.flatMap(({ context = {} }) => {
      const selected = TARGETS.flatMap((target) => {
        const name = context[target];
        if (typeof name !== 'string' || name === '') return [];
        return `${target}=${name === UNKNOWN ? name : this.word(name)}`;
      });
      const exact = TARGETS.map((target) => context[target]).filter(
        (one) => typeof one === 'string',
      );
      const shown = namesAndWords(exact, Infinity);
      const others = this.targetNames(context).flatMap(([name, masked]) =>
        shown.includes(name) ? [] : masked,
      );
      return others.length === 0 ? selected : [...selected, `targets=${others.join(',')}`];
    });
    return [...new Set(all)];
  }

  /** Whether one of the call's actions has a target that the recorded one lacks. */
  get hasOtherTargets(): boolean {
    const { request, hook } = this.input;
    if (hook === undefined || hook.requests.length < 2) return false;
    const recorded = new Set(namesIn(request.context));
    return hook.requests.some(
      ({ context }) =>
        TARGETS.some((name) => context?.[name] && context[name] !== request.context?.[name]) ||
        namesIn(context).some((name) => !recorded.has(name)),
    );
  }

  get resourceId(): string {
    const { resource, context } = this.input.request;
    const path = context?.['path'];
    if (resource.type !== 'File' || typeof path !== 'string') {
      return premasked(resource.id, this.name(resource.id));
    }
    // The ID of a long path is shortened, which can cut a secret in two.
    const { masked } = this.path(path);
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
      ...(typeof path === 'string' && this.paths(context, this.path(path))),
      ...(declared !== undefined && { arguments: values.value(declared) }),
    };
    return {
      context: { ...context, ...fields },
      arguments: values.value(all) as JsonObject | null,
    };
  }

  /** The hook can mistake a secret for a program, as in `npx --token …`. */
  private name(id: string): string {
    return this.shell.source.part(id) ?? maskedText(id, this.masking).masked;
  }

  private commandFacts({ subcommands, branch }: JsonObject, command: MaskedText): JsonObject {
    const masked = (text: string): string => {
      const words = text.split(' ').map((word) => command.part(word) ?? this.name(word));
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
      return [[target, premasked(name, this.word(name))]];
    });
    const masked = (text: string): string => {
      const name = /^(\w+)=\?$/.exec(text)?.[1];
      return premasked(text, name ? `${this.name(name)}=${UNKNOWN}` : this.word(text));
    };
    return {
      ...Object.fromEntries(targets),
      ...('targets' in context && {
        targets: this.targetNames(context).map(([name, masked]) => premasked(name, masked)),
      }),
      ...(Array.isArray(variables) && { variables: (variables as string[]).map(masked) }),
    };
  }

  /**
   * The fact `targets`, with each entry's masked form. A secret is no longer recognizable in lower
   * case and in pieces, so an entry is left out if the command has it only in a masked part.
   */
  private targetNames({ targets }: JsonObject): [name: string, masked: string][] {
    if (!Array.isArray(targets)) return [];
    const original = this.shell.source.original.toLowerCase();
    const masked = this.shell.source.masked.toLowerCase();
    return (targets as string[])
      .filter((name) => original === masked || masked.includes(name) || !original.includes(name))
      .map((name) => [name, name === UNKNOWN ? name : this.word(name)]);
  }

  /** Masks a text as an argument of one of the call's commands. */
  private word(text: string): string {
    const program = 'env ';
    const command = this.shell.simpleCommand(program + text);
    return command.slice([program.length, command.original.length]);
  }

  /** The relative forms of a path end like it, and are masked as that end is. */
  private paths({ homePath, projectPath }: JsonObject, path: MaskedText): JsonObject {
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

  private path(path: string): MaskedText {
    return this.shell.path(path, String(this.input.request.context?.['directory']));
  }
}

function namesIn({ targets }: JsonObject = {}): string[] {
  return Array.isArray(targets) ? (targets as string[]) : [];
}

function fieldOf({ original, masked }: MaskedText): string {
  return premasked(original, masked);
}

/** `args` also has each letter of `-pSecret` as an option. Those of a secret are dropped. */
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
