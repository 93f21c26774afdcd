/** The basic facts about each coding agent. Every program and the console may load them. */
import { product as claudeCode } from '../claude-code/product.js';
import { product as codex } from '../codex/product.js';

import { CODING_AGENTS, type CodingAgent, type PerAgent } from '../names.js';
import type { Product } from '../parts/product.js';

export const PRODUCTS: PerAgent<Product> = {
  'claude-code': claudeCode,
  codex,
};

/** The coding agents that call this API. */
export function agentsCalling(dialect: Product['dialect']): CodingAgent[] {
  return CODING_AGENTS.filter((agent) => PRODUCTS[agent].dialect === dialect);
}
