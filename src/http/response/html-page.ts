/** The frame, style and security headers of the server's own plain pages, such as error pages. */
import { hash } from 'node:crypto';

/**
 * The style is inline, because these pages also appear on application hosts, which serve none of
 * our files. The nginx and Caddy configurations have a copy, and a test keeps it equal.
 */
export const PAGE_STYLE = [
  ':root{color-scheme:light dark;--line:light-dark(#e2e5eb,#292e3c)}',
  'body{margin:0;padding:12vh 16px;font:15px/1.55 Inter,system-ui,sans-serif;',
  'background:light-dark(#f6f7f9,#0d0f14);color:light-dark(#171a23,#e9ebf1)}',
  'main{max-width:32rem;margin:auto;padding:32px;border:1px solid var(--line);',
  'border-radius:11px;background:light-dark(#fff,#161922);overflow-wrap:anywhere}',
  'header{font-weight:650;color:light-dark(#4640d0,#a5abff)}',
  'h1{margin:12px 0;font-size:1.5rem;line-height:1.25}h2{margin-top:2em;font-size:1rem}',
  'p,footer{color:light-dark(#586174,#a0a8ba)}nav{display:flex;flex-wrap:wrap;gap:10px}',
  'nav a,button{display:block;padding:7px 14px;border:1px solid #8a92a1;border-radius:7px;',
  'background:none;color:inherit;font:inherit;text-decoration:none;cursor:pointer}',
  'nav>a:first-child{border-color:#4f46e5;background:#4f46e5;color:#fff}',
  'footer{margin-top:24px;padding-top:16px;border-top:1px solid var(--line);font-size:13px}',
].join('');

const STYLE_SOURCE = `'sha256-${hash('sha256', PAGE_STYLE, 'base64')}'`;

/**
 * The headers forbid external resources, scripts and framing. No referrer is sent, because the URL
 * may hold an authorization code.
 */
export const PAGE_HEADERS = {
  'content-type': 'text/html; charset=utf-8',
  'content-security-policy': [
    "default-src 'none'",
    `style-src ${STYLE_SOURCE}`,
    "base-uri 'none'",
    "frame-ancestors 'none'",
  ].join('; '),
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
} as const;

const ESCAPED: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;',
};

/** Renders a page. `lines` must already be escaped. */
export function htmlPage(title: string, lines: readonly string[]): string {
  const page = [
    '<!doctype html>',
    '<html lang="en"><head><meta charset="utf-8">',
    '<meta name="viewport" content="width=device-width">',
    `<title>${escaped(title)}</title><style>${PAGE_STYLE}</style></head>`,
    '<body><main><header>Halos</header>',
    `<h1>${escaped(title)}</h1>`,
    ...lines,
    '</main></body></html>',
  ];
  return `${page.join('\n')}\n`;
}

/** Escapes text for both element content and quoted attributes. */
export function escaped(text: string): string {
  return text.replace(/[&<>"']/g, (character) => ESCAPED[character] ?? '');
}
