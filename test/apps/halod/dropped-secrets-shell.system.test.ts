/** How the guard reads links, branches, searches and rarer options. Commands are only evaluated. */
import t from 'tap';
import { gitHubToken } from '../../fixtures/generated-secrets.js';
import { SecretProject } from './fixtures/secret-project.js';

const REWRITE = 'rewrite app.conf';
const DELETION = 'deletion app.conf';

t.test('a link is no copy', async (t) => {
  const project = new SecretProject(t);
  await project.expect(t, DELETION, 'ln -s app.conf current && rm app.conf');
  await project.expect(
    t,
    REWRITE,
    `ln -s app.conf link; cp sample.conf app.conf
    ln -sf app.conf link; cp sample.conf app.conf
    ln app.conf link; echo > app.conf
    cp -s app.conf link; echo > app.conf
    ln -sf fixtures/app.conf .`,
  );
  await project.expect(
    t,
    'nothing',
    `ln -s sample.conf app.conf
    ln -sf app.conf link
    mv app.conf fixtures && ln -sf fixtures/app.conf app.conf`,
  );
});

t.test('a backup in a branch does not cover a change outside that branch', async (t) => {
  const project = new SecretProject(t);
  project.write('old', 'PORT=2\n');
  await project.expect(
    t,
    REWRITE,
    `if [ -n "$CI" ]; then cp app.conf b; else cp sample.conf app.conf; fi
    if [ -n "$CI" ]; then mv app.conf b; fi; cp sample.conf app.conf
    if [ -n "$CI" ]; then cat app.conf > b; fi; echo > app.conf
    case $1 in save) cp app.conf b;; reset) echo > app.conf;; esac
    [ -n "$CI" ] && cp app.conf b; cp sample.conf app.conf
    make || cp app.conf b; cp sample.conf app.conf
    [ -f old ] || cp app.conf old; cp sample.conf app.conf`,
  );
  await project.expect(
    t,
    'nothing',
    `if [ -n "$CI" ]; then cp app.conf b; cp sample.conf app.conf; fi
    if [ -n "$CI" ]; then cp app.conf b; else cp app.conf c; fi; echo > app.conf
    if [ -n "$CI" ]; then cp app.conf b; echo > app.conf; else mv app.conf c; fi
    if [ -f app.conf ]; then cp app.conf b; fi; cp sample.conf app.conf
    cp app.conf b; if [ -n "$CI" ]; then echo > app.conf; fi
    [ -n "$CI" ] && cp app.conf b && cp sample.conf app.conf
    [ -f b ] || cp app.conf b; cp sample.conf app.conf
    f=app.conf; [ -f "$f" ] && cp "$f" b; cp sample.conf "$f"
    mkdir -p saved && cp app.conf saved/; cp sample.conf app.conf`,
  );
});

t.test('a test for a missing file protects only that file', async (t) => {
  const project = new SecretProject(t);
  project.write('empty', '');
  project.write('template/app.conf', 'PORT=2\n');
  await project.expect(
    t,
    REWRITE,
    `[ -s empty ] || cp sample.conf app.conf
    cd fixtures && { [ -f empty ] || cp token.txt ../app.conf; }
    cd fixtures && { [ -f app.conf ] || cp token.txt ../app.conf; }
    rm empty; [ -f empty ] || cp sample.conf app.conf`,
  );
  await project.expect(
    t,
    'nothing',
    `[ -s app.conf ] || cp template/app.conf .
    [ -f ./app.conf ] || { cp sample.conf app.conf; sed -i /TOKEN/d app.conf; }
    cd fixtures && { [ -f ../app.conf ] || cp token.txt ../app.conf; }`,
  );
});

