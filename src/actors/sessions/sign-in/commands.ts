/** `halo login-link`, which signs a user in without an identity provider. */
import type { Api } from '#command-line/api/api.js';
import { readAs } from '#command-line/api/read-response.js';
import type { CommandSpec } from '#command-line/program/command.js';
import { loginLink } from './schemas.js';

export const LOGIN_LINK_COMMAND: CommandSpec = {
  usage: 'login-link <user>',
  description: 'Print a single-use sign-in link (with --dev or halo up)',
  options: [
    { name: 'group', value: 'GROUP', help: 'A group for the user; can be repeated', repeats: true },
  ],
  prepare:
    ({ words: [user = ''], given }) =>
    async (api: Api) => {
      const groups = given.text('group')?.split('\n');
      const value = await api.call('POST /api/v1/login-links', { body: { user, groups } });
      const { url } = readAs(loginLink, value);
      return { value, text: `${url}\n` };
    },
};
