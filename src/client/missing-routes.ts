/**
 * The providers' routes that `halo-gateway` lacks. It reports who calls them, so a proxy must send
 * them to the gateway. Each also stands for the paths below it.
 */
export const MISSING_ROUTES = [
  '/v1/agents',
  '/v1/assistants',
  '/v1/audio',
  '/v1/batches',
  '/v1/completions',
  '/v1/containers',
  '/v1/conversations',
  '/v1/environments',
  '/v1/evals',
  '/v1/files',
  '/v1/fine_tuning',
  '/v1/images',
  '/v1/memory_stores',
  '/v1/messages/batches',
  '/v1/moderations',
  '/v1/realtime',
  '/v1/sessions',
  '/v1/skills',
  '/v1/threads',
  '/v1/uploads',
  '/v1/vaults',
  '/v1/vector_stores',
  '/v1/videos',
  // Azure's client puts the model into the path, and may begin it with `/openai`.
  '/v1/deployments',
  '/openai',
];
