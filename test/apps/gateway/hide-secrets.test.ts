/** What the replacement of secrets changes in a request, and what it leaves alone. */

import { generateKeyPairSync } from 'node:crypto';
import * as fc from 'fast-check';
import t from 'tap';
import { CleanTexts } from '#apps/gateway/findings/clean-texts.js';
import { scanBody } from '#apps/gateway/findings/scan-body.js';
import { JsonObject } from '#apps/gateway/http/json-object.js';
import { secretCorpus } from '#load/data/secret-corpus.js';
import type { OwnFormat } from '#secrets/own-formats.js';
import { gitHubToken, randomText } from '../../fixtures/generated-secrets.js';
import { matches } from '../../fixtures/match.js';
import { brieflyHidden, HIDING, hidden, hide, locate, PLACEHOLDER } from './fixtures/hiding.js';

const TOKEN = gitHubToken('hidden');
const HIDDEN = hidden(TOKEN);
const PASSWORD = `a1${randomText('password', 14)}`;
const base64 = (text: string) => Buffer.from(text).toString('base64');

function hiddenText(text: string): string {
  return JSON.parse(hide({ input: text }).bytes.toString()).input;
}

/** Requests in which the client wrote `own`, and the model wrote `models`. */
function requestsWith(own: string, models: string): object[] {
  const text = { type: 'text', text: own };
  const document = { type: 'document', source: { type: 'text', data: own }, context: own };
  const image = { type: 'image', source: { type: 'base64', data: models } };
  const messages = {
    system: [text],
    messages: [
      { role: 'user', content: own },
      { role: 'system', content: [text] },
      {
        role: 'assistant',
        content: [
          { type: 'thinking', thinking: models, signature: models },
          { type: 'text', text: models },
          { type: 'tool_use', id: 'a', name: 'Bash', input: { command: models, content: models } },
        ],
      },
      {
        role: 'user',
        content: [{ type: 'tool_result', tool_use_id: 'a', content: [text, image] }],
      },
      { role: 'user', content: [document, image, { type: 'search_result', content: [text] }] },
    ],
  };
  const called = { id: 'a', function: { name: 'Bash', arguments: models } };
  const chat = {
    messages: [
      { role: 'developer', content: own },
      { role: 'user', content: [text, { type: 'image_url', image_url: { url: models } }] },
      { role: 'assistant', content: models, tool_calls: [called] },
      { role: 'tool', tool_call_id: 'a', content: own },
    ],
  };
  const responses = {
    instructions: own,
    input: [
      { type: 'message', role: 'developer', content: [{ type: 'input_text', text: own }] },
      {
        type: 'reasoning',
        content: [{ type: 'reasoning_text', text: models }],
        encrypted_content: models,
      },
      { type: 'message', role: 'assistant', content: [{ type: 'output_text', text: models }] },
      { type: 'custom_tool_call', call_id: 'a', name: 'exec', input: models },
      {
        type: 'custom_tool_call_output',
        call_id: 'a',
        output: [{ type: 'input_text', text: own }],
      },
      { type: 'function_call', call_id: 'b', name: 'read', arguments: models },
      { type: 'function_call_output', call_id: 'b', output: own },
      { type: 'shell_call_output', call_id: 'c', output: [{ stdout: own, stderr: own }] },
    ],
  };
  return [messages, chat, responses, { system: own, input: own }];
}

t.test('only the client’s own text changes, in each API', async (t) => {
  const other = gitHubToken('of the model');
  const expected = requestsWith(`a ${HIDDEN} b`, other);
  for (const [at, request] of requestsWith(`a ${TOKEN} b`, other).entries()) {
    const { bytes, secrets } = hide(request);
    t.equal(bytes.toString(), JSON.stringify(expected[at]));
    matches(t, secrets, [{ kind: 'GitHub token', hidden: true }]);
  }
});

