/** Agent tokens: a workload token is exchanged once, and a revocation stops its whole chain. */
import {
  claimsOf,
  delegationForm,
  exchangeForm,
  type Form,
  type Issuer,
  TOOLS,
} from '../fixtures/agents/issuer.js';
import type { HaloResponse } from '../fixtures/programs/halo-server.js';
import type { Dice } from '../simulation/dice.js';
import type { Oracle, World } from './oracle.js';
import type { Replica } from './site.js';

/** A workload token that was exchanged, and the tokens derived from it. */
interface Chain {
  readonly form: Form;
  readonly tokens: string[];
  state: 'valid' | 'revoking' | 'revoked';
}

const RECENT_MAX = 20;
const SHARES = { use: 12, exchange: 3, replay: 2, delegate: 2, revoke: 1 };

export class AgentsOracle implements Oracle {
  readonly name = 'agents';
  private readonly recent: Chain[] = [];

  constructor(private readonly cluster: Issuer) {}

  async act(world: World, dice: Dice): Promise<void> {
    const what = this.recent.length === 0 ? 'exchange' : dice.weighted(SHARES);
    const replica = world.any(dice);
    const chain = dice.pick(this.recent);
    if (what === 'exchange') await this.exchange(world, [replica, world.any(dice)]);
    else if (what === 'use') await this.use(world, replica, chain, dice.pick(chain.tokens));
    else if (what === 'replay') await this.replay(world, replica, chain);
    else if (what === 'delegate') await this.delegate(world, replica, chain);
    else await this.revoke(world, replica, chain);
  }

  async settled(world: World): Promise<void> {
    const checkReplica = async (replica: Replica): Promise<void> => {
      for (const chain of this.recent.slice(-4)) {
        const token = chain.tokens.at(-1)!;
        await world.retryUntilAvailable('an agent token', () =>
          this.use(world, replica, chain, token),
        );
        await world.retryUntilAvailable('a replay', () => this.replay(world, replica, chain));
      }
    };
    await Promise.all(world.site.replicas.map(checkReplica));
  }

  private async exchange(world: World, replicas: readonly Replica[]): Promise<void> {
    const form = exchangeForm(await this.cluster.token('planner'));
    const answers = await Promise.all(replicas.map((replica) => post(world, replica, form)));
    const tokens = answers.flatMap((answer) => answer?.json?.access_token ?? []);
    if (tokens.length > 1) world.fail('one workload token was exchanged twice');
    if (tokens.length === 0) return;
    world.count('agent tokens issued');
    if (this.recent.push({ form, tokens, state: 'valid' }) > RECENT_MAX) this.recent.shift();
  }

  private async replay(
    world: World,
    replica: Replica,
    chain: Chain,
  ): Promise<HaloResponse | undefined> {
    const answer = await post(world, replica, chain.form);
    if (answer?.status === 200) world.fail(`${replica.name} accepted a replayed workload token`);
    return answer;
  }

  private async delegate(world: World, replica: Replica, chain: Chain): Promise<void> {
    const form = delegationForm(chain.tokens.at(-1)!, await this.cluster.token('coder'));
    const before = chain.state;
    const answer = await post(world, replica, form);
    if (answer?.status !== 200) return;
    if (before === 'revoked')
      world.fail('a revoked token was delegated', 'revocations are enforced');
    chain.tokens.push(answer.json.access_token);
  }

  private async use(
    world: World,
    replica: Replica,
    chain: Chain,
    token: string,
  ): Promise<HaloResponse | undefined> {
    const before = chain.state;
    const answer = await world.call(replica, 'GET', `/api/v1/auth/agent?audience=${TOOLS}`, {
      token,
    });
    if (answer?.status === 200 && before === 'revoked') {
      world.fail(`${replica.name} accepted a revoked agent token`, 'revocations are enforced');
    }
    if (answer?.status === 401 || (answer?.status === 403 && chain.state === 'valid')) {
      world.fail(`${replica.name} rejected a valid agent token: ${answer.text}`);
    }
    return answer;
  }

  private async revoke(world: World, replica: Replica, chain: Chain): Promise<void> {
    if (chain.state === 'valid') chain.state = 'revoking';
    const path = `/api/v1/revocations/${claimsOf(chain.tokens[0]!).jti}`;
    if ((await world.admin(replica, 'PUT', path, { reason: 'leaked' }))?.status !== 200) return;
    chain.state = 'revoked';
    world.count('agent tokens revoked');
  }
}

function post(world: World, replica: Replica, form: Form): Promise<HaloResponse | undefined> {
  return world.call(replica, 'POST', '/oauth/token', { body: new URLSearchParams(form) });
}
