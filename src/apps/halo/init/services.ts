/** The files that run a setup unattended: systemd units, and a Compose file with Caddy. */
import { join, resolve } from 'node:path';
import type { Installation } from './installation.js';

/** The server's maximum grace period, because a response with long thinking takes minutes. */
export const SHUTDOWN_GRACE = '5m';
/** The grace period, and time to deliver the last usage and close storage. */
const STOP_TIMEOUT_SECONDS = 330;
/** Docker stops its containers concurrently, and then needs a moment itself. */
const DOCKER_STOP_TIMEOUT_SECONDS = STOP_TIMEOUT_SECONDS + 15;
/** The path of the service and the timer, without their extensions. */
export const BACKUP_UNITS = 'systemd/halos-backup';
const BACKUP_FOLDER = '/var/backups/halos';
/** A week of backups, so that damage noticed after a long weekend has an intact one before it. */
const BACKUPS_KEPT = 7;
/** Limits a container's log to 250 MB, which is about 400,000 model calls. */
const COMPOSE_LOGGING = `# Docker keeps logs without a limit by default.
    logging: {driver: json-file, options: {max-size: 50m, max-file: "5"}}`;
/** Fixed addresses, outside the ranges from which Docker assigns networks. */
const COMPOSE_NETWORK = { subnet: '172.16.83.0/29', caddy: '172.16.83.2', halos: '172.16.83.3' };

/** Quotes a word for a unit file. systemd expands `%` everywhere, and `$` in commands. */
function unitWord(text: string, isInCommand = true): string {
  const escaped = text.replaceAll('%', '%%').replaceAll('$', isInCommand ? '$$$$' : '$$');
  return /^[\w./@:+-]+$/.test(escaped) ? escaped : JSON.stringify(escaped);
}

function command(...words: string[]): string {
  return words.map((word) => unitWord(word)).join(' ');
}

/** Returns a unit's sandbox settings. It can write only to `folders`, absolute or in the setup. */
function hardening({ directory, user }: Installation, ...folders: string[]): string {
  const paths = folders.map((folder) => resolve(directory, folder));
  const script = `for f; do test -e "$$f" || install -d -o ${user} -m 0700 "$$f"; done`;
  return `User=${user}
UMask=0077
# Creates missing folders as root, and never changes an existing one.
ExecStartPre=+/bin/sh -ec '${script}' - ${command(...paths)}
# Without the -, systemd fails on a missing folder before that command runs.
ReadWritePaths=${paths.map((path) => unitWord(`-${path}`, false)).join(' ')}
ProtectSystem=strict
ProtectHome=read-only
NoNewPrivileges=yes
PrivateTmp=yes
PrivateDevices=yes
ProtectClock=yes
ProtectControlGroups=yes
ProtectHostname=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
ProtectProc=invisible
CapabilityBoundingSet=
LockPersonality=yes
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
SystemCallArchitectures=native
SystemCallFilter=@system-service @pkey
SystemCallErrorNumber=EPERM`;
}

function serverUnit(installation: Installation): string {
  const { program, directory } = installation;
  return `# Runs \`halo up\`. Copy it to /etc/systemd/system, then: systemctl enable --now halos
# It names Node and Halos by their paths. Update them if either moves.

[Unit]
Description=Halos server and gateway
# At shutdown the order is reversed, so running responses keep their proxy and database.
After=network-online.target caddy.service postgresql.service
Wants=network-online.target
StartLimitIntervalSec=0

[Service]
Type=exec
ExecStart=${command(...program, 'up', directory)}
Environment=NODE_ENV=production
# Exit codes 2 (usage error) and 3 (stopped to protect data) need an operator.
Restart=on-failure
RestartSec=2s
RestartPreventExitStatus=2 3
# Running responses get HALO_SHUTDOWN_GRACE of server.env to finish. The timeout must be longer.
KillMode=mixed
TimeoutStopSec=${STOP_TIMEOUT_SECONDS}s
LimitNOFILE=65536

${hardening(installation, 'data', 'secrets', 'policy')}

[Install]
WantedBy=multi-user.target
`;
}

function policyUnit(installation: Installation): string {
  const { program, directory } = installation;
  const sync = command(...program, 'policy', 'sync', join(directory, 'data/policy'));
  return `# Deploys the policy from a Git branch. halos-policy.timer runs it.
# Everyone who can write to that branch is an administrator of Halos.

[Unit]
Description=Deploy the Halos policy from Git
After=network-online.target

[Service]
Type=oneshot
# Set the repository. FOLDER is the policy directory in it.
Environment=REPOSITORY= BRANCH=main FOLDER=policy
ExecStart=${sync} \\
    --repository \${REPOSITORY} --branch \${BRANCH} --folder \${FOLDER}
TimeoutStartSec=5min

${hardening(installation, 'data')}
`;
}

