/** Every actor write has an audit event or a reason for none, and the docs list every kind. */

import { readFileSync } from 'node:fs';
import t from 'tap';
import type { auditChainer } from '../../src/actors/audit/chain/contract.js';
import { ReplicaAuditor } from '../../src/actors/audit/chain/replica-auditor.js';
import type { decisions } from '../../src/actors/control/decisions/contract.js';
import type { gateways } from '../../src/actors/control/gateways/contract.js';
import type { killList } from '../../src/actors/control/kill-list/contract.js';
import type { agents } from '../../src/actors/identity/agents/contract.js';
import type { devices } from '../../src/actors/identity/devices/contract.js';
import type { directory } from '../../src/actors/identity/directory/contract.js';
import type { requests } from '../../src/actors/identity/requests/contract.js';
import type { sessions } from '../../src/actors/identity/sessions/contract.js';
import type { budgets } from '../../src/actors/spending/budgets/contract.js';
import {
  CHAIN_KIND_PREFIX,
  KIND_CHARACTERS_MAX,
  KIND_PATTERN,
} from '../../src/audit-format/format.js';
import type { KindsOf } from '../../src/runtime/actors/contract.js';
import { seededRandom } from '../../src/runtime/random.js';
import { ACTOR_NAMES, isActorWrite } from '../../src/server/contracts.js';
import type { AuditEventKindName } from '../../src/writes/audit-event-kinds.js';
import { TEST_MASKING } from '../fixtures/audit/chains.js';
import { AUDIT_EVENT_KINDS } from '../fixtures/audit/event-kinds.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { matches } from '../fixtures/match.js';
import { evidenceParts, newSigningKeyPem } from '../fixtures/replicas/chaining-replica.js';
import { manualClock } from '../fixtures/replicas/device-replica.js';
import { openOnModel, type RecordedEvent } from '../fixtures/replicas/recording-replica.js';
import { ModelDatabase } from '../simulation/model/model-database.js';
import { ModelStore } from '../simulation/model/model-store.js';
import { ACT_CASES } from './fixtures/act-cases.js';

keepAlive(t);

/** The kinds that a write records, or why it records nothing. */
type Evidence = readonly AuditEventKindName[] | string;

