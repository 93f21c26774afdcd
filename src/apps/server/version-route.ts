/** The route from which clients read an object's version, just before they write that object. */
import { directory } from '#actors/directory/contract.js';
import { defineRoute } from '#http/routes/route.js';
import { fields, name, textLike } from '#http/schema/schema.js';

export const versionRoute = defineRoute({
  operationId: 'getObjectVersion',
  summary: 'Get the version of an object, to send as `seen` with a write',
  method: 'GET',
  path: '/api/v1/versions',
  callers: ['session', 'viewer'],
  worksWithoutPolicy: true,
  sample: { object: 'user/ann' },
  query: fields({
    object: textLike(
      /^.{1,1100}$/,
      'an object’s name',
      'The kind and the IDs in lowercase, joined by slashes, such as `user/ann`.',
    ),
  }),
  answers: [
    {
      status: 200,
      description: 'The version, which is the same on every replica.',
      body: fields({ version: name('Changes with each write. It has no order.') }),
    },
  ],
  handle: async ({ query }, { ask }) => ({
    status: 200,
    body: { version: await ask(directory).versionOf(query.object) },
  }),
});
