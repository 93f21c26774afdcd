/** Hosts, applications and scripts under the manual's recipe. No command is ever run. */
import { readFileSync } from 'node:fs';
import t from 'tap';
import { requestsOf } from '#apps/server/hooks/facts.js';
import { shellCall } from '#coding-agents/shell/shell.js';
import { acceptPolicy } from '#policy/policy.js';
import { filesOf } from '#test/actors/decisions/fixtures/hook-calls.js';
import { STARTER } from '#test/fixtures/hooks/starter.js';
import { MAC } from '../shell/fixtures/decide.js';

const guide = readFileSync(new URL('../../../../docs/guides/policies.md', import.meta.url), 'utf8');
const RECIPE = /# Production needs.*?```cedar(.*?)```/s.exec(guide)![1]!;
const accepted = (rule: string) =>
  acceptPolicy(filesOf({ 'schema.cedarschema': STARTER['schema.cedarschema']!, 'a.cedar': rule }));
const current = accepted(RECIPE).policy!;
const earlier = accepted(RECIPE.replace(/\|\|\n.*/, '').replace(/unless.*inspects }/, '')).policy!;

function callOf(command: string, environment: Record<string, string> = {}) {
  const workspace = { ...MAC, variable: (name: string) => environment[name] ?? '' };
  return { directory: MAC.directory, project: MAC.directory, ...shellCall(command, workspace) };
}

function isHeld(command: string, policy = current): boolean {
  const { requests } = requestsOf({ type: 'Agent', id: 'codex' }, callOf(command));
  return requests.some(
    (one) => policy.decide(one, { type: 'device', id: 'd' }).result === 'needs_approval',
  );
}

const lines = (text: string): string[] => text.trim().split(/\n\s*/);

t.test('a change is held if it names production, but not by the recipe of 1.4', async (t) => {
  for (const command of lines(`
    ssh -p 22 deploy@web.prod.example sudo systemctl restart api
    ssh prod 'cat a > b'
    ssh prod 'ls $(reboot)'
    ssh prod bash -s < fix.sh
    ssh prod docker exec -it db psql -c 'vacuum'
    for h in a prod; do ssh $h reboot; done
    scp -r dist ann@prod-1:/srv
    rsync -a dist/ prod:/srv --exclude tmp
    psql -h prod-db -c 'select 1; delete from a'
    psql -h prod-db -c 'select pg_terminate_backend(7)'
    psql -h prod-db -c 'select 1' -f fix.sql
    psql postgres://app:$PASSWORD@db/shop_prod < fix.sql
    psql 'host=prod-db user=a' -c 'with a as (delete from b) select 1'
    psql "$prod_DATABASE_URL" -f fix.sql
    PGHOST=prod dropdb shop
    mysql -u root shop_prod < dump.sql
    redis-cli -h prod del get
    mongosh mongodb://prod/shop --eval 'db.a.find().forEach(fix)'
    DATABASE_URL=postgres://prod/shop npx prisma db push
    heroku ps:scale web=0 --app shop-prod
    fly secrets set A=1 -a shop-prod
    pnpm wrangler secret put KEY -e prod
    vercel --prod
    docker --context prod compose down
    ansible-playbook -i inventories/prod site.yml
    curl -sX DELETE https://search.prod.example/orders
    aws rds reboot-db-instance --db-instance-identifier shop-prod
    git push prod main
    git -C app push prod main
    ansible-playbook -i prod, a.yml
    ssh prod 'rsync -a --delete build:/out /srv/app'
    ssh prod curl -so /app/config https://a.example/x
    psql -h prod -c 'select 1 -- check' -c 'delete from a'
    mongosh --host prod --eval 'db.a.find()' fix.js
    ./bin/restart prod
    scripts/rotate --env=prod
    python scripts/backfill.py prod
    make restart-prod`)) {
    const elsewhere = command.replaceAll('prod', 'staging');
    t.strictSame(
      [isHeld(command), isHeld(elsewhere), isHeld(command, earlier)],
      [true, false, false],
      command,
    );
  }
});

t.test('reads, local work and unknown hosts pass', async (t) => {
  for (const command of lines(`
    ssh prod 'uptime; sudo journalctl -u api 2>&1 | tail -5'
    ssh prod 'cd app && docker compose -f a.yml logs web'
    ssh -N -L 5432:db:5432 prod
    ssh -i prod.pem prod@staging reboot
    ssh "$HOST" reboot
    scp prod:/var/log/a.log .
    rsync -a prod/ backup/
    psql -h prod -tAc "select count(*) from a where b = 'delete'"
    psql -h prod <<< 'select 1'
    pg_dump -h prod shop | psql -h localhost shop
    redis-cli -h prod info
    node esbuild.js --production
    ssh prod curl -so /dev/null localhost/health
    heroku logs --tail -a shop-prod
    heroku config:set NODE_ENV=production -a shop-staging
    fly secrets list -a shop-prod
    curl -fsS -X GET https://prod.example/health
    git push origin fix-prod
    ./bin/build prod
    ./bin/server --prod
    ./node_modules/.bin/webpack --mode production
    npm ci --production
    API_URL=https://prod.example npm run build
    make prod`))
    t.notOk(isHeld(command), command);
  for (const inner of ['env', "sh -c 'ls | wc -l'", "psql -c 'select 1'"]) {
    const command = `kubectl --context prod exec -it web -- ${inner}`;
    t.strictSame([isHeld(command), isHeld(command, earlier)], [false, true], command);
  }
});

t.test('of an inherited address, only the host and the database leave the device', async (t) => {
  const environment = {
    DATABASE_URL: 'postgres://Zebra:Z@e/bra@db:5432/shop?p=Zebra',
    KEY: 'Zebra',
  };
  const call = callOf('psql $DATABASE_URL; curl $KEY; ssh $KEY', environment);
  t.strictSame(call.actions[0]!.destinations, ['DATABASE_URL', 'host=db', 'shop']);
  t.notMatch(JSON.stringify(call), /bra/);
});

t.test('a destination beyond a limit is unknown', async (t) => {
  const hosts = Array.from({ length: 40 }, (_, at) => `web-${at}:a`);
  t.ok(isHeld(`scp ${hosts.join(' ')} prod:a`));
});

t.test('neither a part of a password nor an uploaded file becomes a host', async (t) => {
  const environment = { DATABASE_URL: 'postgres://app:p@Xk9mQ2;z@db.example/shop' };
  for (const command of [
    'psql "$DATABASE_URL"',
    'for f in Xk9mQ2.csv b.csv; do curl --upload-file $f https://a.example; done',
  ]) {
    t.notMatch(JSON.stringify(callOf(command, environment).actions), /host=Xk9/, command);
  }
});