const DEVICES: Readonly<Record<KindsOf<typeof devices, 'write'>, Evidence>> = {
  mintToken: ['enrollment-token.minted', 'enrollment-token.reissued'],
  voidTokens: ['enrollment-tokens.voided'],
  enroll: ['device.enrolled', 'device.enrolled-again'],
  revoke: ['device.revoked'],
  rotate: ['device.rotated', 'device.reissued'],
  confirmFirstUse: 'It is a plain authentication; the enrolment that it ends is recorded.',
  revokeEnded: ['device.revoked'],
};
const DIRECTORY: Readonly<Record<KindsOf<typeof directory, 'write'>, Evidence>> = {
  deprovision: ['user.deprovisioned'],
  reinstate: ['user.reinstated'],
  signOut: ['user.signed-out'],
  require: ['directory.required-set'],
  relink: ['user.relinked'],
  relinkAll: ['user.relinked'],
  seedBindings: 'It indexes users whose provisioning is already recorded.',
  createPerson: ['user.provisioned', 'user.reinstated', 'user.name-linked'],
  createInactivePerson: ['user.provisioned', 'user.deprovisioned'],
  changePerson: ['user.renamed', 'user.deprovisioned', 'user.reinstated'],
  deletePerson: ['user.deprovisioned', 'directory.mass-removal'],
  createGroup: ['directory-group.created', 'directory-group.members-changed'],
  changeGroup: ['directory-group.renamed', 'directory-group.members-changed'],
  deleteGroup: ['directory-group.deleted'],
};
const SESSIONS: Readonly<Record<KindsOf<typeof sessions, 'write'>, Evidence>> = {
  signIn: ['session.started', 'session.ended', 'user.name-linked'],
  seedBindings: ['user.name-linked'],
  signOut: ['session.ended'],
  signOutByProvider: ['session.ended'],
  revoke: ['session.ended'],
  noteUse: 'It is a plain use; the sign-in is recorded.',
};
const REQUESTS: Readonly<Record<KindsOf<typeof requests, 'write'>, Evidence>> = {
  create: ['access-request.made'],
  approve: ['access-request.approved'],
  deny: ['access-request.denied'],
  end: ['access-request.ended'],
  endOver: ['access-request.ended'],
};
const KILL_LIST: Readonly<Record<KindsOf<typeof killList, 'write'>, Evidence>> = {
  kill: ['kill-list.killed'],
  lift: ['kill-list.lifted'],
  followRenames: ['kill-list.killed'],
  liftExpired: ['kill-list.expired'],
};
const GATEWAYS: Readonly<Record<KindsOf<typeof gateways, 'write'>, Evidence>> = {
  create: ['gateway.created', 'gateway.reissued'],
  rotate: ['gateway.rotated', 'gateway.reissued'],
  remove: ['gateway.removed'],
  settleTokens: ['gateway.voided'],
};
const STATEMENT = 'It appends its own record to the audit log.';
const AUDIT: Readonly<Record<KindsOf<typeof auditChainer, 'write'>, Evidence>> = {
  checkpoint: STATEMENT,
  rotateKey: STATEMENT,
  acceptRestore: STATEMENT,
  noteTokens: ['admin-tokens.changed'],
};
const DECISIONS: Readonly<Record<KindsOf<typeof decisions, 'write'>, Evidence>> = {
  decide: ['decision.made'],
  approve: ['decision.approved'],
  deny: ['decision.denied'],
  withdraw: ['decision.withdrawn'],
  listDenied: 'It only evaluates; the call itself is recorded.',
  reveal: ['decision.revealed'],
  noteHook: 'The gateway records the decision of such a call.',
  checkHook: ['hook.missing'],
  continueCall: 'It allows nothing; the decision of the follow-up is recorded.',
  registerMandate: ['mandate.registered'],
  revokeMandate: ['mandate.revoked'],
  notePolicy: ['policy.accepted', 'policy.refused'],
};
const AGENTS: Readonly<Record<KindsOf<typeof agents, 'write'>, Evidence>> = {
  exchange: ['agent-token.issued'],
  issuePersonal: ['agent-token.issued'],
  revoke: ['agent-token.revoked'],
};
const ONCE: Evidence = ['budget.nearly-used'];
const BUDGETS: Readonly<Record<KindsOf<typeof budgets, 'write'>, Evidence>> = {
  hold: [...ONCE, 'budget.refused'],
  holdEach: [...ONCE, 'budget.refused'],
  release: 'Usage is counted, not audited, because of its volume.',
  addUsage: ONCE,
  acknowledgeUsage: 'It changes only how a counted batch is stored.',
  releaseAsAdmin: ['budget.hold-released'],
  purge: ['budget.purged'],
  setLimit: ['budget.limit-set'],
  removeLimit: ['budget.limit-removed'],
  adjust: ['budget.adjusted'],
};
/** These actors' own tests cover their event kinds. */
const TESTED_ELSEWHERE = new Set([
  'agents',
  'api-keys',
  'releases',
  'fleet',
  'decisions',
  'leader',
  'audit-chainer',
  'budgets',
  'sessions',
  'requests',
]);
/** A missing actor fails a test. A missing write is a compile error only in the tables above. */
const WRITES: Readonly<Record<string, Readonly<Record<string, Evidence>>>> = {
  devices: DEVICES,
  directory: DIRECTORY,
  sessions: SESSIONS,
  requests: REQUESTS,
  'kill-list': KILL_LIST,
  gateways: GATEWAYS,
  'audit-chainer': AUDIT,
  decisions: DECISIONS,
  'audit-export': {},
  leader: { stepDown: ['leader.step-down-asked'] },
  budgets: BUDGETS,
  agents: AGENTS,
  releases: {
    command: ['release.changed'],
    configure: ['release.configured', 'release.changed'],
    conclude: ['release.changed'],
  },
  calls: { add: 'Call records are a log of their own; decisions are audited separately.' },
  reports: {
    put: 'Outcomes are counted; what they lead to is recorded.',
    observe: 'Failures are counted; the rollback that they lead to is recorded.',
  },
  fleet: {
    putReport: 'Reports are status, not actions; a decision records the posture that it used.',
    recordPointer: ['release-pointer.accepted', 'release-pointer.rejected'],
    discardPointerKeys: ['release-pointer.discarded'],
  },
  catalog: { publish: 'It describes a gateway’s files, and allows nothing.' },
  'api-keys': { create: ['api-key.created'], revoke: ['api-key.revoked'] },
  limiter: { count: 'Failed attempts are counted in the metrics, not audited.' },
};
/** Kinds that the chainer records itself, not as part of a write. */
const REPLICA_KINDS: readonly AuditEventKindName[] = [
  'server.started',
  'store.restored',
  'server.stopped',
];

t.test('every actor is in the table, and every entry is a write', (t) => {
  for (const actor of ACTOR_NAMES) t.ok(actor in WRITES, `${actor} has a row for each write`);
  for (const actor of ACTOR_NAMES) {
    for (const kind of Object.keys(WRITES[actor] ?? {})) {
      t.ok(isActorWrite(actor, kind), `${actor}.${kind}`);
    }
  }
  t.end();
});

