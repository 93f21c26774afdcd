/** The contracts of all actors, and their placement on threads. */

import { type ActorFacts, isWriteOf } from '#runtime/actors/contract.js';
import { MODULES, type ModuleName } from './modules.js';

const ACTORS = MODULES.map(({ contract }) => contract);

export const ACTOR_NAMES: readonly string[] = ACTORS.map(({ name }) => name);

export type ActorName = ModuleName;

const BY_NAME = new Map<string, (typeof ACTORS)[number]>(ACTORS.map((one) => [one.name, one]));

export function knownActor(name: string): ActorName {
  const found = BY_NAME.get(name);
  if (found === undefined) throw new RangeError(`Unknown actor ${name}.`);
  return found.name;
}

/** Whether a call changes state, which determines its deadline and how its failure is reported. */
export function isActorWrite(actor: string, kind: string): boolean {
  const found = BY_NAME.get(actor);
  if (found === undefined) return false;
  return isWriteOf(found)(kind);
}

/** The most actor threads. Additional ones would host no actor. */
export const ACTOR_THREADS_MAX = Math.max(...ACTORS.map(({ facts }) => facts.threadIndex)) + 1;

/** Returns the actors of each thread, by the `threadIndex` in their contracts. */
export function placeActors(threads: number): readonly (readonly string[])[] {
  const count = Math.max(1, Math.min(threads, ACTOR_THREADS_MAX));
  const placed = Array.from({ length: count }, (): string[] => []);
  for (const { name, facts } of ACTORS) placed[facts.threadIndex % count]?.push(name);
  return placed;
}

/** The stream whose LISTEN/NOTIFY notifications the actor receives, if any. */
export function notifiedStreamOf(actor: string): string | undefined {
  const facts: ActorFacts | undefined = BY_NAME.get(actor)?.facts;
  return facts?.hints;
}
