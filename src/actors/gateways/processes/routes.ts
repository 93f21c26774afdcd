/** Gateway processes report their start and their end, and administrators forget vanished ones. */
import {
  PROCESS_HEADER,
  PROCESSES_MAX,
  parseProcessHeader,
} from '#client/process/process-header.js';
import { asAdmin, defineRoute } from '#http/routes/route.js';
import { fields, listOf, name, yesOrNo } from '#http/schema/schema.js';
import { problemError } from '#runtime/problem.js';
import { requesterOf } from '../../devices/requester.js';
import { gateways } from '../contract.js';
import { gatewayProblems } from '../problems.js';
import { forgottenProcess } from '../schemas.js';

const reportProcess = defineRoute({
  operationId: 'reportGatewayProcess',
  summary: 'Register the process in the `Halo-Process` header, and remove those that have ended',
  method: 'POST',
  path: '/api/v1/process-reports',
  callers: ['gateway'],
  repeat: 'safe',
  fencing: 'none',
  worksWithoutPolicy: true,
  isReceipt: true,
  isFrequent: true,
  body: {
    struct: fields({
      ended: listOf(
        name('The ID of a process of this gateway that serves no more calls.'),
        0,
        PROCESSES_MAX,
      ),
    }),
    example: { ended: [] },
  },
  answers: [
    {
      status: 200,
      description: 'It is stored.',
      body: fields({ awaited: yesOrNo('Whether kills await the calling process.') }),
    },
  ],
  readsHeaders: [PROCESS_HEADER],
  handle: async (call, { ask }) => {
    const { id: gateway } = requesterOf(call.caller);
    const identity = parseProcessHeader(call.header(PROCESS_HEADER));
    const awaited = await ask(gateways).reportProcess({ gateway, identity, ...call.body });
    return { status: 200, body: { awaited } };
  },
});

const forgetProcess = defineRoute({
  operationId: 'forgetGatewayProcess',
  summary: 'Stop awaiting a gateway process that has vanished',
  method: 'DELETE',
  path: '/api/v1/gateways/{id}/processes/{process}',
  callers: ['admin'],
  repeat: 'safe',
  fencing: 'none',
  worksWithoutPolicy: true,
  pathParameters: fields({ id: name('The gateway ID.'), process: name('The process ID.') }),
  answers: [
    {
      status: 200,
      description: 'Kills await it again only if it returns.',
      body: forgottenProcess,
    },
  ],
  problems: [
    gatewayProblems.gateway_not_found,
    gatewayProblems.process_not_found,
    gatewayProblems.process_connected,
  ],
  handle: async (call, { ask }) => {
    const { path } = call;
    const { items } = await ask(gateways).list({ behind: false, limit: 1, id: path.id });
    if (items[0]?.processes?.some(({ id, connected }) => id === path.process && connected)) {
      throw problemError(gatewayProblems.process_connected);
    }
    return { status: 200, info: await ask(gateways).forgetProcess({ ...path, ...asAdmin(call) }) };
  },
});

export const processRoutes = [reportProcess, forgetProcess];
