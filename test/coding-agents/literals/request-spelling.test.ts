/** Rules that no request can match. Commands are evaluated, never run. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { starterFiles } from '#apps/halo/init/policy-files.js';
import { checkRules } from '#apps/server/overview/rules-check.js';
import { checkFiles } from '#apps/server/policy/check-files.js';
import { failingTests } from '#apps/server/policy/policy-tests.js';
import type { StatusDocument } from '#apps/server/services.js';
import { openPolicy } from '#policy/policy.js';
import { matches } from '#test/fixtures/match.js';

const SCHEMA = new Map(starterFiles()).get('schema.cedarschema')!;
const PERMIT = 'permit (principal is Agent, action, resource);';
const ACTIONS = {
  shell: 'shell:run',
  read: 'file:read',
  write: 'file:write',
  tool: 'tool:call',
  fetch: 'egress',
} as const;
const examples = join(t.testdir(), 'tests.yaml');

type Kind = keyof typeof ACTIONS;

function checked(rules: string, more: Readonly<Record<string, string>> = {}) {
  const texts = { 'schema.cedarschema': SCHEMA, 'base.cedar': PERMIT, 'own.cedar': rules, ...more };
  return checkFiles(Object.entries(texts).map(([name, text]) => ({ name, text })));
}

function warningsOf(...given: Parameters<typeof checked>): string[] {
  const { issues, ready } = checked(...given);
  if (ready === undefined) throw new Error(JSON.stringify(issues));
  return issues.filter(({ code }) => code.startsWith('never_')).map(({ message }) => message);
}

function forbid(kind: Kind, condition: string): string {
  const fields = condition.match(/(?<=context\.)\w+/g) ?? [];
  const guards = fields.map((field) => `context has ${field} && `).join('');
  const scope = `principal, action == Action::"${ACTIONS[kind]}", resource`;
  return `@id("own") forbid (${scope}) when { ${guards}${condition} };`;
}

async function stops(kind: Kind, condition: string, example: string): Promise<boolean> {
  const test = { [kind]: example, expect: 'deny', policy: 'own' };
  writeFileSync(examples, JSON.stringify({ tests: [test] }));
  const { policy } = openPolicy(checked(forbid(kind, condition)));
  return (await failingTests(policy!, examples)).length === 0;
}

const HOME = '/Users/ann';
const PROJECT = `${HOME}/project`;

/** A condition as a newcomer writes it, and a call that it is meant for. */
const MISSPELLED: readonly (readonly [Kind, string, string])[] = [
  ['shell', 'resource == Program::"npm publish"', 'npm publish --access public'],
  ['shell', 'resource == Program::"git push --force"', 'git push origin main --force'],
  ['shell', 'resource == Program::"rm -rf"', 'rm -fr build'],
  ['shell', 'resource == Program::"/usr/bin/curl"', 'curl example.com'],
  ['shell', 'resource == Program::"./deploy.sh"', './deploy.sh'],
  ['shell', 'resource == Program::"kubectl.exe"', 'kubectl.exe get pods'],
  ['shell', 'resource == Program::"terraform *"', 'terraform apply'],
  ['shell', 'resource == Program::"Terraform"', 'terraform apply'],
  ['shell', 'resource == Program::"sudo rm"', 'sudo rm a'],
  [
    'shell',
    'resource == Program::"docker" && context.subcommands.contains("push")',
    'docker push a',
  ],
  [
    'shell',
    'resource in [Program::"npm", Program::"yarn"] && context.command like "pub*"',
    'npm publish',
  ],
  ['shell', 'context.command like "^npm publish"', 'npm publish'],
  ['shell', 'context.command like "git push.*--force"', 'git push origin --force'],
  ['shell', 'context.command like ".*npm publish.*"', 'npm publish'],
  ['shell', 'context.command like "terraform.*destroy"', 'terraform destroy'],
  ['shell', 'context.command like "npm publish:*"', 'npm publish'],
  ['shell', 'context.command == "rm -rf:*"', 'rm -rf build'],
  ['shell', 'context.subcommands.contains("git push:*")', 'git push origin'],
  ['shell', 'resource == Program::"curl:*"', 'curl example.com'],
  ['shell', 'context.subcommands.contains("publish")', 'npm publish'],
  ['shell', 'context.command like "*RAILS_ENV=production*"', 'RAILS_ENV=production rails console'],
  ['shell', 'context.args.contains("NODE_ENV=production")', 'NODE_ENV=production npm start'],
  [
    'shell',
    'resource == Program::"ssh" && context.args.contains("db.example.com")',
    'ssh ann@db.example.com',
  ],
  ['shell', 'context.args.contains("example.com")', 'curl https://example.com/a'],
  ['read', 'context.projectPath like "*/secrets/*"', `${PROJECT}/secrets/a`],
  ['shell', 'context.command like "gh pr merge:*"', 'gh pr merge 12'],
  ['shell', 'context.command == "docker push"', 'docker push acme/app'],
  ['shell', 'resource == Program::"scp" && context.args.contains("a.com")', 'scp a a.com:b'],
  ['read', 'context.path like ".*\\\\.pem$"', `${PROJECT}/key.pem`],
  ['write', 'context.path like "^infra/.*"', `${PROJECT}/infra/main.tf`],
  ['shell', 'context.command like "*| sh"', 'curl example.com | sh'],
  ['shell', 'context.args.containsAll(["npm", "publish"])', 'npm publish'],
  ['shell', 'context.args.containsAll(["push", "origin main"])', 'git push origin main'],
  ['shell', 'context.args.contains("*.sql")', 'psql -f a.sql'],
  ['read', 'context.projectPath like "**/.env"', `${PROJECT}/.env`],
  ['read', 'context.projectPath like "src/**/*.key"', `${PROJECT}/src/a.key`],
  ['shell', 'context.args.contains("push --tags")', 'git push --tags'],
  ['shell', 'context.args.contains("--prod*")', 'vercel --production'],
  ['shell', 'context.args.contains("$HOME/backup")', 'rm -r $HOME/backup'],
  ['shell', 'context.subcommands.contains("git push --force")', 'git push --force'],
  ['shell', 'context.subcommands.contains("./gradlew publish")', './gradlew publish'],
  ['shell', 'resource == Program::"git" && context.subcommands.contains("push")', 'git push'],
  ['shell', 'resource == Program::"npm" && context.command like "publish*"', 'npm publish'],
  ['shell', 'context.command like "./deploy.sh*"', './deploy.sh prod'],
  ['shell', 'context.command like "--force"', 'git push --force'],
  ['shell', 'context.command == "npm publish*"', 'npm publish --tag next'],
  ['shell', 'context.command like "rm -rf $HOME/*"', 'rm -rf $HOME/work'],
  ['shell', 'context.command like "*curl*|*sh*"', 'curl example.com | sh'],
  ['shell', 'context.command like "git commit -m \\"wip*"', 'git commit -m "wip: a"'],
  ['shell', 'context.command like "AWS_PROFILE=prod *"', 'AWS_PROFILE=prod aws s3 ls'],
  ['shell', 'context.sql.contains("DROP TABLE")', 'psql -c "DROP TABLE a"'],
  ['shell', 'context.branch == "refs/heads/main"', 'git push origin main'],
  ['shell', 'context.branch == "origin/main"', 'git push origin main'],
  ['shell', 'context.branch == "release/*"', 'git push origin release/2'],
  ['shell', 'context.kubeContext == "prod-*"', 'kubectl --context prod-eu get pods'],
  ['shell', 'context.targets.contains("Live")', 'kubectl --context Live get pods'],
  ['shell', 'context.targets.contains("prod-*")', 'kubectl --context prod-eu get pods'],
  ['shell', 'context.destinations.contains("https://db.example")', 'curl https://db.example'],
  ['shell', 'context.directory like "~/project*"', 'ls'],
  ['read', 'resource == File::"~/payroll.csv"', `${HOME}/payroll.csv`],
  ['read', 'resource == File::"$HOME/payroll.csv"', `${HOME}/payroll.csv`],
  ['read', 'resource == File::"customers.csv"', `${PROJECT}/data/customers.csv`],
  ['read', 'resource == File::"*.pem"', `${PROJECT}/tls/key.pem`],
  ['read', 'resource == File::"/etc/ssl/"', '/etc/ssl/key.pem'],
  ['read', 'resource in File::"/etc/ssl"', '/etc/ssl/key.pem'],
  ['read', 'context.path like "~/.kube/*"', `${HOME}/.kube/config`],
  ['read', 'context.path like "*~/.kube*"', `${HOME}/.kube/config`],
  ['read', 'context.path like "*.{pem,key}"', `${PROJECT}/key.pem`],
  ['read', 'context.path like "*\\\\secrets\\\\*"', `${PROJECT}/secrets/a`],
  ['read', 'context.path == "*.pem"', `${PROJECT}/key.pem`],
  ['read', 'context.path == ".env"', `${PROJECT}/.env`],
  ['read', 'context.homePath like ".kube/*"', `${HOME}/.kube/config`],
  ['read', 'context.homePath like "/Users/ann/.kube/*"', `${HOME}/.kube/config`],
  ['write', 'context.path like "infra/*"', `${PROJECT}/infra/main.tf`],
  ['write', 'context.path like "*/infra/"', `${PROJECT}/infra/main.tf`],
  ['write', 'context.projectPath like "./deploy/*"', `${PROJECT}/deploy/app.yaml`],
  ['write', 'context.projectPath like "/deploy/*"', `${PROJECT}/deploy/app.yaml`],
  ['write', 'context.projectPath == "deploy/*"', `${PROJECT}/deploy/app.yaml`],
  ['write', 'context.projectPath == "deploy/"', `${PROJECT}/deploy/app.yaml`],
  ['tool', 'resource == Tool::"mcp__github__delete_repo"', 'github/delete_repo'],
  ['tool', 'resource == Tool::"mcp__github__*"', 'github/delete_repo'],
  ['tool', 'resource == Tool::"github/*"', 'github/delete_repo'],
  ['tool', 'resource == Tool::"github.delete_repo"', 'github/delete_repo'],
  ['tool', 'resource == Tool::"WebSearch"', 'claude-code/WebSearch'],
  ['tool', 'resource in Mcp_Server::"mcp__github"', 'github/delete_repo'],
  ['fetch', 'resource == Host::"https://pastebin.com/"', 'https://pastebin.com/raw'],
];

