/** The manual's recipes for LiteLLM and llama.cpp, against a stand-in for both. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { APIS, PATHS } from '../../fixtures/gateway/client.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { containing, matches } from '../../fixtures/match.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { NewSetup } from '../../fixtures/programs/new-setup.js';
import { applyRecipe, RecipeUser } from './fixtures/recipes.js';

const LOCAL = 'local/Qwen3:8b';
const setup = await NewSetup.init(t, ['anthropic']);
const { provider } = setup;
for (const name of ['litellm', 'llama']) {
  writeFileSync(join(setup.home, `halos/secrets/${name}.key`), `key-of-${name}`, { mode: 0o600 });
}
applyRecipe(setup, 'LiteLLM', provider.url);
applyRecipe(setup, 'llama.cpp', provider.url);
await setup.up();
const user = await RecipeUser.create(setup);

t.test('each model is served through all three APIs, at its own price', async (t) => {
  const expected: object[] = [];
  for (const [model, server, microusd] of [
    ['claude-sonnet-4-6', 'litellm', 100 * 3 + 20 * 15],
    ['coder', 'litellm', 100 * 1 + 20 * 5],
    [LOCAL, 'llama', 0],
  ] as const) {
    for (const api of APIS) {
      const { status } = await user.send(api, { model, stream: true });
      const { path, headers, json } = provider.last;
      t.strictSame([status, path, json.model], [200, PATHS[api], model]);
      matches(t, headers['x-api-key'] ?? headers.authorization, containing(`key-of-${server}`));
      const name = api === 'messages' ? `${server}-messages` : server;
      expected.unshift({ model, provider: name, microusd });
    }
  }
  const records = async (): Promise<object[]> => (await setup.admin('GET', '/calls')).items;
  await eventually(async () => (await records()).length === 9, WITHIN_MS, 'the records');
  matches(t, await records(), expected);
});

t.test('LiteLLM does not get a client’s own headers for it', async (t) => {
  for (const api of APIS) {
    await user.send(api, { model: 'coder' }, { 'x-litellm-api-key': 'other', 'x-kept': '1' });
    matches(t, provider.last.headers, { 'x-litellm-api-key': undefined, 'x-kept': '1' });
  }
});

t.test('the server’s catalog has the model for both APIs', async (t) => {
  const [{ models }] = (await setup.admin('GET', '/catalog')).items;
  matches(
    t,
    models.filter(({ name }: any) => name === LOCAL),
    [
      { dialect: 'openai', provider: 'llama', failover: undefined },
      { dialect: 'anthropic', provider: 'llama-messages', failover: undefined },
    ],
  );
});
