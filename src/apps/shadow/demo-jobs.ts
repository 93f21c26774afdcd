/** The demo's jobs: requests as a gateway would forward them, with their production responses. */

import type { BodyOf } from '#client/api/operations.js';
import type { MockModel } from './mock-provider.js';

export const DEMO_MODELS: readonly MockModel[] = [
  { name: 'stand-in-small', latencyMs: 120, words: 24 },
  { name: 'stand-in-tiny', latencyMs: 40, words: 9 },
];

/** The prices are fictitious. */
export const DEMO_CONFIG = (url: string): object => ({
  limit: 1_000_000,
  production: { inputPrice: 2_500_000, outputPrice: 10_000_000 },
  candidates: [
    {
      name: 'small',
      url,
      model: 'stand-in-small',
      maxOutputTokens: 500,
      inputPrice: 150_000,
      outputPrice: 600_000,
    },
    {
      name: 'tiny',
      url,
      model: 'stand-in-tiny',
      maxOutputTokens: 500,
      inputPrice: 50_000,
      outputPrice: 200_000,
    },
  ],
});

const QUESTIONS = [
  'What is a lease?',
  'Why does a lock need a fencing token?',
  'How does a replica learn that it lost its lease?',
  'When is it safe to retry a payment?',
  'What does a kill list do?',
];
const ANSWER =
  'A lease is a lock that ends by itself. Whoever holds it renews it; when they stop, another ' +
  'one may take over once it has run out, and a token that only grows keeps late writes out.';
const JOBS = 20;

/** Every second job requests a streamed response. */
export function demoJobs(): BodyOf<'POST /api/v1/shadow-jobs'>[] {
  return Array.from({ length: JOBS }, (_, index) => ({
    id: `demo-${index}`,
    request: {
      model: 'production',
      messages: [{ role: 'user', content: QUESTIONS[index % QUESTIONS.length] }],
      stream: index % 2 === 1,
    },
    production: {
      response: ANSWER,
      usage: { prompt_tokens: 14, completion_tokens: 45 },
      latencyMs: 600 + 37 * (index % 7),
    },
  }));
}
