/**
 * Admissions, which commit a decision together with its hold: every returned decision is stored, an
 * admitted call is charged once, a denied one holds nothing, and grants never exceed the limit.
 */
import type { Admission } from '#client/admissions/admission-types.js';
import { eventually } from '../fixtures/programs/halo-server.js';
import { newGateway } from '../fixtures/programs/push-cluster.js';
import type { Dice } from '../simulation/dice.js';
import { ANSWERED_WITHIN_MS, compare, Gateway, HOLD_TRIES, Ledger } from './budgets-oracle.js';
import type { Oracle, World } from './oracle.js';

const BUDGET = 'personal';
/** Most calls settle for nothing, so that a user's budget runs out late in a round, if at all. */
const LIMIT = 30;
const AMOUNT_MAX = 8;

export const ADMISSION_BUDGETS = `
  - {name: ${BUDGET}, unit: tokens, period: total, limit: ${LIMIT}, per: user, models: [small]}
`;
export const ADMISSION_POLICY = {
  'schema.cedarschema': `
    entity Team; entity User in [Team]; entity Agent in [User, Team]; entity Model; entity Tool;
    action "model:call" appliesTo { principal: [User, Agent], resource: [Model] };
    action "tool:call" appliesTo { principal: [User, Agent], resource: [Tool] };`,
  'models.cedar': '@id("small") permit (principal, action, resource == Model::"small");',
};

/** The caller of one round. */
interface User {
  readonly credential: string;
  readonly ledger: Ledger;
  /** The returned decisions, by ref. */
  readonly decisions: Map<string, string>;
}

export class AdmissionsOracle implements Oracle {
  readonly name = 'admissions';
  private token = '';
  /** Undefined during the checks, or a slow machine's backlog would grow each round. */
  private user: User | undefined;
  private calls = 0;

  async begin(world: World): Promise<void> {
    this.token = (await newGateway(world.site.replicas[0]!.server)).token;
    await this.nextUser(world);
  }

  async act(world: World, dice: Dice): Promise<void> {
    const { user } = this;
    if (user === undefined) return;
    this.calls += 1;
    user.ledger.open += 1;
    try {
      await callModel(new Gateway(world, dice, this.token), user, `admission-${this.calls}`);
    } finally {
      user.ledger.open -= 1;
    }
  }

  async settled(world: World, dice: Dice): Promise<void> {
    const { ledger, decisions } = this.user!;
    this.user = undefined;
    await eventually(() => ledger.open === 0, 2 * ANSWERED_WITHIN_MS, 'the last admissions');
    await compare(world, ledger, BUDGET, ledger.granted);
    for (const [ref, decision] of decisions) {
      const path = `/api/v1/decisions/${ref}`;
      const read = () => world.call(world.any(dice), 'GET', path, { token: this.token });
      const stored = await world.retryUntilAvailable(path, read);
      if (stored && stored.json.decision !== decision) {
        world.fail(`${ref} was returned as ${decision}, but is stored as ${stored.text}`);
      }
    }
    await this.nextUser(world);
  }

  private async nextUser(world: World): Promise<void> {
    const user = `caller-${world.round}`;
    const replica = world.site.replicas[0]!;
    const enrolled = await world.retryUntilAvailable(`the enrollment of ${user}`, async () => {
      const minted = await world.admin(replica, 'POST', '/api/v1/enrollment-tokens', { user });
      if (minted?.status !== 201) return minted;
      const body = { token: minted.json.token, name: 'laptop', platform: 'linux' };
      return world.call(replica, 'POST', '/api/v1/enroll', { body });
    });
    const credential = enrolled?.json.credential;
    this.user = { credential, ledger: new Ledger(user), decisions: new Map() };
  }
}

async function callModel(gateway: Gateway, user: User, id: string): Promise<void> {
  const { world, dice } = gateway;
  const { ledger, credential } = user;
  const model = dice.chance(0.85) ? 'small' : 'forbidden';
  const tokens = dice.chance(0.95) ? dice.whole(1, AMOUNT_MAX) : LIMIT + 1;
  const outcome = await admit(gateway, user, {
    id,
    credential,
    audience: 'halo:gateway',
    clientAddress: '192.0.2.7',
    decision: { action: 'model:call', resource: { type: 'Model', id: model } },
    hold: { model, amounts: { tokens } },
  });
  world.count(`admissions ${outcome}`);
  const possible = model === 'small' ? ['granted', 'budget_exhausted'] : ['policy_denied'];
  if (outcome === 'in doubt') await gateway.release(id);
  else if (!possible.includes(outcome)) world.fail(`${id} for the model ${model}: ${outcome}`);
  if (outcome !== 'granted') return;
  const { subject } = ledger;
  ledger.granted += tokens;
  if (ledger.granted > LIMIT) world.fail(`${ledger.granted} of ${LIMIT} admitted for ${subject}`);
  if (dice.chance(0.01)) {
    ledger.abandoned += tokens;
    return;
  }
  const amount = dice.chance(0.1) ? 1 : 0;
  ledger.granted -= tokens - amount;
  await gateway.report(id, [{ budget: BUDGET, subject, amount, hold: id }]);
}

/** Retries with the same ID. Returns `granted`, `in doubt` or the code of the denial. */
async function admit(gateway: Gateway, { decisions }: User, request: object): Promise<string> {
  for (let tries = 0; tries < HOLD_TRIES; tries += 1) {
    const responses = await gateway.send('POST', '/api/v1/admissions', { admissions: [request] });
    const results = responses.flatMap((response): Admission[] => response?.json.admissions ?? []);
    for (const { decision } of results) {
      if (decision) decisions.set(decision.ref, decision.decision);
    }
    if (results.some(({ admitted }) => admitted)) return 'granted';
    const codes = results.flatMap((one) => (one.admitted || one.retryable ? [] : one.code));
    // An earlier attempt may still take the hold.
    if (codes.length === responses.length) return tries === 0 ? codes[0]! : 'in doubt';
  }
  return 'in doubt';
}
