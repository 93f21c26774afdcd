/** Users sign in and out while replicas are killed. Each acknowledged change holds on all. */
import t from 'tap';
import { seededRandom } from '#runtime/random.js';
import { Browser } from '../../fixtures/http/browser.js';
import { IdentityProvider } from '../../fixtures/http/identity-provider.js';
import { type Replicas, startReplicas } from '../../fixtures/programs/halo-cluster.js';
import { type HaloResponse, type HaloServer, pause } from '../../fixtures/programs/halo-server.js';

const SEED = Number(process.env['SEED'] ?? Math.floor(Math.random() * 1_000_000));
const ROUNDS = Number(process.env['ROUNDS'] ?? 4);
const PEOPLE = 5;
/** Only every nth round kills a replica, because starting its replacement is slow. */
const KILL_EVERY = 4;
const HOME = 'https://halo.example.com';
const REASON = { reason: 'as a test wants it' };

let halo: Replicas;
let provider: IdentityProvider;
t.before(async () => {
  const claims = (account: string) => ({ email: account, email_verified: true, groups: ['ops'] });
  provider = await IdentityProvider.start({ origin: HOME, claims });
  halo = await startReplicas(2, provider.serverOptions(t.testdir()));
});
t.teardown(() => Promise.all([halo.stop(), provider.stop()]));

const random = seededRandom(SEED);
const anyOf = <T>(all: readonly T[]): T => all[Math.floor(random.fraction() * all.length)] as T;

type Ask = (server: HaloServer) => Promise<HaloResponse>;

/** Retries after a lost connection, which a killed replica causes. Throws on any 5xx response. */
async function settled(ask: Ask, servers: () => readonly HaloServer[]): Promise<HaloResponse> {
  for (let attempt = 0; attempt < 200; attempt += 1) {
    const response = await ask(anyOf(servers())).catch(() => undefined);
    if (response !== undefined && response.status >= 500) throw new Error(response.text);
    if (response !== undefined) return response;
    await pause(50);
  }
  throw new Error('no replica answers');
}

const onAny = (ask: Ask): Promise<HaloResponse> => settled(ask, () => halo.servers);
const admin = (method: string, path: string, body?: unknown): Promise<HaloResponse> =>
  onAny((server) => server.admin(method, path, body));

class Person {
  private readonly browser = new Browser({ [HOME]: () => anyOf(halo.servers).url });

  constructor(readonly user: string) {}

  get headers(): Record<string, string> {
    return { cookie: this.browser.cookiesFor(HOME), origin: HOME };
  }

  /** Each step may go to any replica. */
  async signIn(): Promise<void> {
    provider.account = this.user;
    await this.browser.open(`${HOME}/auth/login`);
  }

  /** Returns 'in' or the error code from that server. */
  async at(server: HaloServer): Promise<string> {
    const ask: Ask = (one) => one.call('GET', '/api/v1/auth/session', { headers: this.headers });
    const { json } = await settled(ask, () => [server]);
    return json.session === undefined ? json.code : 'in';
  }
}

/** Ways to end a session, each with the error code that its holder then gets. */
const ENDS: readonly (readonly [code: string, end: (person: Person) => Promise<HaloResponse>])[] = [
  [
    'session_over',
    ({ headers }) =>
      onAny(async ({ url }) => {
        const sent = { method: 'POST', redirect: 'manual', headers } as const;
        const { status } = await fetch(`${url}/auth/logout`, sent);
        return { status: status === 303 ? 200 : status } as HaloResponse;
      }),
  ],
  ['session_over', ({ user }) => admin('POST', '/api/v1/sessions/revoke', { user })],
  ['session_over', ({ user }) => admin('POST', `/api/v1/users/${user}/deprovision`, REASON)],
  ['user_killed', ({ user }) => admin('PUT', `/api/v1/kill-list/user/${user}`, REASON)],
];

async function replaceOne(): Promise<void> {
  const index = Math.floor(random.fraction() * halo.servers.length);
  const [killed] = halo.servers.splice(index, 1);
  await killed?.stop('SIGKILL');
  await halo.add();
}

t.test(`a signed-out user is rejected everywhere, with seed ${SEED}`, async (t) => {
  for (let round = 0; round < ROUNDS; round += 1) {
    const people: Person[] = [];
    for (let index = 0; index < PEOPLE; index += 1) {
      const person = new Person(`user-${round}-${index}@example.com`);
      await person.signIn();
      for (const server of halo.servers) t.equal(await person.at(server), 'in', person.user);
      people.push(person);
    }
    const killing = round % KILL_EVERY === KILL_EVERY - 1 ? replaceOne() : undefined;
    await Promise.all(
      people.map(async (person) => {
        const [code, end] = anyOf(ENDS);
        const { status } = await end(person);
        t.ok([200, 201].includes(status), `${person.user}: ${status}`);
        for (const server of [...halo.servers]) {
          t.equal(await person.at(server), code, `${person.user} at ${server.url}`);
        }
      }),
    );
    await killing;
    for (const person of people) {
      for (const server of halo.servers) t.not(await person.at(server), 'in', person.user);
    }
  }
});