t.test('a secret in any other field stays, and is reported as forwarded', async (t) => {
  const inTurn = (role: string, block: object) => ({ messages: [{ role, content: [block] }] });
  for (const request of [
    { metadata: { user_id: TOKEN } },
    { tools: [{ name: 'deploy', input_schema: { default: TOKEN } }] },
    { a_new_field: [{ nested: TOKEN }] },
    { input: [{ type: 'a_new_item', id: 'a', note: TOKEN }] },
    { messages: [{ role: 'user', content: 'Hello', note: TOKEN }] },
    inTurn('user', { type: 'a_new_block', note: TOKEN }),
    inTurn('assistant', { type: 'mcp_tool_result', content: [{ type: 'text', text: TOKEN }] }),
  ]) {
    const { bytes, secrets } = hide(request);
    t.equal(bytes.toString(), JSON.stringify(request));
    matches(t, secrets, [{ kind: 'GitHub token', hidden: undefined }], JSON.stringify(request));
  }
});

t.test('a template in a URL stays, and so does the name of a company’s variable', async (t) => {
  for (const password of ['__NexusCred1__', 'myUserName1']) {
    const url = `https://ci:${password}@nexus.corp.com/npm`;
    t.equal(hiddenText(url), url);
  }
  const format = { name: 'key', prefix: 'KEY=', alphabet: 'hex', minLength: 16, maxLength: 64 };
  const textWith = (key: string) => `A_KEY=${key}\nKEY="${key}"\nKEY=0000000000000000`;
  const input = textWith('9f8e7d6c5b4a39281706');
  const { bytes } = hide({ input }, { locate: new CleanTexts().locator([format as OwnFormat]) });
  t.equal(JSON.parse(`${bytes}`).input, textWith(hidden('9f8e7d6c5b4a39281706')));
});

t.test('a field is excused only where it identifies an item or opens an MCP server', async (t) => {
  const found = (request: object) => hide(request).secrets.length;
  const headers = { authorization: TOKEN };
  t.equal(found({ tools: [{ type: 'mcp', headers }] }), 0);
  t.equal(found({ mcp_servers: [{ type: 'url', authorization_token: TOKEN }] }), 0);
  t.equal(found({ metadata: { headers } }), 1);
  t.equal(found({ tools: [{ input_schema: { properties: { name: { default: TOKEN } } } }] }), 1);
  t.equal(found({ input: [{ type: 'mcp_call', id: 'a', name: 'read', output: TOKEN }] }), 1);
});

t.test('a request without a secret keeps its buffer', async (t) => {
  for (const request of requestsWith('nothing', TOKEN)) {
    const body = new JsonObject(Buffer.from(JSON.stringify(request)));
    t.equal(scanBody(body, { locate, hiding: HIDING }).bytes, body.bytes);
  }
});

t.test('every other byte stays, however the JSON is written', async (t) => {
  const escaped = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  /** A text as it stands in a JSON string, with some of its characters escaped. */
  const written = (text: fc.Arbitrary<string>) =>
    fc
      .tuple(text, fc.iterator(fc.nat(3), { minLength: Number.POSITIVE_INFINITY }))
      .map(([value, choices]) =>
        [...value]
          .map((one) =>
            choices.next().value === 0
              ? one.split('').map(escaped).join('')
              : JSON.stringify(one).slice(1, -1),
          )
          .join(''),
      );
  const unit = fc.constantFrom('"', '\\', '\n', 'é', '→', '😀', '{', '[', ',', ':', '/', ' ', 'u');
  const filler = written(fc.string({ unit, maxLength: 12 }));
  const space = fc.constantFrom('', ' ', '\n\t', '\r\n');
  const turn = fc.record({
    before: filler,
    token: written(fc.constant(TOKEN)),
    after: filler,
    space,
  });
  const property = fc.property(fc.array(turn, { minLength: 1, maxLength: 4 }), (turns) => {
    const json = (secretOf: (token: string) => string) => {
      const messages = turns.map(({ before, token, after, space: gap }) => {
        const own = `"${before} ${secretOf(token)} ${after} ${secretOf(token)}"`;
        return (
          `{"role":"assistant","content":${gap}"${before} ${token}"},${gap}` +
          `{"n":[1.50,{},[]],"\\u0063ontent"${gap}:[{"type":"text","text":${own}}],"role":"user"}`
        );
      });
      const first = `{"role":"user","content":"${secretOf(TOKEN)}"}`;
      return `{"seed":12345678901234567890,"messages":[${first},${messages.join()}]}`;
    };
    return hide(json((token) => token)).bytes.equals(Buffer.from(json(() => HIDDEN)));
  });
  await fc.assert(property, { numRuns: 300 });
  t.pass('for 300 random requests');
});

