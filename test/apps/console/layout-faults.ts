/** Finds what makes a screen hard to read. The functions run in the browser, so they are text. */
import type { Page } from 'playwright-core';

/** A longer run of letters and digits is a hash or a secret, which may wrap anywhere. */
const WORD_MAX = 31;

const BROKEN_WORDS = `{
  const within = document.querySelector('dialog[open]') ?? document.body;
  const texts = document.createTreeWalker(within, NodeFilter.SHOW_TEXT);
  const range = new Range();
  const broken = [];
  for (let node; (node = texts.nextNode()); ) {
    const element = node.parentElement;
    if (!element.checkVisibility() || element.closest('pre, textarea, .unseen, thead')) continue;
    for (const { 0: word, index } of node.data.matchAll(/[\\p{L}\\p{N}]{2,}/gu)) {
      range.setStart(node, index);
      range.setEnd(node, index + word.length);
      const lines = new Set([...range.getClientRects()].map(({ top }) => Math.round(top)));
      if (lines.size > 1 && word.length <= ${WORD_MAX}) broken.push('broken word: ' + word);
    }
  }
  [...new Set(broken)];
}`;

const SIDEWAYS = `[document.documentElement, ...document.querySelectorAll('dialog[open], .rows')]
  .filter((box) => box.scrollWidth > box.clientWidth)
  .map((box) => 'scrolls sideways: ' +
    (box.querySelector('.rows > table')?.ariaLabel ?? box.localName))`;

/** Words that are broken in the middle, and boxes that scroll sideways. */
export async function layoutFaults(page: Page): Promise<string[]> {
  const broken = await page.evaluate<string[]>(BROKEN_WORDS);
  return [...broken, ...(await page.evaluate<string[]>(SIDEWAYS))];
}

/** Whether the dialog has an alert with this text, whose first and last lines are both in sight. */
export function isAlertInSight(page: Page, text: string): Promise<boolean> {
  return page.evaluate(`[...document.querySelectorAll('dialog [role=alert]')].some((alert) => {
    const { left, top, bottom, width } = alert.getBoundingClientRect();
    const shows = (y) => alert.contains(document.elementFromPoint(left + width / 2, y));
    const hasText = alert.textContent.includes(${JSON.stringify(text)});
    return hasText && shows(top + 4) && shows(bottom - 4);
  })`);
}
