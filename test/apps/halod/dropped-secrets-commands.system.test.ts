/** Which shell commands drop a secret that Git cannot restore. Commands are only evaluated. */
import { renameSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { gitHubToken } from '../../fixtures/generated-secrets.js';
import { SECRET, SecretProject, settingsWith } from './fixtures/secret-project.js';

const REWRITE = 'rewrite app.conf';

t.test('a file is replaced by a redirection or a copy', async (t) => {
  const project = new SecretProject(t);
  project.write('template/app.conf', 'PORT=2\n');
  project.write('same.conf', `TOKEN=${SECRET}\n`);
  symlinkSync('app.conf', join(project.path, 'link'));
  await project.expect(
    t,
    REWRITE,
    `echo PORT=2 > app.conf
    : > app.conf
    make 2> app.conf
    echo PORT=2 > link
    echo PORT=2 | sudo tee app.conf
    cd fixtures && echo > ../app.conf
    for name in a app; do echo > $name.conf; done
    sh -c 'date > app.conf'
    cat app.conf > app.conf
    grep -v PORT app.conf | tee app.conf
    cp sample.conf app.conf
    cp /dev/null app.conf
    cp sample.conf link
    cp template/app.conf .
    cp -t . template/*
    cp -r template/. .
    rsync -a template/ ./
    mv sample.conf app.conf
    generate --to new && mv new app.conf
    install -m 600 sample.conf app.conf
    ln -sf sample.conf app.conf
    scp host:app.conf .
    dd if=sample.conf of=app.conf
    truncate -s 0 app.conf
    [ -f app.conf ] && cp sample.conf app.conf
    [ -f missing ] || cp sample.conf app.conf`,
  );
  await project.expect(
    t,
    'nothing',
    `echo PORT=2 >> app.conf
    echo PORT=2 | tee -a app.conf
    echo PORT=2 > sample.conf
    echo PORT=2 > new.conf
    echo TOKEN=${SECRET} > app.conf
    cp same.conf app.conf
    cp -n sample.conf app.conf
    cp app.conf saved.conf && cp sample.conf app.conf
    cat app.conf >> all.conf && rm app.conf
    mv app.conf other.conf
    mv app.conf fixtures
    mkdir old && mv app.conf old && mv sample.conf old
    mv sample.conf link
    for name in app.conf same.conf; do mv $name $name.old; done
    rsync -a --exclude app.conf template/ ./
    truncate -s +1 app.conf
    [ -f app.conf ] || cp sample.conf app.conf
    test ! -e app.conf && cp sample.conf app.conf
    if [ ! -f app.conf ]; then cp sample.conf app.conf; fi
    ssh host 'echo > app.conf'`,
  );
  const document = (text: string) => ({ command: `cat > app.conf <<'END'\n${text}END` });
  t.equal(await project.dropOf('Bash', document(settingsWith('CHANGE_ME'))), REWRITE);
  t.equal(await project.dropOf('Bash', document(`TOKEN=${SECRET}\n`)), 'nothing');
});

t.test(
  'an edit in place or through a filter passes if it evidently keeps the secret',
  async (t) => {
    const project = new SecretProject(t);
    await project.expect(
      t,
      REWRITE,
      String.raw`sed -i 's/^TOKEN=.*/TOKEN=new/' app.conf
    sed -i '' -e '/TOKEN/d' app.conf
    sed -i 2d app.conf
    sed -i '/HOST/,$d' app.conf
    sed -i '/PORT/!d' app.conf
    sed -i '2c TOKEN=' app.conf
    sed -Ei 's/=[[:alnum:]_]+/=/' *.conf
    sed -i 's/\(TOKEN=\).*/\1/' app.conf
    sed -ni '/PORT/p' app.conf
    sed -i "/^$NAME=/d" app.conf
    sed -i 'N;d' app.conf
    sed -i -f script.sed app.conf
    sed -i.bak 2d app.conf && rm app.conf.bak
    perl -pi -e 's/(TOKEN)=\w+/$1=/' app.conf
    perl -0pi -e 's/HOST.*PORT//s' app.conf
    perl -ni -e 'print unless /TOKEN/' app.conf
    awk -i inplace 'NR > 2' app.conf
    grep -v TOKEN app.conf > new && mv new app.conf
    head -1 app.conf > new && mv new app.conf
    cat app.conf | grep PORT | sponge app.conf`,
    );
    await project.expect(
      t,
      'nothing',
      String.raw`sed -i 's/^PORT=.*/PORT=2/' app.conf
    sed -i "s|^PORT=.*|PORT=$PORT|" app.conf
    sed -i '' 's/localhost/db/g; /^PORT/d' app.conf
    sed -i 's/^TOKEN/API_TOKEN/' app.conf
    sed -i 's/^TOKEN=.*/# &/' app.conf
    sed -i 's/^TOKEN=\(.*\)/TOKEN="\1"/' app.conf
    sed -i '/^PORT/{s/1/2/;}' app.conf
    sed -i '$a DEBUG=1' app.conf
    sed -i 's/\r$//' app.conf
    sed -i.bak 2d app.conf
    sed 2d app.conf
    sed -i 'N;d' sample.conf
    perl -pi -e 's/^PORT=\d+/PORT=2/' app.conf
    grep -v PORT app.conf > new && mv new app.conf
    file=$(mktemp); sed s/PORT=1/PORT=2/ < app.conf > "$file" && mv "$file" app.conf
    { echo DEBUG=1; cat app.conf; } > new && mv new app.conf
    cat app.conf | grep -v PORT | sponge app.conf
    sort -o app.conf app.conf`,
    );
  },
);

t.test('jq and yq pass if they change only keys without a secret', async (t) => {
  const project = new SecretProject(t);
  const token = gitHubToken('structured');
  project.write('a.json', JSON.stringify({ api: { token }, port: 1 }, undefined, 2));
  project.write('a.yaml', `tokens:\n- ${token}\nport: 1\n`);
  const jq = (expression: string) => `jq '${expression}' a.json > new && mv new a.json`;
  const drops = ['.api.token = ""', 'del(.api)', '.port = 2 | .["api"] = {}', '{port}'];
  await project.expect(t, 'rewrite a.json', drops.map(jq).join('\n'));
  await project.expect(t, 'rewrite a.yaml', "yq -i '.tokens[0] = 1' a.yaml");
  const keeps = ['.', '.port = 2 | del(.debug)', '.api.url = "a|b"'];
  await project.expect(t, 'nothing', `${keeps.map(jq).join('\n')}\nyq -i '.port = 2' a.yaml`);
});

t.test('a pattern that takes exponential time counts as unknown', async (t) => {
  const project = new SecretProject(t);
  project.write('app.conf', `${settingsWith(SECRET)}${'a'.repeat(80)}\n`);
  await project.expect(t, REWRITE, "sed -Ei 's/^(a+)+b//' app.conf");
});

t.test('steps that keep doubling a folder or a text stay within bounds', async (t) => {
  const project = new SecretProject(t);
  const copies = Array.from({ length: 40 }, (_, at) => `cp -r fixtures fixtures/copy-${at}; `);
  await project.expect(t, 'deletion app.conf', `${copies.join('')}rm app.conf`);
  await project.expect(t, REWRITE, 'sed -i p app.conf; '.repeat(40));
});

t.test('an output option of any program replaces its file', async (t) => {
  const project = new SecretProject(t);
  await project.expect(
    t,
    REWRITE,
    `render -o app.conf
    render -o./app.conf
    render --output=app.conf
    render --outFile app.conf
    op inject -i sample.conf --out-file app.conf
    infisical export --output-file=./app.conf
    openssl rand -hex 16 -out app.conf
    curl -fsSLo app.conf https://example.com
    wget -qO app.conf https://example.com
    heroku config --shell > app.conf
    netlify env:list --plain > app.conf
    aws s3 cp s3://shop/app.conf .`,
  );
  await project.expect(
    t,
    'nothing',
    `render --input app.conf -o new.conf
    docker run --env-file app.conf shop
    kubectl create secret generic a --from-env-file=app.conf -o yaml
    grep TOKEN -o app.conf
    ls -o app.conf
    git ls-files -o app.conf
    prettier --write app.conf
    render -o app.conf --dry-run`,
  );
});

t.test('a download of variables replaces the file that it names or implies', async (t) => {
  const project = new SecretProject(t);
  project.writeSecret('.env', '.env.local', '.env.staging', 'doppler.env');
  const downloads = {
    '.env.local': 'vercel env pull\nnpx vercel@latest env pull --environment preview\neas env:pull',
    '.env':
      'npx dotenv-vault@latest pull\nheroku config:pull -o -a shop\npnpm vercel env pull .env',
    '.env.staging': 'dotenv-vault pull staging\neas env:pull preview --path .env.staging',
    'doppler.env': 'doppler secrets download --format env',
    'app.conf': 'doppler secrets download -p shop app.conf',
  };
  for (const [file, commands] of Object.entries(downloads)) {
    await project.expect(t, `rewrite ${file}`, commands);
  }
  await project.expect(
    t,
    'nothing',
    `vercel env pull .env.preview
    vercel env ls
    vercel env pull --help
    doppler secrets download --format env --no-file
    heroku config:pull
    dotenv-vault push`,
  );
});

t.test('a deletion drops the secrets of a file or a tree, but not of build output', async (t) => {
  const project = new SecretProject(t);
  project.writeSecret('local/deep/keys.txt', 'dist/main.js', 'node_modules/a/key', 'server.log');
  project.write('build/package.sh', 'make\n');
  project.commit('build');
  project.write('build/package.sh', 'make all\n');
  project.writeSecret('build/signing.properties', 'notes.bak', 'bin/deploy.sh');
  project.write('app.conf.bak', settingsWith(SECRET));
  symlinkSync('app.conf', join(project.path, 'link'));
  await project.expect(
    t,
    'deletion local/deep/keys.txt',
    `rm -rf local
    rm local/*/*.txt
    mv local old && rm -r old
    find local -type f -delete
    find . -name 'keys.*' -exec rm {} +
    find . -name deep | xargs rm -r
    rsync -a --delete fixtures/ local/`,
  );
  await project.expect(t, 'deletion app.conf', 'rm app.conf\nmv app.conf a && unlink a');
  await project.expect(t, 'deletion build/signing.properties', 'rm -r build');
  await project.expect(t, 'deletion bin/deploy.sh', 'rm -r bin');
  await project.expect(t, 'rewrite dist/main.js', 'sed -i 2d dist/main.js');
  await project.expect(t, 'deletion notes.bak', 'rm notes.bak');
  await project.expect(
    t,
    'nothing',
    `rm -rf dist node_modules
    rm dist/main.js
    npm start > server.log
    rm link
    rm local
    rm app.conf.bak
    mv local old
    cp -r local old && rm -r local
    find . -name '*.pyc' -delete
    find local -type f ! -name 'keys.*' -delete
    rsync -a --delete --exclude deep fixtures/ local/`,
  );
});

t.test('a secret that is in the index or in HEAD can be restored', async (t) => {
  const project = new SecretProject(t);
  const many = Array.from({ length: 30 }, (_, at) => `fixtures/${at}.txt`);
  project.writeSecret(...many, 'staged.txt', 'unchecked.txt');
  project.write('unchecked.txt', 'TOKEN=\n');
  project.commit('fixtures', 'unchecked.txt');
  project.git('add', 'staged.txt');
  project.git('update-index', '--skip-worktree', 'unchecked.txt');
  project.writeSecret('unchecked.txt');
  project.write('fixtures/0.txt', `# Edited\n${settingsWith(gitHubToken('fixtures/0.txt'))}`);
  renameSync(join(project.path, 'fixtures/1.txt'), join(project.path, 'moved.txt'));
  project.git('rm', '-q', '--cached', 'fixtures/1.txt');
  await project.expect(
    t,
    'nothing',
    `echo > fixtures/token.txt
    echo > fixtures/0.txt
    rm staged.txt moved.txt
    rm -r fixtures
    git mv fixtures data`,
  );
  await project.expect(t, 'rewrite unchecked.txt', 'echo > unchecked.txt');
  project.write('fixtures/2.txt', settingsWith(gitHubToken('uncommitted')));
  await project.expect(t, 'deletion fixtures/2.txt', 'rm -r fixtures');
});

t.test('Git drops the secrets of the changes that it discards', async (t) => {
  const project = new SecretProject(t);
  await project.expect(t, 'deletion app.conf', 'git clean -fdx\ngit stash -u && git clean -fX');
  await project.expect(
    t,
    'nothing',
    `git clean -fd
    git clean -fdx -e app.conf
    git clean -fdx fixtures
    git clean -ndx
    git stash -a && git clean -fdx
    git reset --hard`,
  );
  project.writeSecret('sample.conf');
  const discards = 'git checkout -- .\ngit restore sample.conf\ngit -C fixtures reset --hard';
  await project.expect(t, 'rewrite sample.conf', discards);
  await project.expect(t, 'nothing', 'git restore fixtures\ngit stash && git reset --hard');
  project.git('add', 'sample.conf');
  await project.expect(t, 'rewrite sample.conf', 'git reset --hard');
  await project.expect(t, 'nothing', 'git restore sample.conf');
});

t.test('PowerShell is evaluated in the same way', async (t) => {
  const project = new SecretProject(t);
  const drops = `Set-Content app.conf 'PORT=2'
    'PORT=2' | Out-File app.conf
    Get-Content sample.conf > app.conf
    Get-Content app.conf; Set-Content app.conf 'PORT=2'
    (Get-Content app.conf) -replace 'token=.*', 'TOKEN=' | Set-Content app.conf
    (Get-Content app.conf) | Where-Object { $_ -notmatch 'TOKEN' } | Set-Content app.conf
    (Get-Content app.conf) | ForEach-Object { if ($_ -match 'PORT') { $_ } } | Set-Content app.conf
    (Get-Content app.conf -Tail 1) | Set-Content app.conf
    Copy-Item sample.conf app.conf
    Clear-Content app.conf
    [IO.File]::WriteAllText('app.conf', 'PORT=2')
    Invoke-WebRequest https://example.com -OutFile app.conf`;
  await project.expect(t, REWRITE, drops, 'PowerShell');
  await project.expect(t, 'deletion app.conf', 'Remove-Item app.conf', 'PowerShell');
  const keeps = `Add-Content app.conf 'DEBUG=1'
    'DEBUG=1' >> app.conf
    (Get-Content app.conf) -replace 'PORT=.*', 'PORT=2' | Set-Content app.conf
    (Get-Content app.conf) | % { $_ -replace 'PORT=1', 'PORT=2' } | Set-Content app.conf
    $text = Get-Content app.conf -Raw; Set-Content app.conf $text.Replace('PORT=1', 'PORT=2')
    Rename-Item app.conf other.conf
    Move-Item app.conf fixtures`;
  await project.expect(t, 'nothing', keeps, 'PowerShell');
  const either = { command: 'mv app.conf other.conf; Get-ChildItem' };
  t.equal(await project.dropOf('Bash', either, 'codex'), 'nothing', 'two readings do not add up');
});
