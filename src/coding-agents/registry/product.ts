/** The basic facts about each coding agent. Every program and the console may load them. */
import { product as claudeCode } from '../claude-code/product.js';
import { product as codex } from '../codex/product.js';
import { product as copilot } from '../copilot/product.js';
import { CODING_AGENTS, type CodingAgent, type PerAgent } from '../names.js';
import { product as opencode } from '../opencode/product.js';
import type { Dialect, Product } from '../parts/product.js';

export const PRODUCTS: PerAgent<Product> = {
  'claude-code': claudeCode,
  codex,
  copilot,
  opencode,
};

/** The coding agents that can call only this API. */
export function agentsCalling(dialect: Dialect): CodingAgent[] {
  return CODING_AGENTS.filter((agent) => PRODUCTS[agent].dialects.join() === dialect);
}
