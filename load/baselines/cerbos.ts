/**
 * Runs the Cerbos policy decision point with a file decision log and policies equivalent to those
 * used for Halos. It runs as a separate process, and only that process's CPU time is counted.
 */
import { spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { freePort } from '#test/fixtures/postgres/server.js';
import { announceReady, baselineOptions } from './baseline-process.js';

const HEALTH_POLL_MS = 50;

/** Agents call tools. Cerbos has no approvals, so it denies expensive calls instead. */
const POLICY = {
  apiVersion: 'api.cerbos.dev/v1',
  resourcePolicy: {
    version: 'default',
    resource: 'Tool',
    rules: [
      allow('!has(request.resource.attr.amount) || request.resource.attr.amount <= 100'),
      deny(
        'request.resource.attr.env == "prod" && request.principal.attr.caller.type != "gateway"',
      ),
      deny('request.resource.id == "wipe" && !("sre" in request.principal.roles)'),
    ],
  },
};

function allow(expr: string): object {
  return rule('EFFECT_ALLOW', expr);
}

function deny(expr: string): object {
  return rule('EFFECT_DENY', expr);
}

function rule(effect: string, expr: string): object {
  return { actions: ['tool:call'], effect, roles: ['agent'], condition: { match: { expr } } };
}

function configured(directory: string, ports: readonly [http: number, grpc: number]): string {
  const policies = join(directory, 'cerbos-policies');
  const configuration = join(directory, 'cerbos.json');
  mkdirSync(policies, { recursive: true });
  writeFileSync(join(policies, 'tools.json'), JSON.stringify(POLICY));
  const [http, grpc] = ports;
  const text = JSON.stringify({
    server: { httpListenAddr: `127.0.0.1:${http}`, grpcListenAddr: `127.0.0.1:${grpc}` },
    storage: { driver: 'disk', disk: { directory: policies } },
    telemetry: { disabled: true },
    audit: {
      enabled: true,
      accessLogsEnabled: false,
      decisionLogsEnabled: true,
      backend: 'file',
      file: { path: join(directory, 'cerbos-decisions.jsonl') },
    },
  });
  writeFileSync(configuration, text);
  return configuration;
}

async function isHealthy(url: string): Promise<boolean> {
  return fetch(`${url}/_cerbos/health`).then(
    ({ ok }) => ok,
    () => false,
  );
}

const options = baselineOptions(['binary', 'directory']);
const ports = [await freePort(), await freePort()] as const;
const configuration = configured(options.directory, ports);
const child = spawn(options.binary, ['server', '--config', configuration], { stdio: 'inherit' });
let stopping = false;
process.once('SIGTERM', () => {
  stopping = true;
  child.kill('SIGTERM');
});
child.once('exit', () => process.exit(stopping ? 0 : 1));
const url = `http://127.0.0.1:${ports[0]}`;
while (!(await isHealthy(url))) await wait(HEALTH_POLL_MS);
announceReady(options['ready-file'], url, child.pid);
