/** When an edit that has been written counts as in effect. */
import t from 'tap';
import { EditProgress } from '#actors/edits/progress.js';
import { ENDED } from '#actors/edits/state.js';
import { systemClock } from '#runtime/time/clock.js';
import type { DocumentKey } from '#storage/store.js';
import { AcceptedSettings } from '#storage/writes/accepted-settings.js';

const EDIT = {
  id: 'edit_1',
  state: 'applied',
  method: 'write',
  file: 'halos.yaml',
  change: { hooks: { mode: 'enforce' } },
};

/** This thread has loaded the edit. The others acknowledge it after that many simulated ms. */
async function complete(acknowledgedAfterMs: number) {
  const settings = new AcceptedSettings(true);
  settings.accept({ digest: 'enforce', files: {} });
  settings.digestInAllThreads = 'observe';
  let nowMs = 0;
  const clock = {
    ...systemClock,
    monotonicMs: () => nowMs,
    schedule: (callback: () => void, delayMs: number) => {
      nowMs += delayMs;
      if (nowMs >= acknowledgedAfterMs) settings.digestInAllThreads = 'enforce';
      queueMicrotask(callback);
    },
  };
  const documents = async ([key]: DocumentKey[]) =>
    key?.kind === ENDED.name ? [{ ...key, body: JSON.stringify(EDIT) }] : [];
  const policy = async (digest: string) => [
    { name: EDIT.file, text: `hooks: {mode: ${digest}}\n` },
  ];
  const environment = { settings, clock, store: { documents }, ask: () => ({ policy }) };
  const { inEffect } = await new EditProgress(environment as never).complete(EDIT.id);
  return { inEffect, nowMs };
}

t.test('an edit is in effect as soon as every thread has acknowledged it', async (t) => {
  t.strictSame(await complete(5_000), { inEffect: true, nowMs: 5_000 });
});

t.test('an edit is not in effect while a thread lacks it', async (t) => {
  t.strictSame(await complete(Infinity), { inEffect: false, nowMs: 30_000 });
});
