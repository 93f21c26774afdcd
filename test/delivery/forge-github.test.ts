/** The GitHub client against a mock of GitHub's documented responses. */
import t from 'tap';
import { toFailure } from '#runtime/failure.js';
import { matches, rejectsWith } from '../fixtures/match.js';
import {
  CONTRACT_FILE,
  forgeAt,
  proposeLine,
  testForge,
} from '../fixtures/releases/forge-contract.js';
import { GITHUB_TOKEN, MockGitHub } from '../fixtures/releases/github.js';
import { InterceptingProxy } from '../fixtures/releases/intercepting-proxy.js';

const github = await MockGitHub.start();
const proxy = await InterceptingProxy.start(github.url);
t.teardown(() => {
  proxy.stop();
  github.stop();
});
github.main.set(CONTRACT_FILE.name, CONTRACT_FILE.text);
const forge = forgeAt('github', proxy.url, GITHUB_TOKEN);

testForge(t, {
  forge,
  proxy,
  count: async (text) => github.pulls.filter(({ body }) => body.includes(text)).length,
  deleteBranch: async (name) => github.branches.delete(name),
});

t.test('a merged pull request is recognized', async (t) => {
  await proposeLine(forge, 'merged');
  Object.assign(github.pulls.at(-1)!, { state: 'closed', merged_at: '2026-01-31T12:00:00Z' });
  matches(t, await proposeLine(forge, 'merged'), { state: 'merged' });
});

t.test('a large file, a wrong token and a rate limit are reported', async (t) => {
  github.main.set('large.txt', 'x'.repeat(2 ** 20 + 1));
  await rejectsWith(t, proposeLine(forge, 'large', 'large.txt'), { message: /too large/ });
  await rejectsWith(t, proposeLine(forgeAt('github', proxy.url, 'wrong'), 'denied'), {
    message: /status 401/,
  });
  github.retryAfterSeconds = 60;
  matches(t, await proposeLine(forge, 'limited').catch(toFailure), { retryAfterSeconds: 60 });
});
