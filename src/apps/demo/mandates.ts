/** Sample mandates: one partly used, one unused and one revoked. */

import { generateKeyPairSync } from 'node:crypto';
import { signMandate } from '#actors/decisions/mandates/jws.js';
import { newMandateId } from '#actors/decisions/mandates/signing.js';
import { operation } from '#client/api/operations.js';
import { publicKeyOf } from '#command-line/files/signing-key.js';
import { systemClock } from '#runtime/time/clock.js';
import type { Demo, Sample } from './demo.js';
import { SIGN_INS } from './people.js';

const SIGNER = SIGN_INS.find(({ role }) => role === 'approver')?.user ?? '';
const { privateKey } = generateKeyPairSync('ed25519');
const KEY = publicKeyOf(privateKey);
const LIFETIME_SECONDS = 24 * 3_600;

async function sign(demo: Demo, agent: string, tool: string, uses: number, limit: number) {
  const { audience } = await demo.call(
    operation('GET /api/v1/mandate-signers/{key}', { path: { key: KEY } }),
  );
  const nowMs = systemClock.wallMs();
  const iat = Math.floor(nowMs / 1000);
  const jti = newMandateId(nowMs);
  const scope = { sub: `Agent::${agent}`, actions: ['tool:call'], resources: [`Tool::${tool}`] };
  const allowance = { uses, budget: { field: 'amountUsd', limit }, exp: iat + LIFETIME_SECONDS };
  const claims = { iss: SIGNER, aud: audience, jti, iat, ...scope, ...allowance };
  await demo.call(
    operation('POST /api/v1/mandates', { body: { jws: await signMandate(claims, privateKey) } }),
  );
  return jti;
}

export const mandateSample: Sample = {
  policy: { 'mandates.yaml': `signers:\n  - { user: ${SIGNER}, key: "${KEY}" }\n` },
  async seed(demo) {
    const mandate = await sign(demo, 'invoice-matcher', 'pay-invoice', 5, 10_000);
    for (const amountUsd of [1_900, 2_350]) {
      const request = {
        principal: { type: 'Agent', id: 'invoice-matcher' },
        action: 'tool:call',
        resource: { type: 'Tool', id: 'pay-invoice' },
        context: { amountUsd, summary: 'Pay an invoice that matches its purchase order' },
        mandate,
      };
      await demo.call(
        operation('POST /api/v1/decisions', { body: request }),
        demo.gateways[0]?.token,
      );
    }
    await sign(demo, 'support-triage', 'issue-credit', 20, 15_000);
    const revoked = await sign(demo, 'support-triage', 'issue-refund', 10, 8_000);
    await demo.call(
      operation('POST /api/v1/mandates/{id}/revoke', {
        path: { id: revoked },
        body: {
          reason: 'The recall has ended',
        },
      }),
    );
  },
};
