import t from 'tap';
import { SecretWatch } from '#apps/gateway/findings/secret-watch.js';
import { JsonObject } from '#apps/gateway/http/json-object.js';
import { gitHubToken } from '../../fixtures/generated-secrets.js';

const TOKEN = gitHubToken('one');
const FIRST = 'the first result';
const SAME = 'the same result';

/** Returns a function that scans turns of tool results. */
function watching() {
  const watch = new SecretWatch();
  return (...turns: string[][]) => {
    const messages = turns.flatMap((results) => [
      { role: 'assistant' },
      ...results.map((content) => ({
        role: 'tool',
        tool_call_id: 'functions.read_file:0',
        content,
      })),
    ]);
    return watch.scan('ann', new JsonObject(Buffer.from(JSON.stringify({ messages }))), {});
  };
}

t.test('each turn of a conversation without secrets is scanned once', async (t) => {
  const scan = watching();
  const scans = [scan([FIRST]), scan([FIRST]), scan([FIRST], [SAME])];
  t.strictSame(
    scans.map(({ scanned }) => scanned),
    [FIRST.length, 0, SAME.length],
  );
});

t.test('a secret is found in each later call, which can go to another provider', async (t) => {
  const scan = watching();
  for (const later of [[], [[FIRST]], [[FIRST], [SAME]]]) {
    t.equal(scan([TOKEN], ...later).secrets.length, 1);
  }
});

t.test('an equal result in another conversation hides nothing before it', async (t) => {
  const scan = watching();
  scan(['x'.repeat(TOKEN.length), SAME]);
  t.equal(scan([TOKEN, SAME]).secrets.length, 1);
  scan([FIRST], [SAME]);
  t.equal(scan([`key ${TOKEN}`], [SAME]).secrets.length, 1);
});
