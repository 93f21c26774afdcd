import t from 'tap';
import { currentEdit } from '#actors/releases/edit-file.js';

t.test('a promotion removes its experiment with the comments inside it', async (t) => {
  const kept =
    'releases:\n  # The model of the ranker.\n  - id: ranker\n' +
    '    metrics: {errors: {}}\n    current: ';
  const experiment =
    '    experiment:\n      name: try-c\n      # Cheaper.\n      candidate: c\n      share: 0.1\n';
  const edit = currentEdit({ release: 'ranker', from: 'a', to: 'c', experiment: 'try-c' });
  t.equal(await edit.apply(`${kept}a\n${experiment}`, async () => ''), `${kept}c\n`);
});