t.test('each form is replaced whole, and overlapping ones share a placeholder', async (t) => {
  const awsSecret = randomText('aws', 40);
  for (const [text, kind, secret] of [
    [`https://ann:${TOKEN}@github.com/a`, 'GitHub token', TOKEN],
    [`token: ${base64(TOKEN)}\n`, 'GitHub token', base64(TOKEN)],
    [`It is ${TOKEN}.`, 'GitHub token', TOKEN],
    [`aws_secret_access_key = ${awsSecret}\nnext`, 'AWS secret key', awsSecret],
    [`secretAccessKey: ${base64(awsSecret)}`, 'AWS secret key', base64(awsSecret)],
    [`PW=${PASSWORD}\nURL=postgres://app:${PASSWORD}@db.acme.io/a`, 'URL password', PASSWORD],
    [`DB_PASSWORD="${PASSWORD}"\nmysql -p${PASSWORD}`, 'DB_PASSWORD value', PASSWORD],
  ] as const) {
    const sent = hiddenText(text);
    t.equal(sent, text.replaceAll(secret, hidden(secret)), kind);
    t.equal(hiddenText(sent), sent, 'a placeholder is no secret');
  }
});

t.test('a private key is replaced with all its lines, also if its end is cut off', async (t) => {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 1_024 });
  const pem = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString().trim();
  const placeholder = hiddenText(pem);
  t.equal(placeholder.replace(PLACEHOLDER, ''), '');
  for (const key of [
    pem,
    pem.replaceAll('\n', '\r\n'),
    pem.replaceAll('\n', '\\n'),
    pem.replaceAll('\n', '\n    12→'),
    pem.replaceAll('\n', '\nkey.pem-14-'),
    pem.slice(0, 28 + 5 * 65 + 30),
  ]) {
    t.equal(hiddenText(`one\n${key}\nand two`), `one\n${placeholder}\nand two`);
  }
  t.equal(hiddenText(`${pem}\n${pem}`), `${placeholder}\n${placeholder}`);
});

t.test('a later turn never changes the bytes of an earlier one', async (t) => {
  const turns = [PASSWORD, `mysql://app:${PASSWORD}@db.acme.io`, `PW=${PASSWORD}`].map(
    (content) => ({ role: 'user', content }),
  );
  const sent = [1, 2, 3].map((count) => hide({ messages: turns.slice(0, count) }));
  const [one, two, three] = sent.map(({ bytes }) => bytes.toString().slice(0, -2));
  t.ok(two!.startsWith(one!) && three!.startsWith(two!));
  t.equal(three!.split(PASSWORD).length, 2, 'the later turn has lost the password too');
  matches(t, sent[2]!.secrets, [{ hidden: undefined }], 'the first turn has leaked it');
});

