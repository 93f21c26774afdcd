/** The edit of `halos.yaml` that makes a grant permanent. */
import t from 'tap';
import { accessEdit } from '#actors/requests/edit-files.js';
import { rolesFile } from '#actors/sessions/settings.js';
import { rejectsWith } from '../fixtures/match.js';

const edit = accessEdit({ user: 'bob', kind: 'repository', item: 'payments' }, rolesFile);
const schemaWith = (attributes: string) => async () =>
  `entity User {${attributes}}; action read appliesTo {principal: User, resource: User};`;

t.test('a grant is added once, and comments are kept', async (t) => {
  const read = schemaWith('grants?: Set<{kind: String, item: String}>');
  const edited = await edit.apply('# Staff.\nprincipals:\n  - {type: User, id: ann}\n', read);
  t.match(edited, /# Staff.[\s\S]*id: ann[\s\S]*id: bob[\s\S]*kind: repository, item: payments/);
  t.equal(await edit.apply(edited, read), edited);
});

t.test('a grant that the schema does not declare is not proposed', async (t) => {
  await rejectsWith(t, edit.apply('', schemaWith('')), { message: /according to the schema/ });
});