t.test('every audited write records exactly the kinds in the table', async (t) => {
  const found = new Map<string, Set<string>>();
  for (const act of ACT_CASES) {
    const replica = await openOnModel(t);
    const expected = await act.play(replica);
    const kinds = (await replica.recorded()).slice(-expected.length).map(({ kind }) => kind);
    for (const write of act.writes) {
      const own = found.get(write) ?? new Set();
      for (const kind of kinds) own.add(kind);
      found.set(write, own);
    }
  }
  for (const [actor, writes] of Object.entries(WRITES)) {
    if (TESTED_ELSEWHERE.has(actor)) continue;
    for (const [kind, evidence] of Object.entries(writes)) {
      const write = `${actor}.${kind}`;
      const kinds = found.get(write) ?? new Set();
      if (typeof evidence === 'string') t.notOk(found.has(write), `${write}: ${evidence}`);
      else for (const one of evidence) t.ok(kinds.has(one), `${write} leaves ${one}`);
    }
  }
});

t.test('every audit kind is valid and belongs to a write or a replica', (t) => {
  const named = Object.values(WRITES).flatMap((writes) => Object.values(writes));
  const kinds = new Set([
    ...named.filter((one) => typeof one !== 'string').flat(),
    ...REPLICA_KINDS,
  ]);
  t.strictSame([...kinds].sort(), Object.keys(AUDIT_EVENT_KINDS).sort());
  for (const [kind, { by }] of Object.entries(AUDIT_EVENT_KINDS)) {
    const allowsUsers = !by.includes('admin') || by.includes('user');
    t.ok(allowsUsers, `${kind}: users may do what admin tokens may`);
    matches(t, kind, KIND_PATTERN);
    t.ok(kind.length <= KIND_CHARACTERS_MAX && !kind.startsWith(CHAIN_KIND_PREFIX), kind);
  }
  t.end();
});

t.test('no audit field has a name that would get its value masked', (t) => {
  for (const [kind, { data }] of Object.entries(AUDIT_EVENT_KINDS)) {
    const numbers = Object.fromEntries(Object.keys(data).map((field) => [field, 7]));
    t.strictSame(TEST_MASKING.mask(numbers, 'data'), { value: numbers, pointers: [] }, kind);
  }
  t.end();
});

t.test('a replica records its start, a restore and its stop as the table specifies', async (t) => {
  const clock = manualClock();
  const random = seededRandom(1);
  const database = new ModelDatabase(clock, random);
  const { recorder } = evidenceParts(newSigningKeyPem(), clock, random);
  const auditor = new ReplicaAuditor(new ModelStore(database), recorder, {
    id: 'one',
    version: '1',
  });
  await auditor.started();
  t.notOk(await auditor.noticeRestore());
  database.restore({ ...database.takeBackup(), epoch: 'another' });
  t.ok(await auditor.noticeRestore());
  t.notOk(await auditor.noticeRestore(), 'once');
  await auditor.started();
  await auditor.stopped();
  const own = database.evidence.oldest(100).map(({ text }) => JSON.parse(text) as RecordedEvent);
  t.strictSame(
    own.map(({ kind }) => kind),
    REPLICA_KINDS,
  );
  for (const { kind, by, data } of own) {
    t.strictSame(by, { type: 'replica', id: 'one' });
    const fields = AUDIT_EVENT_KINDS[kind as AuditEventKindName].data;
    t.strictSame(Object.keys(data).sort(), Object.keys(fields).sort(), `data of ${kind}`);
  }
});

t.test('the docs page lists the audit kinds with the descriptions from the code', (t) => {
  const page = readFileSync('docs/reference/audit-events.md', 'utf8');
  const rows = page.split('\n').filter((line) => /^\| `[a-z-]+\.[a-z-]+` \|/.test(line));
  const expected = Object.entries(AUDIT_EVENT_KINDS).map(([kind, { when, by, data }]) => {
    const parties = by.map((type) => `\`${type}\``).join(', ');
    const fields = Object.entries(data).map(([field, text]) => `\`${field}\`: ${text}`);
    return `| \`${kind}\` | ${when} | ${parties} | ${fields.join('<br>')} |`;
  });
  t.strictSame(rows.sort(), expected.sort());
  for (const { by } of Object.values(AUDIT_EVENT_KINDS)) {
    for (const type of by) matches(t, page, `\n| \`${type}\` | `, `the page documents ${type}`);
  }
  t.end();
});