t.test('a secret that the model’s own output repeats is not called hidden', async (t) => {
  for (const request of requestsWith(TOKEN, TOKEN).slice(0, 3)) {
    matches(t, hide(request).secrets, [{ hidden: undefined }]);
  }
  const repeated = (own: string, models: string) =>
    hide({
      messages: [
        { role: 'user', content: own },
        { role: 'assistant', content: models },
      ],
    });
  const encoded = base64(`ann:${TOKEN}`);
  matches(t, repeated(encoded, encoded).secrets, [{ hidden: undefined }], 'in base64');
  const later = Array.from({ length: 150 }, (_, at) => gitHubToken(`${at}`)).join(' ');
  const { secrets } = repeated(`${TOKEN} ${later}`, TOKEN);
  t.equal(secrets.filter((one) => !one.hidden).length, 1, 'before many others');
});

t.test('a password that is also an ordinary word is replaced only in its URL', async (t) => {
  const text = (password: string) => `postgres://app:${password}@db.acme.io in /srv/AcmeShop2`;
  t.equal(hiddenText(text('AcmeShop2')), text(hidden('AcmeShop2')));
});

t.test('a file of many variables does not let a later password through', async (t) => {
  const lines = Array.from({ length: 40 }, (_, at) => `SECRET=7${randomText(`${at}`, 40)}`);
  const turns = [lines.join('\n'), `mysql://app:${PASSWORD}@db.acme.io`, `mysql -p${PASSWORD}`];
  const { bytes } = hide({ messages: turns.map((content) => ({ role: 'user', content })) });
  t.notOk(bytes.includes(PASSWORD));
});

t.test('a long list is replaced whole, and grows little', async (t) => {
  const text = Array.from({ length: 3_000 }, (_, at) => gitHubToken(`${at}`)).join('\n');
  const { bytes, secrets } = hide({ input: text });
  t.notOk(bytes.includes('ghp_'));
  t.ok(bytes.length < text.length);
  t.equal(secrets.length, 101);
  const leaked = hide({ input: text, metadata: { user_id: TOKEN } }).secrets;
  t.equal(leaked.filter((one) => !one.hidden).length, 1, 'a leak after it is still reported');
});

t.test('equal secrets have equal placeholders, and different ones differ', async (t) => {
  const other = `b2${randomText('other', 14)}`;
  const text = `A_PASSWORD=${PASSWORD}\nB_PASSWORD=${other}\nmysql://a:${PASSWORD}@db.acme.io`;
  const [first, second, third] = hiddenText(text).match(PLACEHOLDER)!;
  t.equal(first, third, 'whatever reveals the secret');
  t.not(first, second);
  const inUrl = `A_PASSWORD=${PASSWORD}@x\nmysql://a:${PASSWORD}%40x@db.acme.io`;
  t.equal(new Set(hiddenText(inUrl).match(PLACEHOLDER)).size, 1, 'a URL’s escapes do not count');
  const [plain, withNewline] = [TOKEN, `${TOKEN}\n`].map((one) => hiddenText(base64(one)));
  t.not(plain, withNewline, 'a stray newline in an encoded secret shows');
});

t.test('only the secret changes in a saved rule and in a tool’s description', async (t) => {
  const requestWith = (secret: string) => ({
    tools: [{ name: 'deploy', description: `Uses ${secret}.` }],
    safeguards: [{ rules: { allow: [{ rule: `Bash(GH_TOKEN=${secret} gh pr list)` }] }, v: 1 }],
  });
  const { bytes, secrets } = hide(requestWith(TOKEN));
  t.equal(`${bytes}`, JSON.stringify(requestWith(brieflyHidden(TOKEN))));
  matches(t, secrets, [{ hidden: true, tool: 'the settings' }]);
});

