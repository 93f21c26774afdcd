/**
 * Implements `halo gateway watch`, which follows the kill list as a gateway and prints each update.
 */

import { followKillList, type KillEntry, type KillListEvent } from '#client/gateway.js';
import { type Api, ApiError } from '#command-line/api/api.js';
import { outboundTo } from '#command-line/api/server-route.js';
import type { Output } from '#command-line/program/command.js';
import { printable } from '#command-line/program/console.js';
import { agentWith } from '#http/outbound/agent.js';
import { systemClock } from '#runtime/time/clock.js';

/**
 * Prints events until `forMs` elapses or the process is stopped. Rejects on a version gap, on a
 * rejected token, or if the time elapses before any list arrives.
 */
export async function watchKillList(
  { url, token, tokenFile }: Pick<Api, 'url' | 'token' | 'tokenFile'>,
  output: Output,
  forMs: number | undefined,
): Promise<undefined> {
  const outbound = await outboundTo(url);
  const route = outbound && { agent: agentWith(outbound, new URL(url)) };
  return new Promise((resolve, reject) => {
    const end = (error?: Error): void => {
      list.close();
      if (error) reject(error);
      else resolve(undefined);
    };
    const show: Show = (event, text) => {
      output.write(output.isJson ? `${JSON.stringify(event)}\n` : text).catch(end);
    };
    let hasList = false;
    const onEvent = (event: KillListEvent): void => {
      if (event.type === 'list') hasList = true;
      if (event.type === 'gap') {
        show(event, '');
        end(new ApiError(`version gap: received ${event.version} after ${event.held}`));
      } else if (event.type === 'refused') {
        end(
          new ApiError(
            `the token in ${tokenFile} is not a gateway token, or was rotated or removed: create ` +
              'one with `halo gateway create` and specify its file with --token-file',
          ),
        );
      } else {
        printEvent(event, output, show);
      }
    };
    const list = followKillList({ url, token, onEvent, ...route });
    if (forMs !== undefined) {
      const nothing = new ApiError(`no kill list was received from ${url}`);
      systemClock.schedule(() => end(hasList ? undefined : nothing), forMs);
    }
  });
}

type Show = (event: KillListEvent, text: string) => void;

function printEvent(
  event: Exclude<KillListEvent, { type: 'gap' | 'refused' }>,
  output: Output,
  show: Show,
): void {
  if (event.type === 'connected') {
    output.err(`connected to ${printable(event.url)}\n`);
  } else if (event.type === 'disconnected') {
    const { code, reason, retryInMs } = event;
    // Code 0 means that no connection was established.
    const facts = [code === 0 ? '' : String(code), printable(reason)].filter((fact) => fact !== '');
    output.err(`disconnected (${facts.join(' ')}); retrying in ${retryInMs} ms\n`);
  } else {
    show(event, linesOf(event));
  }
}

type UpdateEvent = Extract<KillListEvent, { type: 'list' | 'change' | 'heartbeat' }>;

function linesOf(event: UpdateEvent): string {
  const at = String(event.version).padStart(6);
  switch (event.type) {
    case 'heartbeat':
      return `${at}  current as of ${event.asOf}\n`;
    case 'list': {
      const head = `${at}  full list: ${event.entries.length} killed\n`;
      return head + event.entries.map((entry) => `${at}  ${killLine(entry)}`).join('');
    }
    case 'change': {
      const kills = event.set.map((entry) => `${at}  ${killLine(entry)}`);
      const lifts = event.lift.map(({ kind, id }) => `${at}  lift ${printable(`${kind} ${id}`)}\n`);
      return [...kills, ...lifts].join('');
    }
  }
}

function killLine({ kind, id, reason, by, expiresAt }: KillEntry): string {
  const until = expiresAt === undefined ? '' : ` until ${expiresAt}`;
  return `kill ${printable(`${kind} ${id}: ${reason} (${by}${until})`)}\n`;
}
