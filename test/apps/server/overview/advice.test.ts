/** The console shows the overview's advice and the API's errors, and edits three files itself. */
import { readdirSync, readFileSync } from 'node:fs';
import t from 'tap';

const SOURCES = new URL('../../../../../src/', import.meta.url);
const FOLDERS = ['apps/server/overview/', 'actors/api-keys/', 'apps/server/edits/'];
const ADVICE = /\b(?:nextStep:|const detail =)[^;]*?(?:[,;]\n)/g;
const ABOUT_YAML = /\b(?:teams|roles|budgets)\.yaml|\{name: /;

t.test('no advice sends an administrator to teams.yaml, roles.yaml or budgets.yaml', async (t) => {
  const advice = FOLDERS.flatMap((folder) =>
    readdirSync(new URL(folder, SOURCES)).flatMap(
      (name) => readFileSync(new URL(folder + name, SOURCES), 'utf8').match(ADVICE) ?? [],
    ),
  );
  t.ok(advice.length > 40);
  t.strictSame(
    advice.filter((text) => ABOUT_YAML.test(text)),
    [],
  );
});
