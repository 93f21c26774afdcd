/**
 * The manual's recipes for jobs and dev containers, where the project's Node is too old for
 * `halod`. The agent is a script that prints the version of its Node, and calls its hook.
 */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { parse } from 'yaml';
import { shellWord } from '#command-line/program/shell-word.js';
import { CLAUDE_CODE } from '#test/coding-agents/fixtures/real-clients.js';
import { requirePrograms } from '#test/fixtures/installed.js';
import { matches } from '#test/fixtures/match.js';
import { CiRunner, NOT_ON_GITHUB, recipeWith } from './fixtures/ci-runner.js';
import { CURRENT, OLD, otherNode, requireOldNode, writeScript } from './fixtures/other-node.js';

const AGENT = `[ "$1" = -p ] || exit
node -p process.version
hook=$(node -p 'require(process.env.CLAUDE_CONFIG_DIR + "/settings.json")
  .hooks.PreToolUse[0].hooks[0].command')
echo '{"session_id":"s","cwd":"/","tool_name":"Bash","tool_input":{"command":"ls"}}' |
  sh -c "$hook"`;
/** It rejects `halod`, which would otherwise find the Node of the test's own machine. */
const PROJECT_NODE = `case $1 in */halod) exit 9 ;; esac\nexec ${shellWord(OLD)} "$@"`;
const FINISHED = /The hook saw 1 tool call\.[\s\S]* did not stop this job/;

const page = (name: string): string => readFileSync(`docs/${name}.md`, 'utf8');
const [, IMAGE_NODE = ''] = /^COPY --from=node:\S+ \S+ (\S+)$/m.exec(page('operations/devices'))!;

async function testRecipes(t: Test): Promise<void> {
  const root = t.testdir();
  const client = { ...CLAUDE_CODE, program: writeScript(join(root, 'claude'), AGENT) };
  const runner = await CiRunner.start(t, 'claude-code', client, 'files');
  writeScript(join(root, 'node'), PROJECT_NODE);
  const PATH = `${root}:/usr/bin:/bin`;
  const inImage = (script: string, node: string): string => {
    const copy = otherNode(join(root, 'image/node'), node);
    return script.replaceAll(dirname(IMAGE_NODE), dirname(copy));
  };

  await t.test('GitHub', async (t) => {
    const run = await runner.run([], { variables: { PATH } });
    matches(t, await run.ended, { code: 0, out: /^v22\.\S+\n$/ });
    matches(t, await run.finish(), { code: 0, out: FINISHED });
    const preparation = (recipe: string): string =>
      JSON.stringify(parse(recipe).steps).match(/\{"run":"echo.*?halod\\" setup/)![0];
    const [, forWorkloads = ''] = /```yaml\n(permissions.*?)```/s.exec(
      page('integrations/workloads'),
    )!;
    for (const other of [forWorkloads, ...['claude-code-action', 'codex-action'].map(recipeWith)]) {
      t.equal(preparation(other), preparation(recipeWith('EGRESS_TOKEN')));
    }
  });

  const JOBS = {
    // GitLab reports only the last command of a script that does not stop by itself.
    GitLab: {
      script: `set +e\n${parse(recipeWith('id_tokens')).agent.script[0]}`,
      claims: { project_id: '123456', ref_path: 'refs/heads/main', pipeline_source: 'push' },
    },
    'a pod': {
      script: parse(recipeWith('kind: Pod')).spec.containers[0].args[0],
      claims: { sub: 'system:serviceaccount:ci:release-bot' },
    },
  };
  for (const [name, { script, claims }] of Object.entries(JOBS)) {
    await t.test(name, async (t) => {
      const run = async (node: string, more = {}) => {
        const job = await runner.newMachine([], { variables: { ...NOT_ON_GITHUB, PATH } });
        const ID_TOKEN = await runner.issuer.idToken('halos', '', claims);
        const JOB = join(job.folder, 'temp');
        const variables = { ID_TOKEN, JOB, TMPDIR: JOB, ID_TOKEN_FILE: join(JOB, 'id'), ...more };
        await job.shell('printf %s "$ID_TOKEN" >"$ID_TOKEN_FILE"', variables);
        return job.shell(inImage(script, node), variables);
      };
      const passed = await run(CURRENT);
      matches(t, passed, { code: 0, out: FINISHED });
      t.match(passed.out, /^v22\./m, 'the agent has the project’s Node');
      const failed = await run(CURRENT, { ID_TOKEN: 'invalid' });
      t.not(failed.code, 0);
      t.notMatch(failed.out, /^v\d/m, 'after a failed setup, the agent does not start');
    });
  }

  await t.test('a dev container', async (t) => {
    const section = page('operations/laptops').split('### Set up a dev container\n')[1]!;
    const script = /```sh\n(.*?)```/s
      .exec(section)![1]!
      .replace('https://halo.example.com', runner.setup.ready.url);
    const { shell } = await runner.newMachine([], { variables: { PATH } });
    matches(t, await shell(inImage(script, CURRENT)), { code: 0, out: /Enroll a device/ });
    matches(t, await shell(inImage(script, OLD)), { code: 1, err: /needs Node\.js 26/ });
  });
}

if (requireOldNode(t) && requirePrograms(t, 'git', 'curl'))
  await t.test('the recipes', testRecipes);