const POLICY_TIMER = `# Runs halos-policy.service every minute, to deploy the policy from Git.
# Copy it to /etc/systemd/system with its service, then:
# systemctl enable --now halos-policy.timer

[Unit]
Description=Deploy the Halos policy from Git every minute

[Timer]
OnActiveSec=1s
OnUnitInactiveSec=1min
AccuracySec=5s

[Install]
WantedBy=timers.target
`;

function backupUnit(installation: Installation): string {
  const { program, directory } = installation;
  const backup = ['backup', BACKUP_FOLDER, directory, '--keep', String(BACKUPS_KEPT)];
  return `# Backs up this setup, also while Compose runs it.
# halos-backup.timer starts it. A restore also needs your copy of secrets/.

[Unit]
Description=Back up Halos
RequiresMountsFor=${BACKUP_FOLDER}

[Service]
Type=oneshot
# For another folder, replace ${BACKUP_FOLDER} throughout this file.
ExecStart=${command(...program, ...backup)}
TimeoutStartSec=4h
# Model calls take precedence.
CPUWeight=20
IOWeight=20

${hardening(installation, 'data', BACKUP_FOLDER)}
`;
}

const BACKUP_TIMER = `# Runs halos-backup.service every night.
# Copy it to /etc/systemd/system with its service, then:
# systemctl enable --now halos-backup.timer

[Unit]
Description=Back up Halos daily

[Timer]
OnCalendar=04:15
# Catches up after the machine was off.
Persistent=true

[Install]
WantedBy=timers.target
`;

const DOCKER_DROP_IN = `# With Compose, lets running responses finish when Docker stops.
# Copy it to /etc/systemd/system/docker.service.d/halos.conf.

[Service]
# Longer than stop_grace_period in compose.yaml. The default is 90 seconds.
TimeoutStopSec=${DOCKER_STOP_TIMEOUT_SECONDS}s
`;

function composeFile({ user, owner }: Installation, domain: string): string {
  const port = /:(\d+)$/.exec(domain)?.[1] ?? '443';
  const ports = [...new Set(['80', port])].map((one) => `"${one}:${one}"`).join(', ');
  const { subnet, caddy, halos } = COMPOSE_NETWORK;
  return `# Runs this setup with TLS: docker compose up --detach
# First build the image, in a Halos checkout: docker build -f deploy/container/Dockerfile -t halos .
services:
  caddy:
    image: caddy:2
    restart: unless-stopped
    ports: [${ports}]
    networks: {halos: {ipv4_address: ${caddy}}}
    environment:
      HALOS_HOST: ${halos} # where the Caddyfile finds Halos
    volumes:
      # The directory, because a mounted file keeps its old content when an editor replaces it.
      - .:/etc/caddy:ro
      - certificates:/data
    # Without root's capabilities, Caddy cannot read secrets/ or data/.
    cap_drop: [ALL]
    cap_add: [NET_BIND_SERVICE]
    security_opt: ["no-new-privileges:true"]
    # When Docker itself stops, it ignores depends_on, and responses need Caddy.
    stop_grace_period: ${STOP_TIMEOUT_SECONDS}s
    ${COMPOSE_LOGGING}

  halos:
    image: halos
    # The image is built locally. One of this name in a registry is not ours.
    pull_policy: never
    command: [halo, up]
    restart: unless-stopped
    # Compose then stops Caddy last, after the running responses have ended.
    depends_on: [caddy]
    # With its own address, Halos keeps its network when Caddy restarts. It publishes no port.
    networks: {halos: {ipv4_address: ${halos}}}
    # These override server.env.
    environment:
      HALO_LISTEN: 0.0.0.0:8080
      HALO_GATEWAY_LISTEN: 0.0.0.0:8100
      HALO_TRUSTED_PROXIES: ${caddy}/32 # only Caddy can name a client's address
      HALO_SIGN_IN_LINKS: "true" # until you set up single sign-on
    user: "${owner}" # the account ${user}, which owns this directory and runs the timers
    working_dir: /srv
    volumes:
      - .:/srv/halos
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    # Running responses get HALO_SHUTDOWN_GRACE of server.env to finish. This must be longer.
    stop_grace_period: ${STOP_TIMEOUT_SECONDS}s
    ${COMPOSE_LOGGING}

# Fixed addresses let Halos trust exactly Caddy.
# If this range is in use in your network, replace it throughout this file.
networks:
  halos:
    ipam: {config: [{subnet: ${subnet}}]}

volumes:
  certificates:
`;
}

export function serviceFiles(installation: Installation, domain: string): [string, string][] {
  return [
    ['systemd/halos.service', serverUnit(installation)],
    ['systemd/halos-policy.service', policyUnit(installation)],
    ['systemd/halos-policy.timer', POLICY_TIMER],
    [`${BACKUP_UNITS}.service`, backupUnit(installation)],
    [`${BACKUP_UNITS}.timer`, BACKUP_TIMER],
    ['systemd/docker.conf', DOCKER_DROP_IN],
    ['compose.yaml', composeFile(installation, domain)],
  ];
}
