import type { Product } from '../parts/product.js';

export const product: Product = {
  title: 'Copilot CLI',
  program: 'copilot',
  dialects: ['anthropic', 'openai'],
  keepsLogin: true,
  modelPatterns: [],
  defaultModel: 'claude-sonnet-4-6',
  offersSearchAlways: false,
  canConfirm: true,
  installCommand: (version) => `npm install -g @github/copilot@${version}`,
};
