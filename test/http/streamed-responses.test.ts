/** A streamed response arrives whole, wherever it ends in the 32 KiB pieces that are written. */
import t from 'tap';
import { ChainBuilder } from '../fixtures/audit/chains.js';
import { call } from '../fixtures/http/http-client.js';
import { ADMIN_TOKEN, startFront } from '../fixtures/http/http-front.js';

for (const count of [1, 100, 300]) {
  t.test(`an export of ${count} events has every record`, async (t) => {
    const { records } = new ChainBuilder().addSome(count).checkpoint();
    const front = await startFront({
      audit: ({ kind, payload }) => {
        if (kind === 'noteExport') return { answer: null };
        if (kind === 'checkpoint') return { answer: records.at(-1) };
        const { afterSeq, limit } = payload as { afterSeq: number; limit: number };
        return { answer: records.slice(afterSeq + 1, afterSeq + 1 + limit) };
      },
    });
    t.teardown(() => front.close());
    const { text } = await call(front.url, 'GET', '/api/v1/audit/export', { bearer: ADMIN_TOKEN });
    t.equal(text, records.map((record) => `${record.text}\n`).join(''));
  });
}
