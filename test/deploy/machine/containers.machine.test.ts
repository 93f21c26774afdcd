/** The manual's commands for Docker Compose, and the chart's pod under a kubelet. */
import t from 'tap';
import { requirePrograms } from '#test/fixtures/installed.js';
import { matches } from '#test/fixtures/match.js';
import { runDrills, WHOLE_RESPONSE } from './drills.js';
import { checkChartPod } from './kubelet.js';
import { Machine } from './machine.js';
import { fromBackupPage, fromServicePage } from './manual.js';
import { Site, URL } from './site.js';

/** The machine has no registry, so local files stand in for the base images and the first stage. */
const BUILD_IMAGES = `systemctl start docker
  variables='ENV PATH=/usr/local/bin:/usr/bin:/bin'
  docker import --change "$variables" /opt/images/node.tar node:26-trixie-slim
  docker import --change "$variables XDG_CONFIG_HOME=/config XDG_DATA_HOME=/data" \
    --change 'CMD ["caddy", "run", "--config", "/etc/caddy/Caddyfile"]' \
    /opt/images/caddy.tar caddy:2
  cp -r /supplies/checkout ~ && cd ~/checkout
  sed -i '/^# syntax=/d' deploy/container/Dockerfile
  ${fromServicePage('docker build')} --build-context build=/supplies/prepared`;
/** Longer than systemd's default stop timeout of 90 seconds. */
const LONG_RESPONSE_SECONDS = 100;

t.test('the manual works with containers', async (t) => {
  const machine = requirePrograms(t, 'helm') ? await Machine.create(t) : undefined;
  if (machine === undefined) return;
  const site = new Site(machine, {
    halo: fromServicePage('docker compose exec halos halo status').replace(/ status$/, ''),
    start: 'docker compose up --detach',
    stop: fromBackupPage('docker compose stop'),
    restart: 'docker compose restart halos',
    caddyFolder: '/var/lib/docker/volumes/halos_certificates/_data/caddy',
    providerHost: '172.16.83.1',
  });

  await t.test('Compose starts a setup that has never run, with limited logs', async (t) => {
    await site.install();
    await machine.run(BUILD_IMAGES);
    await site.run(fromServicePage('docker compose up'));
    await site.ready();
    await machine.until('docker ps --filter health=healthy | grep halos-halos');
    const limited = { HostConfig: { LogConfig: { Config: { 'max-size': '50m' } } } };
    matches(t, JSON.parse(await site.run('docker inspect $(docker ps -q)')), [limited, limited]);
  });

  await runDrills(t, site);

  await t.test('Caddy reloads a replaced Caddyfile, and cannot read secrets or data', async (t) => {
    await site.run(`sed -i 's/tls internal/&\\n\\theader X-Edited yes/' Caddyfile
      ${fromServicePage('caddy reload')}`);
    matches(t, await site.run(`${site.curl} --include ${URL}/healthz`), /^x-edited: yes/m);
    for (const file of ['secrets/admin-token', 'data/up.json']) {
      const read = site.start(`docker compose exec caddy caddy fmt /etc/caddy/${file}`);
      matches(t, await read.ended(), { code: 1, output: /permission denied/ });
    }
  });

  await t.test('a restart of Docker cuts no response', async (t) => {
    const response = await site.stream(await site.newKey('dee'), LONG_RESPONSE_SECONDS);
    await site.run('systemctl restart docker');
    matches(t, await response.ended(), WHOLE_RESPONSE);
    await site.ready();
  });

  await t.test('a kubelet runs the chart’s pod, which keeps its data', async (t) => {
    await site.run('docker compose down');
    await checkChartPod(t, machine);
  });
});
