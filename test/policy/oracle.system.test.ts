/**
 * Halos' batched decisions match those of the policy engine called directly with all declared
 * entities. `SEED` replays a run, `WORLDS` is the number of random policies, and each gets
 * `QUESTIONS` requests.
 */

import { createRequire } from 'node:module';
import { isDeepStrictEqual } from 'node:util';
import type * as CedarModule from '@cedar-policy/cedar-wasm/nodejs';
import t from 'tap';
import type { Json, JsonObject } from '#audit/format/canonical-json.js';
import type { EntityUid } from '#policy/entity-uid.js';
import { checkPolicy } from '#policy/validation/check-policy.js';
import type { PolicyFile } from '#policy/validation/issue.js';
import type { ReportedVerdict } from '#policy/verdict.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import {
  type DecidingReplicas,
  decisionCall,
  openDecidingReplicas,
} from '../fixtures/replicas/decision-replica.js';
import { Dice } from '../simulation/dice.js';
import { randomPolicy } from './fixtures/random-policies.js';
import { type Entity, RandomSchema } from './fixtures/random-schema.js';

const SEED = Number(process.env['SEED'] ?? Date.now() % 1_000_000);
const WORLDS = Number(process.env['WORLDS'] ?? 10);
const EXTRA_WORLDS_MAX = 50;
const QUESTIONS = 100;
const HOUR_MS = 3_600_000;
t.comment(`seed ${SEED}`);
keepAlive(t);

const cedar = createRequire(import.meta.url)('@cedar-policy/cedar-wasm/nodejs') as Cedar;
type Cedar = typeof CedarModule;

interface World {
  readonly schema: RandomSchema;
  readonly policies: readonly string[];
  readonly files: readonly PolicyFile[];
  readonly declared: readonly Entity[];
}

interface Question {
  readonly principal: EntityUid;
  readonly action: string;
  readonly resource: EntityUid;
  readonly attrs: JsonObject;
  readonly context: JsonObject;
}

/** A random world without the policies that fail schema validation. */
function randomWorld(dice: Dice): World {
  const schema = new RandomSchema(dice);
  const declared = schema.declared();
  const principals = declared.map(({ uid, attrs, parents }) => {
    return { ...randomSpelling(uid, dice), attrs: inCallerForm(attrs, dice), parents };
  });
  const others = [
    { name: 'schema.cedarschema', text: schema.text },
    { name: 'halos.yaml', text: JSON.stringify({ zone: 'Asia/Kolkata', principals }) },
  ];
  let policies = Array.from({ length: 12 }, (_, at) => randomPolicy(schema, dice, `p${at}`));
  for (;;) {
    const files = [...others, ...policies.map((text, at) => ({ name: `${at}.cedar`, text }))];
    const { issues } = checkPolicy(files);
    const wrong = new Set(
      issues.flatMap(({ severity, file }) => (severity === 'error' ? file : [])),
    );
    if (wrong.size === 0) return { schema, policies, files, declared };
    const left = policies.filter((_, at) => !wrong.has(`${at}.cedar`));
    if (left.length === policies.length)
      throw new Error(JSON.stringify([issues, others], undefined, 1));
    policies = left.length > 0 ? left : [randomPolicy(schema, dice, 'p')];
  }
}

function randomQuestion({ schema }: World, dice: Dice): Question {
  const kind = dice.pick(schema.kinds);
  const principal = schema.uid(kind.principal);
  const resource = schema.uid(kind.resource);
  const isOwn = isDeepStrictEqual(principal, resource);
  const attrs = isOwn || dice.chance(0.3) ? {} : schema.values(schema.fieldsOf(resource.type), 0.9);
  const context = schema.values(schema.actions.get(kind.action)?.context ?? {}, 1);
  return { principal, action: kind.action, resource, attrs, context };
}

/** Randomly gives a user a non-canonical spelling. */
function randomSpelling({ type, id }: EntityUid, dice: Dice): EntityUid {
  const isUser = type === 'User' && dice.chance(0.5);
  return { type, id: isUser ? dice.pick([` ${id}`, id.toUpperCase()]) : id };
}

/** Writes entities in either of the two forms that callers may use. */
function inCallerForm<Value extends Json>(value: Value, dice: Dice): Value;
function inCallerForm(value: Json, dice: Dice): Json {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((one) => inCallerForm(one, dice));
  const { __entity: uid } = value as { readonly __entity?: EntityUid };
  if (uid === undefined) {
    return Object.fromEntries(
      Object.entries(value).map(([name, one]) => [name, inCallerForm(one, dice)]),
    );
  }
  const supplied = { ...randomSpelling(uid, dice) };
  return dice.chance(0.5) ? supplied : { __entity: supplied };
}

/** Calls the engine directly, without a schema, so values carry their own types. */
class Direct {
  private readonly actions: readonly Entity[];

  constructor(private readonly world: World) {
    const ids = world.policies.map((text) => [/"(.+?)"/.exec(text)?.[1] ?? '', text]);
    const { type } = cedar.preparsePolicySet('world', { staticPolicies: Object.fromEntries(ids) });
    if (type === 'failure') throw new Error('The engine does not read the policies.');
    this.actions = [...world.schema.actions].map(([id, { groups }]) => {
      const parents = groups.map((group) => ({ type: 'Action', id: group }));
      return { uid: { type: 'Action', id }, attrs: {}, parents };
    });
  }

