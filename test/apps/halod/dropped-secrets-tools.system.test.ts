/** Which calls of file tools drop a secret, and which files the guard can read. */
import { generateKeyPairSync } from 'node:crypto';
import { join } from 'node:path';
import t from 'tap';
import { FILE_BYTES_MAX } from '#apps/halod/hook/secrets/file-texts.js';
import { randomText } from '../../fixtures/generated-secrets.js';
import { requirePrograms } from '../../fixtures/installed.js';
import { mustRunSync } from '../../fixtures/programs/child.js';
import { SECRET, SecretProject, settingsWith } from './fixtures/secret-project.js';

const REWRITE = 'rewrite app.conf';

t.test('a write or an edit passes only if its result has the secret', async (t) => {
  const project = new SecretProject(t);
  const dropOf = (tool: string, input: object) =>
    project.dropOf(tool, { file_path: join(project.path, 'app.conf'), ...input });
  const edit = (old_string: string, new_string: string) => ({ old_string, new_string });
  t.equal(await dropOf('Write', { content: settingsWith('CHANGE_ME') }), REWRITE);
  t.equal(await dropOf('Write', { content: `API_TOKEN="${SECRET}"` }), 'nothing');
  t.equal(await dropOf('Edit', edit('PORT=1', 'PORT=2')), 'nothing');
  t.equal(await dropOf('Edit', edit('missing', '')), 'nothing');
  t.equal(await dropOf('Edit', edit(SECRET, '')), REWRITE);
  t.equal(await dropOf('Edit', edit('h', 'H')), 'nothing', 'the first match is in another line');
  t.equal(await dropOf('Edit', { ...edit('h', 'H'), replace_all: true }), REWRITE);
  t.equal(await dropOf('Edit', edit('', 'PORT=2')), REWRITE);
  const loose = edit('HOST=localhost\nTOKEN=guess\nPORT=1', 'PORT=2');
  t.equal(await dropOf('Edit', loose), REWRITE, 'a block can match by its first and last line');
  t.equal(await dropOf('MultiEdit', { edits: [edit('PORT', 'A'), edit('HOST', 'B')] }), 'nothing');
  t.equal(await dropOf('MultiEdit', { edits: [edit('PORT', 'A'), edit('ghp', 'B')] }), REWRITE);
});

t.test('a notebook loses the secret of the cell that is replaced or deleted', async (t) => {
  const project = new SecretProject(t);
  const cells = [
    { id: 'login', source: [`token = "${SECRET}"\n`] },
    { id: 'plot', source: ['plot()'] },
  ];
  project.write('a.ipynb', JSON.stringify({ cells }, undefined, 1));
  const dropOf = (cell_id: string, edit_mode: string) =>
    project.dropOf('NotebookEdit', {
      notebook_path: 'a.ipynb',
      new_source: '',
      cell_id,
      edit_mode,
    });
  t.equal(await dropOf('login', 'replace'), 'rewrite a.ipynb');
  t.equal(await dropOf('cell-0', 'delete'), 'rewrite a.ipynb');
  t.equal(await dropOf('login', 'insert'), 'nothing');
  t.equal(await dropOf('plot', 'replace'), 'nothing');
});

t.test('a patch is applied to its files', async (t) => {
  const project = new SecretProject(t);
  const dropOf = (...lines: string[]) => {
    const command = ['*** Begin Patch', ...lines, '*** End Patch'].join('\n');
    return project.dropOf('apply_patch', { command }, 'codex');
  };
  const update = '*** Update File: app.conf';
  const removal = `-TOKEN=${SECRET}`;
  t.equal(await dropOf('*** Add File: app.conf', '+PORT=2'), REWRITE);
  t.equal(await dropOf('*** Delete File: app.conf'), 'deletion app.conf');
  t.equal(await dropOf('*** Delete File: app.conf', '*** Add File: app.conf', '+A=1'), REWRITE);
  t.equal(await dropOf(update, '@@', removal), REWRITE);
  t.equal(await dropOf('*** Update File: sample.conf', '*** Move to: app.conf'), REWRITE);
  t.equal(await dropOf(update, '@@', '-PORT=1', '+PORT=2'), 'nothing');
  t.equal(await dropOf(update, '*** Move to: b.conf', '@@', '-PORT=1', '+PORT=2'), 'nothing');
  t.equal(await dropOf(update, '@@', removal, '*** Add File: b.conf', `+${SECRET}`), 'nothing');
});

