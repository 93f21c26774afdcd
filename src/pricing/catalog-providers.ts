/** The providers of the bundled catalog, which its library lists only asynchronously. */

/** The providers that an update must have. */
export const REQUIRED_PROVIDERS = ['anthropic', 'openai'];
/** The providers in whose data a flaw rejects a whole update. */
export const MAIN_PROVIDERS = [...REQUIRED_PROVIDERS, 'aws', 'google', 'azure'];
export const OTHER_PROVIDERS = [
  'arcee',
  'avian',
  'baseten',
  'cerebras',
  'cloudflare',
  'cohere',
  'cursor',
  'databricks',
  'deepseek',
  'doubleword',
  'elevenlabs',
  'fireworks',
  'github-copilot',
  'groq',
  'huggingface_cerebras',
  'huggingface_fireworks-ai',
  'huggingface_groq',
  'huggingface_hyperbolic',
  'huggingface_nebius',
  'huggingface_novita',
  'huggingface_nscale',
  'huggingface_ovhcloud',
  'huggingface_publicai',
  'huggingface_sambanova',
  'huggingface_together',
  'meta',
  'minimax',
  'mistral',
  'modal',
  'moonshotai',
  'novita',
  'openai-decisions',
  'openrouter',
  'ovhcloud',
  'perplexity',
  'quicksilverpro',
  'together',
  'typesafe',
  'voyageai',
  'x-ai',
  'zai',
  'zhipuai',
];
export const CATALOG_PROVIDERS = [...MAIN_PROVIDERS, ...OTHER_PROVIDERS];

/** Vertex AI as a seller. The catalog lists it together with the Gemini API, as `google`. */
export const VERTEX = 'vertex';

export const CATALOG_PACKAGE = '@pydantic/genai-prices';
