/** Compares the command lines of two versions of a program. */
import { Command, type Option } from 'commander';
import { runInProcess } from '#test/fixtures/programs/run-in-process.js';

export type Program = Parameters<typeof runInProcess>[0];

/**
 * Starts a program, and takes its declared commands instead of letting it run one. An earlier
 * release has its own copy of the class.
 */
export async function commandsOf(program: Program, { prototype } = Command): Promise<Command> {
  const { parseAsync } = prototype;
  let declared: Command | undefined;
  prototype.parseAsync = async function (this: Command) {
    declared = this;
    return this;
  };
  try {
    await runInProcess(program, []);
  } finally {
    prototype.parseAsync = parseAsync;
  }
  if (declared === undefined) throw new Error('The program parsed no command line.');
  return declared;
}

/** The changes that would break a command line which works with `released`. */
export function commandBreaks(
  released: Command,
  current: Command,
  path = released.name(),
): string[] {
  const subcommands = released.commands.flatMap((before) =>
    namesOf(before).flatMap((name) => {
      const now = current.commands.find((one) => namesOf(one).includes(name));
      return now ? commandBreaks(before, now, `${path} ${name}`) : `${path} ${name} is gone`;
    }),
  );
  const own = [...optionBreaks(released, current), ...argumentBreaks(released, current)];
  return [...own.map((text) => `${path} ${text}`), ...subcommands];
}

function namesOf(command: Command): string[] {
  return [command.name(), ...command.aliases()];
}

function flagsOf({ long, short }: Option): string[] {
  return [long, short].filter((flag) => flag !== undefined);
}

function optionBreaks(released: Command, current: Command): string[] {
  return released.options.flatMap((before) =>
    flagsOf(before).flatMap((flag) => {
      const now = current.options.find((one) => flagsOf(one).includes(flag));
      if (now === undefined) return `${flag} is gone`;
      if (now.required && !before.required) return `${flag} now needs a value`;
      if (now.isBoolean() && !before.isBoolean()) return `${flag} no longer takes a value`;
      return [];
    }),
  );
}

function argumentBreaks(released: Command, current: Command): string[] {
  const before = released.registeredArguments;
  const now = current.registeredArguments;
  const gone = now.at(-1)?.variadic ? [] : before.slice(now.length);
  const required = now.filter((one, at) => one.required && !before[at]?.required);
  return [
    ...gone.map((one) => `<${one.name()}> is gone`),
    ...required.map((one) => `<${one.name()}> is now required`),
  ];
}