t.test('a value that the model made up is neither hidden nor reported', async (t) => {
  const fixture = `const TOKEN = '${TOKEN}';`;
  const written = { name: 'Write', arguments: JSON.stringify({ content: fixture }) };
  for (const request of [
    {
      messages: [
        { role: 'assistant', content: [{ type: 'tool_use', id: 'a', input: { text: fixture } }] },
        { role: 'user', content: [{ type: 'tool_result', tool_use_id: 'a', content: 'ok' }] },
        { role: 'user', content: `${fixture} ${base64(TOKEN)}` },
      ],
    },
    {
      messages: [
        { role: 'assistant', content: fixture },
        { role: 'tool', content: fixture },
      ],
    },
    {
      input: [
        { type: 'function_call', call_id: 'a', ...written },
        { type: 'function_call_output', call_id: 'a', output: fixture },
      ],
    },
  ]) {
    for (const hiding of [HIDING, undefined]) {
      const { bytes, secrets } = hide(request, { hiding });
      t.strictSame([`${bytes}`, secrets], [JSON.stringify(request), []]);
    }
  }
});

t.test('a value that the model learned from the client is a leak', async (t) => {
  const assignment = `DB_PASSWORD=${PASSWORD}`;
  const messages = [
    { role: 'user', content: `Sign in with ${PASSWORD}, please.` },
    { role: 'assistant', content: assignment },
    { role: 'tool', content: assignment },
  ];
  matches(t, hide({ messages }).secrets, [{ hidden: undefined }]);
  const options = { hiding: undefined, skipsUserText: true };
  matches(t, hide({ messages }, options).secrets, [{ hidden: undefined }]);
  const repeated = { type: 'text', text: assignment };
  for (const given of [
    { type: 'code_execution_tool_result', content: { stdout: assignment } },
    { type: 'file_search_call', results: [{ text: assignment }] },
    { type: 'text', text: 'It says:', citations: [{ cited_text: assignment }] },
  ]) {
    const later = [{ role: 'assistant', content: [given, repeated] }, messages[2]];
    matches(t, hide({ messages: later }).secrets, [{ hidden: undefined }], given.type);
  }
  const quoted = `${PASSWORD}"x`;
  const turns = [quoted, `password: '${quoted}'`].map((content) => ({ role: 'tool', content }));
  matches(t, hide({ messages: turns }).secrets, [{ hidden: undefined }], 'with a quote');
});

t.test('a harmless value stays, unless it is encoded together with a secret', async (t) => {
  const other = gitHubToken('real');
  const both = base64(`${TOKEN} ${other}`);
  const isHarmless = (value: string) => value === TOKEN;
  const { bytes, secrets } = hide({ input: `${TOKEN} ${both}` }, { isHarmless });
  t.equal(JSON.parse(`${bytes}`).input, `${TOKEN} ${hidden(both)}`);
  t.equal(secrets.length, 1);
});

t.test('each of a thousand passwords is hidden where it recurs', async (t) => {
  const passwords = Array.from({ length: 1_000 }, (_, at) => `a1B2${randomText(`${at}`, 40)}`);
  const turns = [passwords.map((one) => `DB_PASSWORD=${one}`), passwords];
  const messages = turns.map((lines) => ({ role: 'user', content: lines.join('\n') }));
  const [named, bare] = JSON.parse(`${hide({ messages }).bytes}`).messages;
  t.ok(named.content.match(PLACEHOLDER).length > 900);
  t.equal(bare.content, named.content.replaceAll('DB_PASSWORD=', ''));
});

