/**
 * The steps of a company's life. A step is a list of words, such as `kill bob`. Each kind states
 * when it is possible, what it means in the model, and what the operator does.
 */
import type { Company } from './company.js';
import { fillDisk, freeDisk, loseArchiveVolume } from './mishaps.js';
import { type Model, USERS, userOf } from './model.js';
import { backUp, importToPostgres, restore } from './recovery.js';

export type Step = readonly [kind: string, ...words: string[]];

export interface StepKind {
  /** The word lists that can follow the kind now. */
  choices(model: Model): readonly (readonly string[])[];
  /** Only steps that take access away, and a restart, have to work on a full disk. */
  readonly worksOnFullDisk?: true;
  /** Runs before `apply`, so the company sees the model as it was before the step. */
  run(company: Company, ...words: string[]): Promise<unknown>;
  apply?(model: Model, ...words: string[]): unknown;
}

const ALWAYS = () => [[]];
const REASON = ['--reason', 'A step of the test.'];
/** With few of each, steps often concern the same one. */
const SLOTS = [1, 2, 3];

const each = (names: Iterable<string>): string[][] => [...names].map((name) => [name]);

function validIn(collection: ReadonlyMap<string, string>): string[] {
  return [...collection].filter(([, standing]) => standing === 'valid').map(([name]) => name);
}

function newNames(users: string[], noun: string, taken: ReadonlyMap<string, unknown>): string[] {
  const names = users.flatMap((user) => SLOTS.map((slot) => `${user}-${noun}-${slot}`));
  return names.filter((name) => !taken.has(name));
}

const activeUsers = (model: Model): string[] => USERS.filter((user) => model.isActive(user));

function killTarget(company: Company, name: string): string[] {
  return USERS.includes(name) ? ['user', name] : ['device', company.laptops.get(name)!.id];
}

/** What survives, and which audit log the operator names. `old-export` ends at the backup. */
function restoreWays({ isOnPostgres, hasSink }: Model): string[][] {
  const logs = hasSink ? ['export', 'sink'] : ['export'];
  if (isOnPostgres) return logs.map((log) => ['database', log]);
  return [
    ...['no-log', 'old-export', ...logs].map((log) => ['in-place', log]),
    ...['no-log', ...logs].map((log) => ['on-new-disk', log]),
    ['interrupted', 'no-log'],
  ];
}

/** The first step of every life, and no later one. */
export const INIT: StepKind = {
  choices: () => [[], ['sink'], ['archive-volume'], ['sink', 'archive-volume']],
  run: (company, ...words) => company.init(words),
  apply: (model, ...words) => {
    model.hasSink = words.includes('sink');
    model.hasArchiveVolume = words.includes('archive-volume');
  },
};

