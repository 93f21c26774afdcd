/** The real Claude Code and Codex print a token, and their user learns of it once. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { TEXT } from '../../fixtures/gateway/replies.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { gitHubToken } from '../../fixtures/generated-secrets.js';
import { ScriptedModel } from '../../fixtures/hooks/scripted-model.js';
import { matches } from '../../fixtures/match.js';
import { runSync } from '../../fixtures/programs/child.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { CLIENTS, isIsolated, runIsolated, Workstation } from './fixtures/workstation.js';

const FURTHER_TURNS = 5;
const MESSAGE = 'A secret (GitHub token) in “cat remotes.txt”';
const BUSY = /esc to interrupt/i;

if (!isIsolated()) {
  runIsolated(t, import.meta.url, 'real clients show one notice of a secret', 'tmux', 'caddy');
} else {
  for (const client of CLIENTS) {
    await t.test(client.name, async (t) => {
      const station = await Workstation.start(t, client, 'hideSecrets: false\n');
      const { setup, terminal, gateway, gatewayLink } = station;
      const model = new ScriptedModel(setup.provider);
      const token = gitHubToken(client.name);
      writeFileSync(join(setup.home, 'remotes.txt'), `origin https://${token}@example.com/shop\n`);
      const findings = async () => (await setup.admin('GET', '/secret-findings')).items;
      let sent = '';
      gatewayLink.watch((chunk) => {
        sent += chunk.toString('latin1');
        return 'pass';
      });
      const turn = async (command: string): Promise<string> => {
        const { prompt } = model.task([client.shell(command)]);
        await terminal.paste(prompt);
        await terminal.press('Enter');
        const isDone = (screen: string) => screen.includes(TEXT) && !BUSY.test(screen);
        return terminal.waitFor(isDone, 2 * WITHIN_MS, prompt);
      };

      await station.restart();
      await turn('cat remotes.txt');
      await eventually(async () => (await findings()).length > 0, WITHIN_MS, 'the finding');
      const screens: string[] = [];
      for (let count = 0; count < FURTHER_TURNS; count += 1) screens.push(await turn('true'));

      t.ok(
        screens.every((screen) => screen.includes(TEXT)),
        'every turn is answered',
      );
      const shown = screens.filter((screen) => screen.includes(MESSAGE));
      t.equal(shown.length, 1, 'one message', { screens });
      t.comment(shown[0]);
      matches(t, await findings(), [{ kind: 'GitHub token', user: 'ann', agent: client.name }]);
      const withToken = setup.provider.calls.filter(({ body }) => body.includes(token));
      t.ok(withToken.length > 2 * FURTHER_TURNS, 'the history was resent');
      const isAsSent = ({ body }: { body: Buffer }) => sent.includes(body.toString('latin1'));
      t.ok(withToken.every(isAsSent), 'the provider got the client’s bytes');
      const part = token.slice(4, 16);
      const ours = ['halos', '.halod'].map((name) => join(setup.home, name));
      t.equal(runSync('grep', ['-rlF', '-D', 'skip', part, ...ours]).code, 1, 'no file has it');
      t.notOk((setup.output + gateway.output).includes(part), 'no log has it');
    });
  }
}