t.test('a finding names the file or the command, without its other arguments', async (t) => {
  for (const [input, place] of [
    [{ file_path: '/srv/shop/größe.env' }, 'shop/größe.env'],
    [{ filePath: 'C:\\Users\\ann\\shop\\.env' }, 'shop/.env'],
    [{ command: 'cd /srv/shop && sed -n 1,20p config/app.yaml' }, 'sed … config/app.yaml'],
    [{ cmd: 'kubectl get secret shop -o yaml' }, 'kubectl get secret …'],
    [{ command: ['bash', '-lc', 'cat .env'] }, 'cat .env'],
    [{ command: `mysql -u root -p sesame --password=${PASSWORD}` }, 'mysql …'],
    [{ command: `KEY=${PASSWORD} printenv` }, undefined],
    [{ command: 'echo sesame | docker login' }, 'echo …'],
    [{ command: `grep -n ${PASSWORD}.abc ~/.netrc` }, 'grep … ~/.netrc'],
    [{ path: `/a\u2028b/${'x'.repeat(70)}.env` }, `a b/${'x'.repeat(70)}.env`],
    [{ path: `${'😀'.repeat(90)}.env` }, `…${'😀'.repeat(76)}.env`],
    [{ command: 7 }, undefined],
  ] as const) {
    const asText = { type: 'function_call', call_id: 'a', arguments: JSON.stringify(input) };
    for (const call of [asText, { type: 'tool_use', id: 'a', input }]) {
      const result = { type: 'function_call_output', call_id: 'a', output: TOKEN };
      t.equal(hide({ input: [call, result] }).secrets[0]?.place, place);
    }
  }
  const input = [
    {
      type: 'custom_tool_call',
      call_id: 'a',
      input: `await tools.exec_command({cmd: 'cat .env'})`,
    },
    { type: 'custom_tool_call_output', call_id: 'a', output: TOKEN },
  ];
  t.equal(hide({ input }).secrets[0]?.place, 'cat .env', 'in a script of Codex');
});

t.test('in any mix of the corpus, no byte outside a secret changes', async (t) => {
  const filler = fc.string({ unit: fc.constantFrom('"', '\\', 'é', '→', '😀', '{', ' ') });
  const picks = fc.array(fc.tuple(fc.nat(), filler), { minLength: 1, maxLength: 12 });
  const property = fc.property(fc.nat(299), picks, (seed, chosen) => {
    const corpus = secretCorpus(`s${seed}`);
    const turns = chosen.map(([at, before]) => ({ before, ...corpus[at % corpus.length]! }));
    const messages = turns.map(({ before, text }) => ({
      role: 'tool',
      content: `${before}\n${text}`,
    }));
    const sent = JSON.parse(`${hide({ messages }).bytes}`).messages;
    for (const [at, { before, text, secrets }] of turns.entries()) {
      const kept = sent[at].content.split(PLACEHOLDER).map(RegExp.escape);
      const { indices } = new RegExp(`^${kept.join('([^]+?)')}$`, 'd').exec(`${before}\n${text}`)!;
      for (const [start, end] of indices!.slice(1) as number[][]) {
        const [from, to] = [start!, end!].map((index) => index - before.length - 1);
        // The corpus marks only the random part of a value, but these prefixes belong to it too.
        const [prefix] = /^(?:neo4j\/|django-insecure-)?/.exec(text.slice(from))!;
        if (!secrets.some((one) => one.start <= from! + prefix.length && to! <= one.end)) {
          throw new Error(`This is no secret: ${text.slice(from, to)}`);
        }
      }
    }
  });
  await fc.assert(property, { numRuns: 100 });
  t.pass('and the body stays valid JSON');
});

t.test('a secret that stays between large images is not called hidden', async (t) => {
  const image = { type: 'image', source: { type: 'base64', data: 'QUJD'.repeat(5_000) } };
  const secretsWith = (id: string) => {
    const content = [{ type: 'text', text: TOKEN }, image, { type: 'text', id }, image];
    return hide({ messages: [{ role: 'user', content }] }).secrets;
  };
  matches(t, secretsWith('a'), [{ hidden: true }]);
  matches(t, secretsWith(TOKEN), [{ hidden: undefined }]);
});

t.test('a request with more placeholders than any context holds is rejected', async (t) => {
  const withPlaces = (count: number) => ({
    input: `DB_PASSWORD=${PASSWORD}${` ${PASSWORD}`.repeat(count - 1)}`,
  });
  t.notOk(hide(withPlaces(50_000)).bytes.includes(PASSWORD));
  t.throws(() => hide(withPlaces(50_001)), /more than 50000 places/);
});
