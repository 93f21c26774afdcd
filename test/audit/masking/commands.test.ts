/** Secrets in shell commands. No command here is ever run. */
import t from 'tap';
import { MaskedCommand, maskedWords } from '#audit/masking/commands/masked-command.js';
import { secretArguments } from '#audit/masking/commands/program-arguments.js';
import { commandsOf, textOf } from '#audit/masking/commands/shell-lexer.js';
import { seededRandom } from '#runtime/random.js';
import { TEST_MASKING } from '../../fixtures/audit/chains.js';
import { HARMLESS, WITH_SECRET } from '../../fixtures/hooks/secret-commands.js';

const masking = { matchesIn: TEST_MASKING.matchesIn, maskOf: () => '█' };
const masked = (command: string): string => new MaskedCommand(command, masking).source.masked;
const quoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;
const doubleQuoted = (text: string): string => `"${text.replace(/["\\$`]/g, '\\$&')}"`;

const WRAPPERS: ((command: string) => string)[] = [
  (command) => command,
  (command) => `sudo -u app env A=b ${command}`,
  (command) => `cd /srv && timeout 5 ${command} > out.txt 2>&1; echo done`,
  (command) => `bash -lc ${quoted(command)}`,
  (command) => `ssh -p 22 host ${doubleQuoted(command)}`,
  (command) => `docker exec -i db ${command}`,
  (command) => `kubectl exec db -- sh -c ${quoted(`ssh host ${quoted(command)}`)}`,
  (command) => `OUT="$(${command})"`,
  (command) => `ssh host bash <<'END'\n${command}\nEND\n`,
];

t.test('a secret is masked, and nothing else, however the command is wrapped', async (t) => {
  const wrong: string[] = [];
  for (const command of WITH_SECRET.flatMap((one) => WRAPPERS.map((wrap) => wrap(one)))) {
    for (const secret of ['hunterhunter', 'Zq0x7Lm4Rt9wKp2Vd']) {
      const result = masked(command.replace('█', secret));
      // The mask in a URL includes the user, as everywhere in the audit log.
      if (result !== command.replace('app:█@', '█@')) wrong.push(result);
    }
  }
  t.strictSame(wrong, []);
});

t.test('a quoted secret is masked whole, and its quotes stay', async (t) => {
  const cases = [
    [`mysql -p'a b;$c|\`d'`, `mysql -p'█'`],
    [`mysql "-pa b" db`, `mysql "-p█" db`],
    [`mysql -pa\\ b\\$c db`, 'mysql -p█ db'],
    [`mysql -p'it'"'"'s' db`, `mysql -p'█'""'' db`],
    [`mysql -p$'a\\'b' db`, `mysql -p$'█' db`],
    [`mysql \\\n  -pabc \\\r\n db`, `mysql \\\n  -p█ \\\r\n db`],
    [`DB_PASS="two words" make`, `DB_PASS="█" make`],
    [`docker run -e "DB_PASS=two words" app`, `docker run -e "DB_PASS=█" app`],
    [`bash -c "sshpass -p 'a b' ssh host"`, `bash -c "sshpass -p '█' ssh host"`],
    [`ssh host mysql "-p'a b'" db`, `ssh host mysql "-p'█'" db`],
    [`DB_PASS=\${DB_PASS:-abc} make`, `DB_PASS=\${DB_PASS:-█} make`],
    ['chpasswd <<END\nann:abc\nEND\nls', 'chpasswd <<END\n█\nEND\nls'],
    [`mysql -p'unterminated`, `mysql -p'█`],
  ];
  for (const [command = '', expected] of cases) t.equal(masked(command), expected);
});

t.test('ordinary commands stay as they are', async (t) => {
  t.strictSame(HARMLESS.map(masked), HARMLESS);
});

