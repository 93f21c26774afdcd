import t from 'tap';
import { SecretWatch } from '#apps/gateway/findings/secret-watch.js';
import { JsonObject } from '#apps/gateway/http/json-object.js';
import { gitHubToken } from '../../fixtures/generated-secrets.js';

const TOKEN = gitHubToken('one');

/** Returns a function that sends turns of tool results, and returns the reported providers. */
function watching() {
  const reported: string[] = [];
  const watch = new SecretWatch({ add: ({ provider }) => void reported.push(provider) });
  return (turns: string[][], ...providers: string[]) => {
    const messages = turns.flatMap((results) => [
      { role: 'assistant' },
      ...results.map((content) => ({
        role: 'tool',
        tool_call_id: 'functions.read_file:0',
        content,
      })),
    ]);
    const body = new JsonObject(Buffer.from(JSON.stringify({ messages })));
    watch.scan(watch.collect({ user: 'ann', teams: [] }, undefined, body, false)!, providers);
    return reported.splice(0);
  };
}

t.test('a secret is reported for each provider that gets it, also with the history', async (t) => {
  const send = watching();
  t.strictSame(send([[TOKEN]]), []);
  t.strictSame(send([[TOKEN]], 'failed', 'spare'), ['failed', 'spare']);
  t.strictSame(send([[TOKEN], ['a']], 'spare'), []);
  t.strictSame(send([[TOKEN], ['a'], ['b']], 'third'), ['third']);
});

t.test('an equal result in another conversation hides nothing before it', async (t) => {
  const send = watching();
  send([['x'.repeat(TOKEN.length), 'same']], 'main');
  t.strictSame(send([[TOKEN, 'same']], 'main'), ['main']);
  send([['short'], ['same']], 'main');
  t.strictSame(send([[`key ${TOKEN}`], ['same']], 'main'), ['main']);
});