t.test('find deletes what its tests select', async (t) => {
  const project = new SecretProject(t);
  project.writeSecret('local/s.conf');
  await project.expect(
    t,
    'deletion local/s.conf',
    String.raw`find local -type f -mtime +1 -delete
    find . -path ./node_modules -prune -o -name s.conf -exec rm {} +
    find . -maxdepth 2 -name s.conf -delete
    find . -name '*.conf' -path './local/*' -delete
    find . -path '*/local/*' -delete
    find . -iname S.CONF -delete
    find . \( -name '*.pyc' -o -name s.conf \) -print0 | xargs -0 rm
    find . -maxdepth 1 -type d -name local -exec rm -r {} +`,
  );
  await project.expect(
    t,
    'nothing',
    String.raw`find . -maxdepth 1 -name s.conf -delete
    find . -name '*.conf' -path './src/*' -delete
    find . -type l -name '*.conf' -delete
    find . -path ./local -prune -o -name s.conf -exec rm {} +
    find . -name s.conf -not -path '*/local/*' -delete
    find . ! \( -name s.conf -o -name app.conf \) -type f -delete
    find . -name s.conf -print -o -name '*.pyc' -delete
    find . -type d -name local -delete
    find . -type f -empty -delete
    find . -regex '.*\.pyc' -delete
    find . -name '*.log' -mtime +7 -delete`,
  );
});

t.test('a loop moves each match of a wildcard to a name of its own', async (t) => {
  const project = new SecretProject(t);
  project.writeSecret('local/a.conf', 'local/b.conf');
  await project.expect(
    t,
    'nothing',
    `for f in local/*.conf; do mv "$f" "$f.old"; done
    for f in local/*.conf; do mv "$f" "\${f%.conf}.old"; done`,
  );
  await project.expect(t, 'deletion local/a.conf', 'for f in local/*.conf; do mv "$f" one; done');
});

t.test('further edits that keep the secret pass', async (t) => {
  const project = new SecretProject(t);
  await project.expect(
    t,
    'nothing',
    String.raw`sed -i '$aFOO=1' app.conf
    sed -i '$aexport FOO=1' app.conf
    tr -d '\r' < app.conf > t && mv t app.conf
    cat app.conf | tr '\t' ' ' | sponge app.conf
    sort -o app.conf app.conf
    sort -uo app.conf app.conf
    perl -pi -e 's{PORT=1}{PORT=2}' app.conf
    perl -pi -e 's{PORT=\d{1,5}} {PORT=2}g; s(HOST)(NAME)' app.conf`,
  );
  await project.expect(
    t,
    REWRITE,
    `sed -i "$action" app.conf
    tr -d _ < app.conf > t && mv t app.conf
    tr a-z A-Z < app.conf > t && mv t app.conf
    tr -cd 0-9 < app.conf > t && mv t app.conf
    sort -uo app.conf sample.conf
    perl -pi -e 's{TOKEN=.{4}}{}' app.conf`,
  );
});

t.test('jq and yq change only the value at their path', async (t) => {
  const project = new SecretProject(t);
  const env = [
    { name: 'A', value: 'a' },
    { name: 'TOKEN', value: gitHubToken('listed') },
  ];
  const items = env.map(({ name, value }) => `- name: ${name}\n  value: ${value}\n`);
  project.write('c.yaml', `env:\n${items.join('')}port: 1\n`);
  project.write('flow.yaml', `env: ${JSON.stringify(env)}\n`);
  project.write('c.json', JSON.stringify({ env, port: 1 }));
  const yq = (expression: string) => `yq -i '${expression}' c.yaml`;
  const jq = (expression: string) => `jq '${expression}' c.json > t && mv t c.json`;
  const keeps = [
    '.env += [{"name":"B"}]',
    '.env[0].value = "c"',
    '.env[0].name = "c" | .env[0].value = "c"',
    'del(.env[0])',
    '.value = 1',
    '. + {a:1}',
    '. += {"port": 2, "b": {"env": 1}}',
  ];
  await project.expect(t, 'nothing', [...keeps.map(yq), ...keeps.map(jq)].join('\n'));
  const drops = [
    '.env[1].value = "c"',
    '.env[].value = "c"',
    '.env[1] += {"value": "c"}',
    '.env = [{"name":"B"}]',
    'del(.env[0]) | del(.env[0])',
    '. + {a: 1, env: []}',
    '. + {($name): 1}',
  ];
  await project.expect(t, 'rewrite c.yaml', drops.map(yq).join('\n'));
  await project.expect(t, 'rewrite c.json', drops.map(jq).join('\n'));
  await project.expect(t, 'rewrite flow.yaml', `yq -i '.env[1].value = "c"' flow.yaml`);
});

