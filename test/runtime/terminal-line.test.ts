/** Log lines as a terminal shows them. */
import t from 'tap';
import { terminalLine } from '#runtime/log/terminal-line.js';

function format(fields: object): string {
  const base = { level: 'warn', time: '2026-01-31T12:00:00.000Z', msg: 'Slow.' };
  return terminalLine(`${JSON.stringify({ ...base, ...fields })}\n`);
}

t.test('a line has the time, level and message, followed by every field', async (t) => {
  t.equal(
    format({ thread: 'main', route: '/a/{id}', ms: 1.5, why: 'no reply', no: '', at: [null] }),
    '12:00:00.000Z WARN  Slow. thread=main route=/a/{id} ms=1.5 why="no reply" no="" at=[null]\n',
  );
});

t.test('user text cannot control the terminal or forge a line', async (t) => {
  t.equal(
    format({ user: 'jos\u00e9\n\u001b[2J\u009b\u202e' }),
    '12:00:00.000Z WARN  Slow. user="jos\u00e9\\n\\u001b[2J\\u{9b}\\u{202e}"\n',
  );
});
