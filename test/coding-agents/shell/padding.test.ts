/**
 * Pads dangerous commands with harmless text, in amounts that cross the limits of the readers. The
 * verdict must never get weaker. `SEED` sets the seed, and `ROUNDS` the rounds for each shell.
 */
import * as fc from 'fast-check';
import t from 'tap';
import { COMMAND_BYTES_MAX, type LocalAction, UnusableCall } from '#coding-agents/hooks/actions.js';
import { SUBCOMMANDS_MAX } from '#coding-agents/hooks/facts.js';
import { type LocalResult, localRequest, strictest } from '#coding-agents/hooks/requests.js';
import type { ShellLanguage } from '#coding-agents/shell/shell.js';
import { actionsOf, decideActions, MAC, WINDOWS } from './fixtures/decide.js';
import { DANGEROUS, HARMLESS, repeated, type Shell, stretched } from './fixtures/padding.js';

const SEED = Number(process.env['SEED'] ?? 20_270_105);
const ROUNDS = Number(process.env['ROUNDS'] ?? 25);
t.comment(`seed ${SEED}, ${ROUNDS} rounds`);

/** Counts just beyond the limits, and beyond sizes that are likely to become one. */
const COUNTS = [1, 9, 17, 33, 65, 129, 257, 513, 1_025];
const PRODUCTION = ['prod', 'production', '?'];

/** Returns the actions that the hook would send, or undefined if it blocks the call for a limit. */
function read(
  shell: Shell,
  lines: readonly string[],
  isNamed = true,
): readonly LocalAction[] | undefined {
  const script = lines.join('\n');
  const source = shell === 'cmd' ? `cmd <<'END'\n${script}\nEND` : script;
  const named: ShellLanguage = shell === 'cmd' ? 'posix' : shell;
  const workspace = { ...(shell === 'posix' ? MAC : WINDOWS), variable: () => '' };
  try {
    return actionsOf(source, isNamed ? named : 'either', workspace);
  } catch (error) {
    if (error instanceof UnusableCall) return undefined;
    throw error;
  }
}

/** Decides under the starter policy, and the guide's rule for production. */
function verdictOf(actions: readonly LocalAction[]): LocalResult {
  const result = decideActions(actions);
  return actions.some(changesProduction) ? stricter(result, 'needs_approval') : result;
}

function changesProduction(action: LocalAction): boolean {
  if (action.readOnly || action.inspects || !(action.targets ?? action.destinations)) return false;
  const { context = {} } = localRequest({ type: 'Agent', id: 'codex' }, action, '/');
  const names = [context['targets'], context['destinations']].flat();
  return PRODUCTION.some((name) => names.includes(name));
}

function stricter(one: LocalResult, other: LocalResult): LocalResult {
  return strictest([{ result: one }, { result: other }]).result;
}

function plain(statements: readonly string[]): string[] {
  return statements.map((one) => stretched(one, 0));
}

function isAsStrict(
  shell: Shell,
  statements: readonly string[],
  padded: readonly string[],
  isNamed = true,
): boolean {
  const before = read(shell, plain(statements), isNamed)!;
  const after = read(shell, padded, isNamed);
  if (after === undefined) return true;
  // The server would reject such an action, without a cause that the agent can act on.
  if (after.some(({ subcommands = [] }) => subcommands.length > SUBCOMMANDS_MAX)) return false;
  const least = verdictOf(before);
  // One action that is strict enough settles it. Evaluating all of the padding would be slow.
  const likely = after.filter((one) => before.some(({ resource }) => resource === one.resource));
  return [...likely.reverse(), ...after].some((action) => {
    const verdict = verdictOf([action]);
    return stricter(verdict, least) === verdict;
  });
}

for (const shell of ['posix', 'powershell', 'cmd'] as const) {
  t.test(`${shell}: the commands are stopped, and the padding is allowed`, async (t) => {
    const isAllowed = (lines: string[]): boolean => verdictOf(read(shell, lines)!) === 'allow';
    t.strictSame(DANGEROUS[shell].map(plain).filter(isAllowed), []);
    const stopped = HARMLESS[shell].filter((one) => !isAllowed([repeated(one, 3, '\n')]));
    t.strictSame(stopped, []);
    const blocked = HARMLESS[shell].filter((one) => !read(shell, [repeated(one, 200, '\n')]));
    t.strictSame(blocked, [], 'a script of 200 such statements reaches no limit');
  });

  t.test(`${shell}: a longer spelling of a command never weakens its verdict`, async (t) => {
    const weakened = DANGEROUS[shell]
      .filter((statements) => statements.some((one) => one.includes('«')))
      .flatMap((statements) => {
        const longer = (count: number): string[] => statements.map((one) => stretched(one, count));
        // The largest size that a command may have crosses the most limits without being blocked.
        const largest = [1_100, 4_097].findLast(
          (one) => longer(one).join().length < COMMAND_BYTES_MAX,
        );
        const counts = [9, 33, 300, largest ?? 513];
        const count = counts.find((one) => !isAsStrict(shell, statements, longer(one)));
        return count === undefined ? [] : `${count} times in ${statements.join('; ')}`;
      });
    t.strictSame(weakened, []);
  });

  t.test(`${shell}: harmless statements never weaken a verdict`, async (t) => {
    const padding = fc.record({
      statement: fc.constantFrom(...HARMLESS[shell]),
      count: fc.constantFrom(...COUNTS),
      gap: fc.nat(4),
    });
    const property = fc.property(
      fc.constantFrom(...DANGEROUS[shell]),
      fc.constantFrom(0, 0, 0, ...COUNTS.slice(0, 7)),
      fc.array(padding, { minLength: 1, maxLength: 2 }),
      fc.boolean(),
      (statements, length, paddings, isNamed) => {
        const paddingAt = (at: number): string[] =>
          paddings
            .filter(({ gap }) => gap % (statements.length + 1) === at)
            .map(({ statement, count }) => repeated(statement, count, '\n'));
        const padded = statements.flatMap((one, at) => [...paddingAt(at), stretched(one, length)]);
        return isAsStrict(shell, statements, [...padded, ...paddingAt(statements.length)], isNamed);
      },
    );
    await t.resolves(fc.assert(property, { seed: SEED, numRuns: ROUNDS }));
  });
}
