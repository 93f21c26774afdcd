/** The routes through which devices, gateways and agents report facts, and viewers list reports. */

import { array, optional } from 'superstruct';
import { PROFILE_REPORT_KIND } from '#coding-agents/profiles/delivery.js';
import { BY_KEY, paging } from '#http/routes/paging.js';
import { defineRoute, type RouteCaller } from '#http/routes/route.js';
import { fields, instant, instantMs, jsonObject, name } from '#http/schema/schema.js';
import { fieldProblem } from '#http/schema/validation.js';
import type { Ask } from '#runtime/actors/contract.js';
import { DEVICE_REJECTIONS } from '../devices/problems.js';
import { requesterOf, verifyDevice } from '../devices/requester.js';
import {
  DEVICE_REPORTER,
  fleet,
  REPORTS_AUDIENCE,
  type ReportReceipt,
  reportKey,
} from './contract.js';
import { fleetProblems } from './problems.js';
import { hasModelLists, modelOfferOf } from './profiles/model-offer.js';
import { profilesFile } from './profiles/settings.js';
import { type StagingContext, stagingOf } from './profiles/staging.js';
import { type Facts, isScalarFact } from './rules.js';
import { report, reporter, reportKind, reportReceipt } from './schemas.js';
import { deviceOf } from './state.js';

const REPORT_BYTES_MAX = 4_096;
const FACTS_MAX = 64;
const factName = name('The name of a fact.');

function checkFacts(data: Facts): void {
  const facts = Object.entries(data);
  if (facts.length > FACTS_MAX)
    throw fieldProblem('body', '/data', `must have at most ${FACTS_MAX} facts`);
  if (!facts.every(([fact]) => factName.is(fact))) {
    throw fieldProblem('body', '/data', `must have names that are ${factName.schema.expected}`);
  }
  if (!facts.every(([, value]) => value === null || isScalarFact(value))) {
    throw fieldProblem('body', '/data', 'must have only strings, numbers and booleans as values');
  }
}

async function reporterOf(caller: RouteCaller, ask: Ask): Promise<string> {
  if (caller.kind === 'agent') {
    return `agent:${caller.name}${caller.user === undefined ? '' : `/${caller.user}`}`;
  }
  const { type, id } = requesterOf(
    caller.kind === 'unverified-device' ? await verifyDevice(caller.credentialDigest, ask) : caller,
  );
  return `${type}:${id}`;
}

/**
 * Returns the profile fields of a response to a device. If they lack `profile`, the device keeps
 * the one that it has.
 */
async function profileFields(receipt: ReportReceipt, context: StagingContext): Promise<object> {
  const device = deviceOf(receipt);
  if (device === undefined) return {};
  const { ask, settings } = context;
  if (receipt.kind !== PROFILE_REPORT_KIND) {
    return settings.of(profilesFile) === null && !hasModelLists(context)
      ? {}
      : { hasProfile: true };
  }
  const staging = await stagingOf(context);
  const offer = await ask(fleet).profileOffer({ device, staging });
  if (offer === null) return {};
  return { profile: { ...offer, models: (await modelOfferOf(device, context)).offer } };
}

const putReport = defineRoute({
  operationId: 'putFleetReport',
  summary: 'Replace the caller’s latest report of a kind',
  method: 'POST',
  path: '/api/v1/fleet/reports',
  callers: ['device', 'gateway', 'agent'],
  sites: ['devices'],
  repeat: 'slow',
  fencing: 'none',
  // Devices are verified after the pacer, so that a group of reports shares one catch-up read.
  verifiesDeviceCredential: true,
  isReceipt: true,
  agentAudience: REPORTS_AUDIENCE,
  isFrequent: true,
  body: {
    struct: fields({
      kind: reportKind,
      at: instant('The reporter’s own time. It does not affect the report’s age.'),
      data: jsonObject(`At most ${FACTS_MAX} facts: strings, numbers or booleans.`),
    }),
    example: { kind: 'device', at: '2026-01-31T12:00:00Z', data: { diskEncrypted: true } },
    bytesMax: REPORT_BYTES_MAX,
  },
  answers: [
    {
      status: 200,
      description: 'The report is stored. A device also receives its posture, or its profile.',
      body: reportReceipt,
    },
  ],
  problems: [
    ...DEVICE_REJECTIONS,
    fleetProblems.report_kinds_exceeded,
    fleetProblems.report_rate_exceeded,
  ],
  handle: async ({ caller, body: { kind, at, data } }, context) => {
    const { ask, reportPacer } = context;
    checkFacts(data);
    await reportPacer.wait();
    const sent = { reporter: await reporterOf(caller, ask), kind, atMs: instantMs(at), data };
    const receipt = await ask(fleet).putReport(sent);
    return { status: 200, info: { ...receipt, ...(await profileFields(receipt, context)) } };
  },
});

const pages = paging('Reports', BY_KEY, { standard: 100, most: 200 });

const listReports = defineRoute({
  operationId: 'listFleetReports',
  summary: 'List the latest reports by reporter and kind',
  method: 'GET',
  path: '/api/v1/fleet/reports',
  callers: ['viewer'],
  query: fields({ ...pages.query, kind: optional(reportKind), reporter: optional(reporter) }),
  answers: [
    {
      status: 200,
      description: 'One page.',
      body: fields({ items: array(report), ...pages.next }),
    },
  ],
  caching: 'entity-tag',
  handle: async ({ query }, { ask }) => {
    const { limit, after = '' } = pages.parse(query);
    const isDeviceId = query.reporter?.startsWith('dev_') === true;
    const filter = {
      kind: query.kind,
      reporter: isDeviceId ? DEVICE_REPORTER + query.reporter : query.reporter,
    };
    const found = await ask(fleet).reports({ ...filter, after, limit: limit + 1 });
    return { status: 200, info: pages.pageOf(found, limit, reportKey) };
  },
});

export const fleetReportRoutes = [putReport, listReports];