export const STEPS = {
  enroll: {
    choices: (model) => each(newNames(activeUsers(model), 'laptop', model.laptops)),
    run: (company, name) => company.enroll(name),
    apply: (model, name) => model.laptops.set(name, 'valid'),
  },
  'revoke-laptop': {
    choices: (model) => each(validIn(model.laptops)),
    worksOnFullDisk: true,
    run: (company, name) =>
      company.halo('devices', 'revoke', company.laptops.get(name)!.id, ...REASON),
    apply: (model, name) => model.laptops.set(name, 'revoked'),
  },
  'create-key': {
    choices: (model) => each(newNames(activeUsers(model), 'key', model.keys)),
    run: async (company, name) =>
      company.keys.set(name, await company.halo('key', 'create', userOf(name), '--name', name)),
    apply: (model, name) => model.keys.set(name, 'valid'),
  },
  'revoke-key': {
    choices: (model) => each(validIn(model.keys)),
    worksOnFullDisk: true,
    run: (company, name) => company.halo('key', 'revoke', company.keys.get(name)!.id),
    apply: (model, name) => model.keys.set(name, 'revoked'),
  },
  kill: {
    choices: ({ laptops, killed }) =>
      each([...USERS, ...validIn(laptops)].filter((name) => !killed.has(name))),
    worksOnFullDisk: true,
    run: (company, name) => company.halo('kill', ...killTarget(company, name), '--yes', ...REASON),
    apply: (model, name) => model.killed.add(name),
  },
  lift: {
    choices: (model) => each(model.killed),
    run: (company, name) => company.halo('lift', ...killTarget(company, name)),
    apply: (model, name) => model.killed.delete(name),
  },
  limit: {
    choices: () => USERS.flatMap((user) => ['0', '20', '500'].map((dollars) => [user, dollars])),
    run: (company, user, dollars) =>
      company.halo('budget', 'limit', 'spend', user, `$${dollars}`, ...REASON),
    apply: (model, user, dollars) => model.limits.set(user, Number(dollars)),
  },
  'withdraw-limit': {
    choices: (model) => each(model.limits.keys()),
    run: (company, user) => company.halo('budget', 'limit', 'spend', user, '--remove'),
    apply: (model, user) => model.limits.delete(user),
  },
  deprovision: {
    choices: (model) => each(USERS.filter((user) => !model.deprovisioned.has(user))),
    worksOnFullDisk: true,
    run: (company, user) => company.halo('user', 'deprovision', user, ...REASON),
    apply: (model, user) => model.deprovision(user),
  },
  reinstate: {
    choices: (model) => each(model.deprovisioned),
    run: (company, user) => company.halo('user', 'reinstate', user, ...REASON),
    apply: (model, user) => model.deprovisioned.delete(user),
  },
  'run-command': {
    choices: (model) =>
      [...model.laptops.keys()]
        .filter((laptop) => model.isLaptopWorking(laptop))
        .flatMap((laptop) =>
          newNames([userOf(laptop)], 'command', model.commands).map((name) => [name, laptop]),
        ),
    run: (company, name, laptop) => company.runCommand(laptop, `echo ${name}`),
    apply: (model, name) => model.commands.set(name, 'valid'),
  },
  erase: {
    choices: (model) => each(new Set(validIn(model.commands).map(userOf))),
    run: (company, user) => company.halo('command', 'erase', '--user', user, ...REASON),
    apply: (model, user) => model.erase(user),
  },
  archive: {
    choices: (model) => (model.isArchiving ? [[]] : [[], ['continuously']]),
    run: (company, how) => company.archive(how === 'continuously'),
    apply: (model, how) => model.archive(how === 'continuously'),
  },
  'lose-archive-volume': {
    choices: (model) => (model.hasArchives && model.hasArchiveVolume ? [[]] : []),
    run: loseArchiveVolume,
    apply: (model) => model.archive(false),
  },
  'rotate-key': {
    choices: ALWAYS,
    run: (company) => company.rotateSigningKey(),
    apply: (model) => Object.assign(model, { keyNumber: model.keyNumber + 1 }),
  },
  'back-up': {
    choices: ({ backups, isOnPostgres }) =>
      each(newNames([isOnPostgres ? 'database' : 'files'], 'backup', backups)),
    run: backUp,
    apply: (model, name) => model.backUp(name),
  },
  restore: {
    choices: (model) =>
      [...model.backups.keys()].flatMap((name) => restoreWays(model).map((way) => [name, ...way])),
    run: restore,
    apply: (model, name) => model.restore(name),
  },
  'fill-disk': {
    choices: (model) => (model.isOnPostgres ? [] : [[], ['with-runaway']]),
    run: (company, how) => fillDisk(company, how === 'with-runaway'),
    apply: (model) => Object.assign(model, { isDiskFull: true }),
  },
  'free-disk': {
    choices: (model) => (model.isDiskFull ? [[]] : []),
    worksOnFullDisk: true,
    run: freeDisk,
    apply: (model) => Object.assign(model, { isDiskFull: false }),
  },
  crash: {
    choices: ALWAYS,
    worksOnFullDisk: true,
    run: (company) => company.restart('SIGKILL'),
  },
  import: {
    choices: (model) => (model.isOnPostgres ? [] : [[]]),
    run: importToPostgres,
    apply: (model) => model.moveToPostgres(),
  },
} as const satisfies Record<string, StepKind>;

export type KindName = keyof typeof STEPS;

export function kindOf([name]: Step): StepKind {
  const kind: StepKind | undefined = name === 'init' ? INIT : STEPS[name as KindName];
  if (kind === undefined) throw new Error(`There is no step named ${name}.`);
  return kind;
}

export function possibleSteps(name: string, model: Model): Step[] {
  const kind = kindOf([name]);
  if (model.isDiskFull && !kind.worksOnFullDisk) return [];
  return kind.choices(model).map((words) => [name, ...words]);
}

export function applyStep(model: Model, step: Step): void {
  kindOf(step).apply?.(model, ...step.slice(1));
}

export function textOf(steps: readonly Step[]): string {
  return steps.map((step) => step.join(' ')).join('; ');
}

export function parseSteps(text: string): Step[] {
  return text.split(';').map((step) => step.trim().split(/\s+/) as [string, ...string[]]);
}
