/**
 * The route that resolves a device's name to its ID, so that commands such as `halo kill device
 * NAME` can take either.
 */
import { defineRoute } from '#http/routes/route.js';
import { fields, name } from '#http/schema/schema.js';
import { devices } from './contract.js';
import { namedDevices } from './schemas.js';

/**
 * The maximum number of devices to return. A name that more devices share does not identify any.
 */
const NAMED_MAX = 20;

export const deviceNameRoute = defineRoute({
  operationId: 'resolveDevice',
  summary: 'Find the devices that an ID or a name denotes',
  method: 'GET',
  path: '/api/v1/device-names/{name}',
  callers: ['viewer'],
  worksWithoutPolicy: true,
  pathParameters: fields({ name: name('A device’s ID, or its name in any letter case.') }),
  answers: [
    {
      status: 200,
      description:
        `The device with this ID, or else up to ${NAMED_MAX} unrevoked devices with this name. ` +
        '`more` reports whether there are others.',
      body: namedDevices,
    },
  ],
  handle: async ({ path }, { ask }) => {
    const found = await ask(devices).named({ name: path.name, limit: NAMED_MAX + 1 });
    const info = { items: found.slice(0, NAMED_MAX), more: found.length > NAMED_MAX };
    return { status: 200, info };
  },
});
