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
