import type { Product } from '../parts/product.js';

export const product: Product = {
  title: 'Copilot CLI',
  program: 'copilot',
  testedMajors: [1],
  dialects: ['anthropic', 'openai'],
  keepsLogin: true,
  modelPatterns: [],
  // Copilot CLI spells versions with a dot, so only a name without one fits the provider too.
  defaultModel: 'claude-sonnet-5',
  offersSearchAlways: false,
  canConfirm: true,
  installCommand: (version) => `npm install -g @github/copilot@${version}`,
};
