import { createRequire } from 'node:module';

/**
 * Evaluates a CommonJS module again, with its own state. The copy is not cached, so it can be
 * garbage collected. `importer` is the caller's `import.meta.url`.
 */
export function moduleCopy<Module>(name: string, importer: string): Module {
  const require = createRequire(importer);
  const path = require.resolve(name);
  delete require.cache[path];
  try {
    return require(path) as Module;
  } finally {
    delete require.cache[path];
  }
}