t.test('a literal that misses its call gets a warning with a spelling that stops it', async (t) => {
  for (const [kind, condition, example] of MISSPELLED) {
    const [warning = ''] = warningsOf(forbid(kind, condition));
    const suggested = [...warning.matchAll(/write `([^`]+)`/g)].map((found) => found[1]!);
    const corrected = suggested.find((one) => !one.includes('SERVER/')) ?? 'true && false';
    const found = {
      stops: await stops(kind, condition, example),
      warningsAfter: suggested.length > 0 && warningsOf(forbid(kind, corrected)),
      stopsAfter: suggested.length > 0 && (await stops(kind, corrected, example)),
    };
    const wanted = { stops: false, warningsAfter: [], stopsAfter: true };
    t.strictSame(found, wanted, `${condition}: ${warning}`);
  }
});

t.test('a warning says what to write where no single condition replaces the literal', async (t) => {
  const cases: readonly (readonly [Kind, string, RegExp])[] = [
    ['tool', 'resource == Tool::"Bash(npm publish:*)"', /Action::"shell:run"/],
    ['tool', 'resource == Tool::"claude-code/WebFetch"', /Action::"egress"/],
    ['shell', 'context.command like "* > /etc/*"', /a redirection is a file:write/],
    ['shell', 'context.variables.contains("AWS_PROFILE")', /"AWS_PROFILE=VALUE"/],
    ['shell', 'context.sql.contains("alter")', /only drop, truncate/],
    ['shell', 'resource == Program::"npm" && context.args.contains("npm")', /omits the program/],
    ['read', 'resource == File::"~/.ssh"', /for a directory write .*like "~\/\.ssh\/\*"/],
    ['write', 'context.place == "outside"', /one of project, above/],
  ];
  for (const [kind, condition, message] of cases) {
    matches(t, warningsOf(forbid(kind, condition)), [message], condition);
  }
});

t.test('a literal that matches its call gets no warning', async (t) => {
  const sound: readonly (readonly [Kind, string, string])[] = [
    ['shell', 'resource == Program::"?"', '$TOOL run'],
    ['shell', 'resource == Program::"sudo"', 'sudo ls'],
    ['shell', 'context.command like "*--force*"', 'git push --force'],
    ['shell', 'context.command like "*/deploy*"', 'bash scripts/deploy'],
    ['shell', 'context.command like "sudo *"', 'sudo ls'],
    ['shell', 'context.command like "psql *DELETE FROM a;*"', 'psql -c "DELETE FROM a;"'],
    ['shell', 'context.command like "python*rmtree(\'/*"', 'python -c "rmtree(\'/a\')"'],
    ['shell', 'context.command == "rm -rf *"', 'rm -rf *'],
    ['shell', 'context.command like "*~/.ssh*"', 'cat ~/.ssh/config'],
    ['shell', 'context.command like "yarn deploy:*"', 'yarn deploy:prod'],
    ['shell', 'context.command like "npm run deploy:*"', 'npm run deploy:prod'],
    ['shell', 'context.command like "heroku pg:*"', 'heroku pg:reset'],
    ['shell', 'context.command like "git push origin :*"', 'git push origin :main'],
    ['shell', 'context.command like "ssh prod.*"', 'ssh prod.example.com'],
    ['shell', 'context.command like "python manage.*"', 'python manage.py flush'],
    ['shell', 'context.command like "mkfs.*"', 'mkfs.ext4 /dev/sda'],
    ['shell', 'context.command like "git add .*"', 'git add .env'],
    ['shell', 'context.command like "*of=/dev/sda*"', 'dd of=/dev/sda'],
    ['shell', 'context.command like "make *ENV=prod*"', 'make deploy ENV=prod'],
    ['shell', 'resource == Program::"export" && context.args.contains("A=b")', 'export A=b'],
    ['shell', '(context.command like "*A=b*" || context.variables.contains("A=b"))', 'A=b ls'],
    ['shell', 'resource == Program::"ping" && context.args.contains("a.com")', 'ping a.com'],
    ['shell', 'context.subcommands.containsAny(["publish", "npm publish"])', 'yarn publish'],
    [
      'read',
      '(context.projectPath like "*/.env" || context.projectPath == ".env")',
      `${PROJECT}/.env`,
    ],
    ['shell', 'context.args.contains("*")', 'rm *'],
    [
      'shell',
      'resource == Program::"ssh" && context.subcommands.contains("reboot")',
      'ssh a reboot',
    ],
    [
      'shell',
      'resource == Program::"docker" && context.subcommands.contains("psql")',
      'docker exec a psql',
    ],
    ['shell', 'resource == Program::"which" && context.args.contains("git")', 'which git'],
    ['shell', 'context.variables.contains("CI=true")', 'CI=true npm test'],
    ['shell', 'context.destinations.contains("host=db")', 'psql -h db'],
    ['read', 'resource == File::"/etc/passwd"', '/etc/passwd'],
    ['read', 'context.path like "**/secrets/**"', `${PROJECT}/secrets/a`],
    ['read', 'context.path like "*.env"', `${PROJECT}/.env`],
    ['read', 'context.projectPath == ""', '/etc/passwd'],
    ['tool', 'resource == Tool::"github__delete_repo"', 'github/delete_repo'],
  ];
  for (const [kind, condition, example] of sound) {
    const found = [await stops(kind, condition, example), warningsOf(forbid(kind, condition))];
    t.strictSame(found, [true, []], condition);
  }
  t.strictSame(warningsOf(forbid('read', 'context.path like "C:/Users/*/secrets/*"')), []);
  t.strictSame(warningsOf(forbid('read', 'context.path like "ssh://*/~/.env"')), []);
});

t.test('a narrow literal gets no warning where it only allows', async (t) => {
  const scope = '(principal is Agent, action == Action::"file:read", resource)';
  const condition = '{ context has projectPath && context.projectPath like "*/docs/*" }';
  t.strictSame(warningsOf(`permit ${scope} when ${condition};`), []);
  t.strictSame(warningsOf(`forbid ${scope} unless ${condition};`), []);
  matches(t, warningsOf(`@confirm permit ${scope} when ${condition};`), [/top of the project/]);
});

t.test('a warning about a host also has the rule that stops a command', async (t) => {
  for (const host of ['example.com', 'https://example.com/']) {
    const [warning = ''] = warningsOf(forbid('fetch', `resource == Host::"${host}"`));
    const [, condition = 'false'] = /shell:run.* write `([^`]+)`/.exec(warning) ?? [];
    t.ok(await stops('shell', condition, 'curl -d @a.sql https://example.com/new'), warning);
  }
});

t.test('a company’s own actions and declared names can have any spelling', async (t) => {
  const own = `action "open" appliesTo {
    principal: [Agent], resource: [File], context: { path: String }
  };`;
  const rule = `forbid (principal, action == Action::"open", resource == File::"a.txt")
    when { context.path like "docs/*" };`;
  t.strictSame(warningsOf(rule, { 'schema.cedarschema': SCHEMA + own }), []);
  const search = forbid('tool', 'resource == Tool::"search"');
  matches(t, warningsOf(search), [/declare it under resources in halos\.yaml/]);
  const declared = { 'halos.yaml': 'version: 1\nresources: [{type: Tool, id: search}]' };
  t.strictSame(warningsOf(search, declared), []);
  const [withoutHooks = ''] = SCHEMA.split('// What coding agents do');
  t.strictSame(warningsOf(search, { 'schema.cedarschema': withoutHooks }), []);
});

t.test('the starter policy and the manual’s recipes get no warning', async (t) => {
  // A file's literals are checked only if it differs from the shipped one.
  const rules = starterFiles().filter(([name]) => name.endsWith('.cedar'));
  const starter = Object.fromEntries(rules.map(([name, text]) => [name, `${text}// Edited.\n`]));
  t.strictSame(warningsOf(PERMIT, starter), []);
  const misspelled = forbid('shell', 'context.subcommands.contains("git push:*")');
  const edited = { 'hooks-git.cedar': starter['hooks-git.cedar'] + misspelled };
  t.equal(warningsOf(PERMIT, edited).length, 1, 'an edited starter file is checked');
  const pages = readdirSync('docs', { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => readFileSync(join('docs', name), 'utf8'));
  const recipes = pages.flatMap((page) => [...page.matchAll(/```cedar\n(.*?)```/gs)]);
  // Other recipes come with a schema of their own.
  const valid = recipes.map((found) => found[1]!).filter((rules) => checked(rules).ready);
  t.ok(valid.length >= 6, `${valid.length} recipes`);
  for (const rules of valid) t.strictSame(warningsOf(rules), [], rules.split('\n')[0]!);
});

t.test('the overview shows a mistake as critical, and a guess as a warning', async (t) => {
  const problemsOf = async (condition: string) => {
    const { issues } = checked(forbid('shell', condition));
    const status = { actors: [{ name: 'decisions', configured: true, issues }] };
    return (await checkRules({ status: async () => status as unknown as StatusDocument })).problems;
  };
  const wrong = 'resource == Program::"npm publish"';
  const detail = /context\.subcommands\.contains\("npm publish"\)/;
  matches(t, await problemsOf(wrong), [{ code: 'policy_mistake', severity: 'critical', detail }]);
  matches(t, await problemsOf(`${wrong} || resource == Program::"rm"`), [
    { code: 'rule_never_matches', severity: 'warning', title: /own\.cedar/, detail },
  ]);
});