t.test('an MCP tool can append, or search and replace', async (t) => {
  const project = new SecretProject(t);
  const dropOf = (tool: string, input: object) =>
    project.dropOf(`mcp__files__${tool}`, { path: 'app.conf', ...input });
  t.equal(await dropOf('write_file', { content: 'A=1', append: true }), 'nothing');
  t.equal(await dropOf('write_file', { content: 'A=1', append: false }), REWRITE);
  t.equal(await dropOf('edit_file', { search: 'PORT=1', replace: 'PORT=2' }), 'nothing');
  t.equal(await dropOf('edit_file', { search: 'h', replace: 'H' }), REWRITE);
  t.equal(await dropOf('edit_file', { search: 'TOKEN.*', replace: '', useRegex: true }), REWRITE);
});

t.test('downloads and forced copies replace their file', async (t) => {
  const project = new SecretProject(t);
  await project.expect(
    t,
    REWRITE,
    `curl -fsSLO https://example.com/app.conf
    curl --remote-name 'https://example.com/a/app.conf?b=c'
    cd fixtures && curl -O --output-dir .. https://example.com/app.conf
    curl -sSoapp.conf https://example.com
    wget -Oapp.conf https://example.com
    gh release download -O app.conf
    az keyvault secret download --file app.conf
    az storage blob download -c a -n b -f app.conf
    aws s3api get-object --bucket b --key k app.conf
    aws s3 cp s3://b/k --quiet app.conf
    aws s3 cp s3://b/k --profile shop app.conf
    docker cp web:/x app.conf
    docker compose cp web:/etc/app.conf .
    kubectl -n shop cp pod:/x app.conf -c web
    vercel env pull --environment production app.conf
    yes | cp -i sample.conf app.conf
    echo y | mv -i sample.conf app.conf
    mv -if sample.conf app.conf
    git mv -f sample.conf app.conf
    git -C fixtures mv --force token.txt ../app.conf
    dotenvx set TOKEN x -f app.conf`,
  );
  await project.expect(
    t,
    'nothing',
    `curl -fsSL https://example.com/app.conf
    curl -O --output-dir fixtures https://example.com/app.conf
    curl -HOrigin:a https://example.com/app.conf
    wget https://example.com/app.conf
    az storage blob upload --file app.conf
    aws s3api put-object --bucket b --key k --body app.conf
    aws s3api get-object --bucket b --key app.conf new.conf
    aws s3 cp app.conf s3://b/k --quiet
    aws s3 cp s3://b/app.conf . --dryrun
    docker cp app.conf web:/x
    yes n | cp -i sample.conf app.conf
    cp -if sample.conf app.conf
    mv -fi sample.conf app.conf
    git mv sample.conf app.conf
    dotenvx set PORT 2 -f app.conf`,
  );
  project.writeSecret('.env', '.env.prod');
  await project.expect(t, 'rewrite .env', 'dotenvx set TOKEN x\nnpx @dotenvx/dotenvx set TOKEN x');
  await project.expect(
    t,
    'rewrite .env.prod',
    'vercel env pull --environment production .env.prod',
  );
});

t.test('the input of a pipe is read only once', async (t) => {
  const project = new SecretProject(t);
  for (const stage of ['cat - -', 'sed s/=1/=2/ - -', '{ cat; cat; }', '{ cat | cat; cat; }']) {
    const stages = ` | ${stage}`.repeat(18);
    await project.expect(t, REWRITE, `echo a${stages} > app.conf`);
    await project.expect(t, 'nothing', `cat app.conf${stages} | sponge app.conf`);
  }
});

