/**
 * Starts the console. The page of one version may load this file from a replica of another, so it
 * takes every asset name from the page.
 */
import { importBundle, withRetries } from './assets.js';

function hasRules(link: HTMLLinkElement): boolean {
  try {
    return (link.sheet?.cssRules.length ?? 0) > 0;
  } catch {
    // The rules of a style sheet that failed to load are not readable.
    return false;
  }
}

async function loadStyles(): Promise<void> {
  const link = document.querySelector<HTMLLinkElement>('link[rel=stylesheet]');
  if (link === null || hasRules(link)) return;
  await withRetries(
    link.href,
    (href) =>
      new Promise((onload, onerror) => {
        const fields = { rel: 'stylesheet', href, onload, onerror };
        document.head.append(Object.assign(document.createElement('link'), fields));
      }),
  );
}

document.querySelector('#boot-reload')?.setAttribute('href', location.href);
try {
  await loadStyles();
  await importBundle('app');
  document.querySelector('#boot')?.remove();
} catch {
  document
    .querySelector('#boot-status')
    ?.replaceChildren('The console could not be loaded. Halos may be in the middle of an upgrade.');
}
