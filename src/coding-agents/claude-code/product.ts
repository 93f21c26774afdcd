import type { Product } from '../parts/product.js';

export const product: Product = {
  title: 'Claude Code',
  program: 'claude',
  // With this variable, Claude Code creates empty files such as `package.json` in its working
  // directory.
  writingVariables: ['CLAUDE_CODE_SUBPROCESS_ENV_SCRUB'],
  testedMajors: [2],
  dialects: ['anthropic'],
  modelPatterns: ['claude-*'],
  defaultModel: 'claude-opus-5-6',
  offersSearchAlways: false,
  retriesAfterHelperError: true,
  canConfirm: true,
  installCommand: (version) => `claude install ${version}`,
};
