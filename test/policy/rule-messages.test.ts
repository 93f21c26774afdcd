import t from 'tap';
import { acceptPolicy } from '#policy/policy.js';
import { messagesIn } from '#policy/rule-messages.js';
import { policyFiles } from '../fixtures/policy-files.js';

t.test('the messages of a stored policy are those that Cedar reads', async (t) => {
  const forbid = 'forbid (principal, action, resource == Tool::"@message(\\"no\\");");';
  const files = policyFiles({
    'more.cedar': `// @id("comment") @message("No.");
      @message("Say \\"no\\"; \\u{e9}\\n// twice") @id("a") ${forbid}
      @id("b") ${forbid}
      @id ( "c" )\r\n@message("Two\n lines") ${forbid}`,
  });
  const { rules } = acceptPolicy(files).policy!;
  const expected = rules.flatMap(({ id, message }) => (message ? [[id, message] as const] : []));
  t.equal(expected.length, 2);
  t.strictSame(messagesIn(files), new Map(expected));
});