t.test('an edit applies to the files that find or grep lists in one folder', async (t) => {
  const project = new SecretProject(t);
  await project.expect(
    t,
    REWRITE,
    `find . -maxdepth 1 -name '*.conf' -exec perl -pi -e 's/TOKEN.*//' {} +
    find . -maxdepth 1 -type f | xargs sed -i '/TOKEN/d'
    grep -l TOKEN *.conf | xargs sed -i 's/TOKEN=.*/TOKEN=x/'`,
  );
  await project.expect(
    t,
    'nothing',
    `find . -maxdepth 1 -type f ! -name app.conf -exec sed -i '/TOKEN/d' {} +
    grep -l oldName *.conf | xargs sed -i 'N;d'`,
  );
});

t.test('a backup counts if its program creates the missing folder', async (t) => {
  const project = new SecretProject(t);
  await project.expect(
    t,
    'nothing',
    `install -D app.conf saved/b; echo > app.conf
    install -Dt saved app.conf; echo > app.conf
    rsync -a app.conf saved/; echo > app.conf`,
  );
  await project.expect(t, REWRITE, 'install app.conf saved/b; echo > app.conf');
});

t.test('an edit applies to the files that find or grep lists in a tree', async (t) => {
  const project = new SecretProject(t);
  await project.expect(
    t,
    REWRITE,
    String.raw`find . -name app.conf -exec sed -i '/TOKEN/d' {} +
    find . -name app.conf -exec sed -i '/TOKEN/d' {} \;
    find . -name '*.conf' | xargs sed -i '/TOKEN/d'
    find . -name '*.conf' | sort | xargs -I{} sed -i '' '/TOKEN/d' {}
    grep -rl TOKEN . | xargs sed -i 's/TOKEN=.*/TOKEN=x/'`,
  );
  await project.expect(
    t,
    'nothing',
    `find . -type f -exec sed -i 's/oldName/newName/' {} +
    find . -name '*.conf' -exec sed -i.bak '/TOKEN/d' {} +
    find . -name '*.conf' -exec sed '/TOKEN/d' {} +
    find . -type f ! -name app.conf -exec sed -i '/TOKEN/d' {} +
    find . -type f | grep fixtures | xargs sed -i '/TOKEN/d'
    grep -rl PORT . | xargs sed -i 's/PORT/HTTP_PORT/'
    grep -rl oldName . | xargs sed -i 'N;d'
    grep -rl "$old" . | xargs sed -i "s/$old/$new/"
    grep -rl --include='*.txt' TOKEN . | xargs sed -i '/TOKEN/d'
    grep -rl --exclude=app.conf TOKEN . | xargs sed -i '/TOKEN/d'`,
  );
  project.writeSecret('local/deep/s.conf');
  const deep = "grep -rl TOKEN local | xargs sed -i '/TOKEN/d'";
  await project.expect(t, 'rewrite local/deep/s.conf', deep);
});

t.test('searches and loops in a large project find the secret below its top', async (t) => {
  const project = new SecretProject(t);
  for (let at = 0; at < 3_000; at += 1) project.write(`file-${at}.txt`, 'text\n');
  project.write('apps/web/web.env', `TOKEN=${gitHubToken('web')}\n`);
  const others = [...'abcdefgh'].map((ending) => `-name '*.${ending}' -o`).join(' ');
  await project.expect(
    t,
    'deletion apps/web/web.env',
    `find . -type f \\( ${others} -name web.env \\) -delete
    find . -name web.env -not -path './web.env' -delete`,
  );
  const loop = 'for d in apps/*; do cp sample.conf "$d/web.env"; done';
  await project.expect(t, 'rewrite apps/web/web.env', loop);
  await project.expect(t, 'nothing', `grep -rlP '(?i)old' apps | xargs sed -i 's/old/new/'`);
});
