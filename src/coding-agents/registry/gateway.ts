/** What the gateway knows about each coding agent. */
import { gateway as claudeCode } from '../claude-code/gateway.js';
import { gateway as codex } from '../codex/gateway.js';
import { gateway as copilot } from '../copilot/gateway.js';
import type { PerAgent } from '../names.js';
import { gateway as opencode } from '../opencode/gateway.js';
import type { GatewayPart } from '../parts/gateway.js';

export const GATEWAY_PARTS: PerAgent<GatewayPart> = {
  'claude-code': claudeCode,
  codex,
  copilot,
  opencode,
};

/**
 * All parts, to recognize what a request reveals by its form, whichever client it claims to be
 * from.
 */
export const ALL_GATEWAY_PARTS: readonly GatewayPart[] = Object.values(GATEWAY_PARTS);
