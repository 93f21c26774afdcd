/** Commands behind `ssh`, under the starter policy. None is ever run. */
import t from 'tap';
import { isDecidedBy, localRequest } from '#coding-agents/hooks/requests.js';
import { shellCall } from '#coding-agents/shell/shell.js';
import { acceptPolicy } from '#policy/policy.js';
import { STARTER } from '#test/fixtures/hooks/starter.js';
import { actionsOf, decide, MAC } from './fixtures/decide.js';

t.test('a literal remote command is decided like a local one', async (t) => {
  const pairs = [
    ['ssh a "rm /srv/app/db.sqlite"', 'ssh a "rm /tmp/upload.tgz"'],
    ['ssh -Ai key -p22 root@a "iptables -F"', 'ssh -i key a "iptables -L"'],
    ['ssh a -t "crontab -r"', 'ssh a -t "crontab -l"'],
    ['ssh a "dd if=x of=/dev/sda"', 'ssh a "df /dev/sda"'],
    ['ssh a "sudo fuser -km /data"', 'ssh a "fuser 80/tcp"'],
    ['ssh a "cd app && git stash drop"', 'ssh a "cd app && git pull"'],
    ['ssh a "echo > ~/.ssh/authorized_keys"', 'ssh a cat ~/.ssh/authorized_keys'],
    ['ssh a cat ~/.aws/credentials', 'ssh a cat /etc/hosts'],
    ['ssh a <<EOF\nrm -rf /srv\nEOF', 'ssh a "cat > notes" <<EOF\nrm -rf /srv\nEOF'],
    ['ssh a sudo bash -s <<EOF\nreboot\nEOF', 'ssh a bash -s < deploy.sh'],
    [`sshpass -p x ssh a "ssh b 'chmod -R 777 /'"`, 'ssh a "$COMMAND"'],
    ['ssh a sudo systemctl stop postgresql', 'ssh a systemctl status postgresql'],
  ] as const;
  for (const [stopped, allowed] of pairs) {
    t.equal(decide(stopped, 'posix'), 'confirm', stopped);
    t.equal(decide(allowed, 'posix'), 'allow', allowed);
  }
  t.equal(decide('ssh a "crontab -r"', 'powershell'), 'confirm');
  t.equal(decide('ssh a cat < ~/.aws/credentials', 'posix'), 'deny', 'a redirection is local');
});

t.test('a here-document for another machine or a container is in no action', async (t) => {
  const script = "cat > /srv/app/.env <<'EOF'\nfile/content\nEOF\nsystemctl restart shop";
  const quoted = `'${script.replaceAll("'", '')}'`;
  for (const command of [
    `ssh web "${script}"`,
    `ssh web "cd $APP; ${script}"`,
    `timeout 9 ssh web sudo sh -c "${quoted}"`,
    `ssh jump "ssh web ${quoted}"`,
    `ssh web <<'END'\n${script}\nEND`,
    `ssh web "docker exec app sh -c ${quoted}"`,
    `sudo docker compose exec -T app /bin/bash -lc "${script}"`,
    `kubectl exec web -- sh -c "${script}"`,
    `sudo sh -c "${script}"`,
    `bash -c "${script}"`,
  ]) {
    const { actions, arguments: source } = shellCall(command, MAC);
    t.notMatch(JSON.stringify([actions, source]), /file\/content/, command);
    t.notMatch(JSON.stringify(actions), /sha256:/, 'no digest lets a reader test guesses');
    t.match(JSON.stringify(source), /sha256:.*systemctl restart shop/, 'the commands stay');
  }
});

t.test('a rule sees the commands in a container’s script, which are no actions', async (t) => {
  const command = 'docker exec app sh -c "sh <<EOF\nreboot\nEOF\ncat > a <<EOF\ntext\nEOF"';
  const runs = actionsOf(command, 'posix').filter(({ action }) => action === 'shell:run');
  t.strictSame(
    runs.map((one) => one.command),
    ['docker exec app sh -c sh <<EOF\nreboot\nEOF\ncat > a <<EOF\n[5 bytes, …]\nEOF'],
  );
});

t.test('facts about local files never describe a remote machine', async (t) => {
  const inspected: string[] = [];
  const workspace = { ...MAC, losesWork: (path: string) => inspected.push(path) === 0 };
  const command = `ssh web "cd /srv; rm ${MAC.directory}/a"; rm b`;
  const deletes = actionsOf(command, 'posix', workspace).filter((one) => one.deletes);
  t.strictSame(
    deletes.map(({ resource, inside, homePath }) => [resource, inside, homePath]),
    [
      [`ssh://web${MAC.directory}/a`, false, undefined],
      [`${MAC.directory}/b`, true, '~/project/b'],
    ],
  );
  t.strictSame(inspected, [`${MAC.directory}/b`]);
});

t.test('remote actions are decided only if the schema declares `remote`', async (t) => {
  const schema = STARTER['schema.cedarschema']!;
  const decidedWith = (text: string): string[] => {
    const { policy } = acceptPolicy([
      { name: 'schema.cedarschema', text },
      { name: 'models.cedar', text: STARTER['models.cedar']! },
    ]);
    return actionsOf('ssh web rm /srv/a', 'posix')
      .map((action) => localRequest({ type: 'Agent', id: 'codex' }, action, MAC.directory))
      .filter((request) => isDecidedBy(policy!, request))
      .map(({ resource }) => resource.id);
  };
  t.strictSame(decidedWith(schema), ['ssh', 'rm', 'ssh://web/srv/a']);
  t.strictSame(decidedWith(schema.replaceAll('remote?', 'other?')), ['ssh']);
});