  /** `knows` selects the entities that the engine gets in addition to principal and resource. */
  verdict(question: Question, atMs: number, knows: (entity: Entity) => boolean): ReportedVerdict {
    const { principal, action, resource, attrs, context } = question;
    const { declared, schema, policies } = this.world;
    const parties = [principal, resource].map((uid) => {
      const known = declared.find((one) => isDeepStrictEqual(one.uid, uid));
      const supplied = uid === resource ? attrs : {};
      return { uid, parents: known?.parents ?? [], attrs: { ...supplied, ...known?.attrs } };
    });
    const isIncomplete = parties.some(({ uid, attrs: known }) =>
      Object.entries(schema.fieldsOf(uid.type)).some(
        ([name, { isRequired }]) => isRequired && !Object.hasOwn(known, name),
      ),
    );
    if (isIncomplete) return { decision: 'deny', reasons: ['request_invalid'] };
    const others = declared.filter(
      (one) => knows(one) && !parties.some(({ uid }) => isDeepStrictEqual(uid, one.uid)),
    );
    const isOne = isDeepStrictEqual(principal, resource);
    const hour = Math.floor(atMs / HOUR_MS + 5.5) % 24;
    const answer = cedar.statefulIsAuthorized({
      principal: { ...principal },
      action: { type: 'Action', id: action },
      resource: { ...resource },
      context: { ...context, ...('hour' in context ? { hour } : {}) } as Record<string, never>,
      entities: [...(isOne ? parties.slice(1) : parties), ...others, ...this.actions] as never,
      preparsedPolicySetId: 'world',
    });
    if (answer.type === 'failure') throw new Error(JSON.stringify(answer.errors));
    const { decision, diagnostics } = answer.response;
    const failed = diagnostics.errors.map(({ policyId }) => `evaluation_failed:${policyId}`);
    if (failed.length > 0) return { decision: 'deny', reasons: failed.sort() };
    const reasons = [...diagnostics.reason].sort();
    if (reasons.length === 0) return { decision, reasons: ['no_policy_permits'] };
    const needingApproval = reasons.filter((id) =>
      policies.some((text) => text.startsWith(`@id("${id}") @approval`)),
    );
    return needingApproval.length > 0
      ? { decision: 'needs_approval', reasons: needingApproval }
      : { decision, reasons };
  }
}

async function answers(
  { one }: DecidingReplicas,
  questions: readonly Question[],
  dice: Dice,
): Promise<ReportedVerdict[]> {
  const decided = questions.map(({ principal, action, resource, attrs, context }) => {
    const of = { ...randomSpelling(resource, dice), attrs: inCallerForm(attrs, dice) };
    const request = { principal: randomSpelling(principal, dice), action, resource: of };
    return one.decisions.decide(decisionCall({ ...request, context: inCallerForm(context, dice) }));
  });
  return (await Promise.all(decided)).map(({ decision, reasons }) => {
    return {
      decision,
      reasons: reasons.map((one) => one.replace(/^(request_invalid): .*/s, '$1')),
    };
  });
}

t.test('Halos decides like an engine that is given every entity', async (t) => {
  const dice = new Dice(SEED);
  const replicas = await openDecidingReplicas(t);
  const kinds = new Map<string, number>();
  let apart = 0;
  // With a rare seed, the first worlds lack a case that the end of this test requires.
  const lacksCases = (): boolean => kinds.size < 4 || apart === 0;
  for (let count = 0; count < (lacksCases() ? WORLDS + EXTRA_WORLDS_MAX : WORLDS); count += 1) {
    const world = randomWorld(dice);
    await replicas.swap(world.files);
    replicas.clock.advance(dice.whole(0, 24) * HOUR_MS);
    const direct = new Direct(world);
    const questions = Array.from({ length: QUESTIONS }, () => randomQuestion(world, dice));
    const actualVerdicts = await answers(replicas, questions, dice);
    const atMs = replicas.clock.wallMs();
    for (const [at, question] of questions.entries()) {
      const verdict = direct.verdict(question, atMs, () => true);
      if (!isDeepStrictEqual(actualVerdicts[at], verdict)) {
        t.strictSame(
          actualVerdicts[at],
          verdict,
          JSON.stringify({ question, files: world.files }, undefined, 1),
        );
        return;
      }
      const kind = `${verdict.decision} ${verdict.reasons[0]?.replace(/\d+$/, '')}`;
      kinds.set(kind, (kinds.get(kind) ?? 0) + 1);
      if (
        !isDeepStrictEqual(
          direct.verdict(question, atMs, () => false),
          verdict,
        )
      )
        apart += 1;
    }
  }
  t.comment(JSON.stringify({ ...Object.fromEntries(kinds), apart }));
  t.ok(kinds.size >= 4, 'several decision kinds were compared');
  t.ok(apart > 0, 'some depend on more than principal and resource');
});
