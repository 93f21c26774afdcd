/** Sample experiments: one that is still undecided, and one that was rolled back. */
import { openReleases } from '#client/gateway.js';
import type { Demo, Sample } from './demo.js';

const RELEASES = `releases:
  - id: summarizer
    current: prompt-v7
    metrics: { errors: { tolerance: 0.1 }, latency: { tolerance: 0.1, floor: 20 } }
    experiment: { name: shorter-prompt, candidate: prompt-v8, share: 0.2 }
  - id: ticket-triage
    current: large-model
    metrics: { errors: { tolerance: 0.1 }, latency: { tolerance: 0.1, floor: 20 } }
    experiment: { name: smaller-model, candidate: small-model, share: 0.1 }
`;

export const releaseSample: Sample = {
  policy: { 'releases.yaml': RELEASES },
  async seed(demo: Demo) {
    const [gateway] = demo.gateways;
    if (gateway === undefined) return;
    const access = { url: demo.url, token: gateway.token, killList: gateway.kills };
    const releases = openReleases({ ...access, pollMs: 1_000 });
    demo.onStop(() => void releases.close());
    let sessions = 0;
    demo.every(2_000, async () => {
      for (const release of ['summarizer', 'ticket-triage']) {
        for (const end = sessions + 2_000; sessions < end; sessions += 1) {
          const variant = releases.variant(release, `session-${sessions}`);
          if (variant === undefined) continue;
          const errors = demo.random() < (variant.value === 'small-model' ? 0.2 : 0.02) ? 1 : 0;
          const typicalMs = variant.value === 'prompt-v8' ? 700 : 900;
          releases.record(variant, { errors, latency: typicalMs * (0.5 + demo.random()) });
        }
      }
      await releases.flush();
    });
  },
};
