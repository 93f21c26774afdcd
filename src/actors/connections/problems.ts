import { problems } from '#runtime/problem.js';

export const connectionProblems = problems({
  connection_server_unknown: {
    status: 404,
    title: 'MCP server is not declared',
    meaning: '`connections.yaml` has no server with this name.',
    usualCause: 'The name is misspelled, or the server has been removed.',
  },
  connections_disabled: {
    status: 409,
    title: 'Connections are not enabled',
    detail: 'An administrator must start the server with --connection-key-file.',
    meaning: 'The server has no key with which to encrypt users’ tokens.',
    usualCause: '`connections.yaml` was added, but `--connection-key-file` was not.',
  },
  connection_attempt_invalid: {
    status: 400,
    title: 'This session did not start the connection',
    detail: 'Start again from My access, and finish within ten minutes in the same browser.',
    meaning: 'The callback’s `state` matches no open attempt of this session for this server.',
    usualCause: 'The link came from another user, was already used, or has expired.',
  },
  connection_declined: {
    status: 403,
    title: 'The connection was declined',
    meaning: 'The authorization server returned `access_denied`.',
    usualCause: 'The user canceled, or that server’s administrator does not allow the client.',
  },
  connection_failed: {
    status: 424,
    title: 'The MCP server’s sign-in failed',
    meaning: 'Discovery, registration or the code exchange failed. `detail` has the reason.',
    usualCause:
      'The server is unavailable, or needs a setting in `connections.yaml`, which `detail` names.',
  },
});
