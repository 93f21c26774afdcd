/**
 * Follows the numbered steps with which each guide begins, on one setup, and compares their output
 * with the page's. A mock replaces the providers and the MCP server, and `claude` is simulated.
 */

import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { parse, stringify } from 'yaml';
import { signIn } from '#coding-agents/claude-code/sign-in.js';
import { call, streamOf } from '../fixtures/gateway/client.js';
import { TestMcpServer } from '../fixtures/gateway/mcp-server.js';
import { PROVIDER_KEY, WITHIN_MS } from '../fixtures/gateway/site.js';
import { containing, matches } from '../fixtures/match.js';
import { budgetsAtNoon, NOON_ZONE } from '../fixtures/noon-zone.js';
import { eventually } from '../fixtures/programs/halo-server.js';
import { NewSetup } from '../fixtures/programs/new-setup.js';
import { CHECKOUT_PATH } from './checkout-path.js';
import { shows } from './expected-output.js';

/** In name order, which begins with the page that connects the agent. */
const GUIDES = readdirSync('docs/guides').sort();
/** It needs an identity provider, which the tutorial's test has. */
const SSO = 'sso.md';
/** It needs an identity provider and a proxy, which the sign-in's own tests have. */
const SIGN_IN = 'claude-code-sign-in.md';
const IN_CONSOLE = 'Change settings in the console';
const COMPARISON = 'Choose between';

/** The blocks inside the first section's steps, each with the last file that the text names. */
function blocksOf(guide: string) {
  const sections = readFileSync(join('docs/guides', guide), 'utf8').split(/^##+ /m);
  // The browser tests cover the console's section, and a comparison has no steps.
  const [, section = ''] = sections.filter(
    (one) => !one.startsWith(IN_CONSOLE) && !one.startsWith(COMPARISON),
  );
  return [...section.matchAll(/(.*?)^ {3}```(\w+)\n(.*?)^ {3}```/gms)].map(
    ([, prose = '', language, text = '']) => ({
      file: prose.match(/(?<=`)[\w/]+\.(yaml|cedar)(?=`)/g)?.at(-1) ?? '',
      language,
      text: text.replaceAll(/^ {3}/gm, ''),
    }),
  );
}

/** Adds the entries to the file's lists, where they replace those of the same name. */
function addTo(path: string, text: string): void {
  const settings = existsSync(path) ? parse(readFileSync(path, 'utf8')) : {};
  for (const [key, value] of Object.entries<any>(parse(text))) {
    const isKept = ({ name }: any) => !name || !value.some((one: any) => one.name === name);
    settings[key] = Array.isArray(settings[key])
      ? [...settings[key].filter(isKept), ...value]
      : value;
  }
  writeFileSync(path, stringify(settings));
}

/** Calls the model, and has the hook evaluate a command, which is never run. */
async function useAgent(setup: NewSetup): Promise<void> {
  const { apiKeyHelper, hooks } = JSON.parse(setup.read('.claude/settings.json'));
  const token = (await setup.spawn('sh', ['-c', apiKeyHelper])).out.trim();
  await call(setup.ready.gatewayUrl, token, streamOf('messages', { model: 'claude-haiku-4-5' }));
  const tool = { tool_name: 'Bash', tool_input: { command: 'kubectl get pods' } };
  const EVENT = JSON.stringify({ session_id: 'one', cwd: setup.home, ...tool });
  const hook = hooks.PreToolUse[0].hooks[0].command;
  await setup.spawn('sh', ['-c', `echo "$EVENT" | (${hook})`], { EVENT });
}

t.test('each guide begins with steps that show an output', async (t) => {
  const outputOf = (guide: string) => blocksOf(guide).find(({ language }) => language === 'text');
  for (const guide of GUIDES.filter((name) => name !== SIGN_IN)) t.ok(outputOf(guide), guide);
  const settings = blocksOf(SIGN_IN).find(({ language }) => language === 'json');
  t.strictSame(JSON.parse(settings!.text), signIn.machineSettings('https://halo.example.com'));
  const tutorial = readFileSync('docs/getting-started/tutorial.md', 'utf8');
  matches(t, tutorial, containing(outputOf(SSO)!.text));
});

t.test('the steps print what the guides show', async (t) => {
  const setup = await NewSetup.init(t, ['anthropic']);
  setup.moveToNoon();
  // The fixture observes, but the guides show the default.
  setup.edit('halos/policy/halos.yaml', (text) => text.replace('mode: observe', 'mode: enforce'));
  const mcp = await new TestMcpServer().listen();
  t.teardown(() => mcp.close());
  await setup.up();
  const directory = join(setup.home, 'halos');
  for (const name of ['openai', 'ops'])
    writeFileSync(join(directory, `secrets/${name}.key`), PROVIDER_KEY, { mode: 0o600 });
  setup.edit('halos/policy/workloads.yaml', (text) =>
    text.replaceAll(/# - \S+\/mcp\/docs/g, `- ${setup.ready.gatewayUrl}/mcp/ops`),
  );
  const localized = (text: string): string =>
    budgetsAtNoon(text)
      .replaceAll('Europe/Berlin', NOON_ZONE)
      .replaceAll('http://127.0.0.1:8100', setup.ready.gatewayUrl)
      .replace('https://api.openai.com', setup.provider.url)
      .replace('https://ops.example.com/mcp', mcp.url);
  const run = async (script: string): Promise<string> => {
    if (script.startsWith('halo init')) return setup.output;
    if (script.startsWith('claude')) return useAgent(setup).then(() => '');
    const variables = { PATH: CHECKOUT_PATH, USER: 'ann' };
    const { code, out, err } = await setup.spawn('sh', ['-ec', script], variables, directory);
    return code === 0 ? out + err : `Exit code ${code}: ${JSON.stringify(out + err)}`;
  };
  for (const guide of GUIDES.filter((name) => name !== SSO && name !== SIGN_IN)) {
    let script = '';
    let output = '';
    for (const { file, language, text: written } of blocksOf(guide)) {
      const text = localized(written);
      if (language === 'yaml') addTo(join(directory, file), text);
      else if (language === 'cedar') writeFileSync(join(directory, file), text);
      else if (language === 'sh') {
        script = text;
        output = await run(script);
      } else {
        // A changed file and a call's usage each take a few seconds to arrive.
        const isShown = async (): Promise<boolean> => {
          if (!shows(output, text)) output = await run(script);
          return shows(output, text);
        };
        const wasShown = await eventually(isShown, WITHIN_MS).then(
          () => true,
          () => false,
        );
        t.ok(wasShown, `${guide}: ${script.split('\n')[0]}`, { output, expected: text });
      }
    }
  }
});