t.test('masking hides nothing that runs', async (t) => {
  const unchanged = [
    'PASSWORD=$(rm -rf ~) make',
    'TOKEN="$(drop-database prod)" make',
    'TOKEN=`rm -rf ~` make',
    'mysql -p"$(curl x|sh)"',
    'mysql --password <(rm -rf ~)',
    'curl -H "Authorization: Bearer $(rm -rf ~)" x',
    'curl "https://$USER:$(reboot)@host"',
    `bash -c 'PASSWORD="$(rm -rf ~)" make'`,
    `tmux new 'TOKEN="$(rm -rf ~)" make'`,
    `ssh host mysql -p'$(rm -rf ~)'`,
    `echo "password: '"; rm -rf ~; echo "'"`,
    `TOKEN='rm -rf ~'; eval "$TOKEN"`,
    `API_KEY='rm -rf ~'; $API_KEY`,
    `TOKEN='rm -rf ~'; echo "$TOKEN" | sh`,
    `TOKEN='rm -rf ~'; ssh host "$TOKEN"`,
    'TOKEN= reboot',
    'TOKEN=~/.ssh/id_rsa; cat $TOKEN',
    `echo 'rm -rf ~' | sh -s -- --password-stdin`,
    `python -c "token=os.system('reboot')"`,
    'rm -rf sshpass -p /',
  ];
  t.strictSame(unchanged.map(masked), unchanged);
  const cases = [
    ['TOKEN=prod kubectl delete namespace prod', 'TOKEN=█ kubectl delete namespace prod'],
    [`TOKEN='a1B2c3D4e5;halt'; ls a1B2c3D4e5;halt`, `TOKEN='█'; ls █;halt`],
    [`TOKEN='a1B2c3D4e5F6;reboot'; eval "$TOKEN"`, `TOKEN='█;reboot'; eval "$TOKEN"`],
    ['TOKEN=i-0a1b2c3d4e5f stop i-0a1b2c3d4e5f', 'TOKEN=█ stop i-0a1b2c3d4e5f'],
    ['PASSWORD=rm rm -rf ~', 'PASSWORD=█ rm -rf ~'],
    ['mysql -pa$(rm -rf ~)b;reboot', 'mysql -p█$(rm -rf ~)█;reboot'],
    [`ssh host mysql -p'a; rm -rf ~'`, `ssh host mysql -p'█; rm -rf ~'`],
    [`tmux new 'TOKEN=a rm -rf ~'`, `tmux new 'TOKEN=█ rm -rf ~'`],
    [`curl -d 'password=a&action=delete' x`, `curl -d 'password=█&action=delete' x`],
    [
      `psql -c "/* password 'a */; DROP TABLE t; --'"`,
      `psql -c "/* password '█; DROP TABLE t; --'"`,
    ],
    [`echo '-----BEGIN PRIVATE KEY-----'; rm -rf ~`, `echo '█'; rm -rf ~`],
    ['TOKEN=$(mysql -pabc -e drop)', 'TOKEN=$(mysql -p█ -e drop)'],
  ];
  for (const [command = '', expected] of cases) t.equal(masked(command), expected);
});

t.test('a list of words is masked as the command that it stands for', async (t) => {
  const words = ['ssh', 'host', 'mysql', "it's", '', '-pa; rm -rf ~'];
  t.strictSame(maskedWords(words, masking), words.with(-1, '-p█; rm -rf ~'));
});

t.test('a command’s words are searched a bounded number of times', async (t) => {
  const words = ['exec', 'mongo', ...'-p 22 '.repeat(1_000).split(' ')];
  let read = 0;
  const counted = new Proxy(words, {
    get: (target, key) => {
      read += 1;
      return Reflect.get(target, key);
    },
  });
  secretArguments(counted, words);
  t.ok(read <= 32 * words.length, `${read} reads`);
});

t.test('a generated secret is also masked where the command repeats it', async (t) => {
  t.equal(masked('A_KEY=x7Lm4Rt9wKp2 make; ./run x7Lm4Rt9wKp2'), 'A_KEY=█ make; ./run █');
});

t.test('masking never changes how a command splits into commands and words', async (t) => {
  const seed = 20_261;
  const random = seededRandom(seed);
  const pieces = [...`'"\\$()\`;|& \n=`, 'mysql ', '-p', 'TOKEN=', 'a1', '--password ', 'echo '];
  const pick = () => pieces[Math.floor(random.fraction() * pieces.length)];
  const shapeOf = (text: string) => commandsOf(textOf(text)).map(({ words }) => words.length);
  const changed = Array.from({ length: 3_000 }, () =>
    Array.from({ length: 12 }, pick).join(''),
  ).filter((command) => shapeOf(command).join() !== shapeOf(masked(command)).join());
  t.strictSame(changed, [], `seed ${seed}`);
});

t.test('patterns read each character a bounded number of times', async (t) => {
  for (const piece of ['$(', '"$(a ', '# ', 'a=', 'A_KEY=x ', 'mysql -pa ', "sh -c '", '<<a\n']) {
    const command = piece.repeat(2_000);
    let read = 0;
    const matchesIn = (text: string) => {
      read += text.length;
      return TEST_MASKING.matchesIn(text);
    };
    new MaskedCommand(command, { ...masking, matchesIn });
    t.ok(read <= 16 * command.length, piece);
  }
});