t.test('the file tools of MCP servers are guarded too', async (t) => {
  const project = new SecretProject(t);
  const dropOf = (tool: string, input: object) => project.dropOf(`mcp__files__${tool}`, input);
  const path = 'app.conf';
  const edits = (oldText: string) => ({ path, edits: [{ oldText, newText: '' }] });
  t.equal(await dropOf('write_file', { path, content: 'PORT=2' }), REWRITE);
  t.equal(await dropOf('write_file', { path, content: 'PORT=2', mode: 'append' }), 'nothing');
  t.equal(await dropOf('append_to_file', { path, content: 'PORT=2' }), 'nothing');
  t.equal(await dropOf('edit_file', edits('ghp_')), REWRITE);
  t.equal(await dropOf('edit_file', edits('PORT=1')), 'nothing');
  t.equal(await dropOf('delete_file', { path }), 'deletion app.conf');
  t.equal(await dropOf('move_file', { source: 'sample.conf', destination: path }), REWRITE);
  t.equal(await dropOf('move_file', { source: path, destination: 'b.conf' }), 'nothing');
});

t.test('a file is read in the encodings in which editors save it', async (t) => {
  const project = new SecretProject(t);
  const text = settingsWith(SECRET).replaceAll('\n', '\r\n');
  const encoded = {
    'UTF-8 with a mark': Buffer.from(`\ufeff${text}`),
    'UTF-16': Buffer.from(`\ufeff${text}`, 'utf16le'),
    'UTF-16 without a mark': Buffer.from(text, 'utf16le'),
    'big-endian UTF-16': Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
    'Latin-1': Buffer.from(`# Zoë\r\n${text}`, 'latin1'),
  };
  for (const [name, bytes] of Object.entries(encoded)) {
    project.write('app.conf', bytes);
    const edit = { file_path: 'app.conf', old_string: 'PORT=1\n', new_string: 'PORT=2\n' };
    t.equal(await project.dropOf('Write', { file_path: 'app.conf', content: '' }), REWRITE, name);
    t.equal(await project.dropOf('Edit', edit), 'nothing', name);
  }
});

t.test('a private key is kept only with all of its lines', async (t) => {
  const project = new SecretProject(t);
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 1_024 });
  project.write('app.conf', privateKey.export({ type: 'pkcs8', format: 'pem' }));
  await project.expect(t, REWRITE, 'sed -i 5d app.conf');
  await project.expect(t, 'nothing', "sed -i 's/^/  /' app.conf");
});

t.test('a company’s own format counts as a secret', async (t) => {
  const project = new SecretProject(t);
  project.write('app.conf', `Use acme~${randomText('own', 20)} to sign in.\n`);
  await project.expect(t, 'nothing', 'echo > app.conf');
  project.formats = [
    { name: 'Acme key', prefix: 'acme~', alphabet: 'alphanumeric', minLength: 20, maxLength: 20 },
  ];
  await project.expect(t, REWRITE, 'echo > app.conf');
});

t.test('only the start of a large file is read, and no binary file', async (t) => {
  const project = new SecretProject(t);
  const filler = 'and so on\n'.repeat(FILE_BYTES_MAX / 10 + 1);
  project.write('app.conf', settingsWith(SECRET) + filler);
  project.write('late.txt', filler + settingsWith(SECRET));
  project.write('data.bin', `\0\x01\0\0${settingsWith(SECRET)}`);
  await project.expect(t, REWRITE, 'echo > app.conf');
  await project.expect(t, 'nothing', 'echo > late.txt\nrm data.bin');
});

t.test('a pipe or a device is never opened', async (t) => {
  if (!requirePrograms(t, 'mkfifo')) return;
  const project = new SecretProject(t);
  project.write('local/a', 'a');
  mustRunSync('mkfifo', [join(project.path, 'local/pipe')]);
  await project.expect(t, 'nothing', 'echo > local/pipe\nrm -r local\necho > /dev/null');
  await project.expect(t, REWRITE, 'cp local/pipe app.conf\ncat /dev/zero > app.conf');
});
