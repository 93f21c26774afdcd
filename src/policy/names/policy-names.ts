/**
 * Collects the names of agents, models, teams and the like that a policy directory defines or
 * refers to, so that `name-check.ts` can find the references that match nothing.
 */
import { observationsOf } from '../analysis/observations.js';
import { type EntityUid, entitiesIn, entityKey } from '../entity-uid.js';
import { type DeclaredEntity, HALOS_FILE } from '../files/halos-file.js';
import type { SourcePolicy } from '../validation/cedar-source.js';
import { lineAndColumnOf } from '../validation/issue.js';
import type {
  LocatedReference,
  Named,
  NameKind,
  NameReference,
  PolicyNames,
} from './references.js';

/** The most references that are kept, because the overview checks all of them on every run. */
const REFERENCES_MAX = 5_000;

const KINDS_BY_TYPE: ReadonlyMap<string, NameKind> = new Map([
  ['Agent', 'agent'],
  ['Model', 'model'],
  ['Provider', 'provider'],
  ['Mcp_Server', 'mcp-server'],
  ['Tool', 'tool'],
  ['Team', 'team'],
]);
const AGENT_PATHS = ['actor', 'parent'].map((name) => JSON.stringify(['context', 'agent', name]));

/** Adds the names in Cedar files and `halos.yaml`. Keeps a name's first reference in each file. */
export function policyNames(
  policies: readonly SourcePolicy[],
  entities: readonly DeclaredEntity[],
  inSettings: PolicyNames,
): PolicyNames {
  const references = new Map<string, LocatedReference>();
  const add = (
    one: NameReference,
    file: string,
    locate: () => { line: number; column: number },
  ) => {
    const key = JSON.stringify([file, one.kind, one.name]);
    if (references.has(key) || references.size >= REFERENCES_MAX) return;
    references.set(key, { ...one, file, ...locate() });
  };
  for (const one of inSettings.references) add(one, one.file, () => one);
  const declared = new Set([...entitiesIn(entities)].map(entityKey));
  for (const policy of policies) {
    const { file, offset } = policy;
    // Computed once: it takes time in proportion to the file.
    let location: ReturnType<typeof lineAndColumnOf> | undefined;
    const locate = () => {
      location ??= lineAndColumnOf(file.text, offset);
      return location;
    };
    for (const one of namesIn(policy, declared)) add(one, file.name, locate);
  }
  const defined = [...inSettings.defined];
  for (const { uid, place } of entities) {
    const named = namedBy(uid);
    if (named?.kind === 'agent') defined.push(named);
    else if (named) add({ ...named, usage: 'open' }, HALOS_FILE, () => place);
  }
  return { defined, references: [...references.values()] };
}

/**
 * Yields the names in a policy. Omits what `halos.yaml` declares: that is how an operator vouches
 * for a name.
 */
function* namesIn({ json }: SourcePolicy, declared: ReadonlySet<string>): Generator<Named> {
  for (const uid of entitiesIn(json)) {
    const named = namedBy(uid);
    if (named && !declared.has(entityKey(uid))) yield named;
  }
  for (const { path, literal } of observationsOf(json)) {
    if (typeof literal === 'string' && AGENT_PATHS.includes(path))
      yield { kind: 'agent', name: literal };
  }
}

export function namedBy({ type, id }: EntityUid): Named | undefined {
  const kind = KINDS_BY_TYPE.get(type.slice(type.lastIndexOf(':') + 1));
  return kind && { kind, name: id };
}
